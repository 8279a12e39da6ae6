// Builds the LogicalVolume object for a CSI request, and compares existing objects with a request.
// All functions are pure. See the C-SIZE, C-OBJ and C-SAME rules in docs/internals/csi.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/parameters.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/api/persistent_volume_record.hpp"
#include "lib/api/quantity.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// The size of a volume if the request specifies none.
inline constexpr std::int64_t kDefaultSize = std::int64_t{1} << 30;

// The capacity_range of a request, in bytes. 0 means unspecified.
struct SizeRange {
  std::int64_t required = 0;
  std::int64_t limit = 0;

  [[nodiscard]] bool contains(api::Quantity size) const {
    return size.value >= required && (limit == 0 || size.value <= limit);
  }
};

// Returns InvalidArgument if a value is negative, or if the limit is below the required size.
[[nodiscard]] Result<SizeRange> parse_range(const csi_v1::CapacityRange& range);

// Returns the size to request, a multiple of api::kBlockSize. It is at least `source`, the size of
// the snapshot or volume to copy. Without a source, it is at least `minimum`. Returns OutOfRange if
// the size exceeds `range.limit`.
[[nodiscard]] Result<api::Quantity> wanted_size(const SizeRange& range,
                                                std::optional<api::Quantity> source,
                                                std::int64_t minimum = 0);

// The values of spec.accessType.
inline constexpr std::string_view kReadOnly = "ro";
inline constexpr std::string_view kReadWrite = "rw";

// A LogicalVolume that is to be created.
struct NewObject {
  api::Key key{};
  api::VolumeSpec spec{};
  api::StringMap annotations{};
  // The ID of the existing volume that the object takes over, or empty.
  std::string imported_id{};
};

// Converts the name of a volume or snapshot to a lowercase object name, as TopoLVM does. Returns
// InvalidArgument, naming `field`, if the API server would reject the name.
[[nodiscard]] Result<std::string> object_name(const std::string& name, std::string_view field);

// A validated CreateVolume request.
struct VolumeRequest {
  api::Key key{};
  SizeRange range{};
  VolumeParameters parameters{};
  // The volume or snapshot to copy, or nullopt for a blank volume.
  std::optional<api::LogicalVolume> source{};
  // The nodes that accessibility_requirements permits, or nullopt if it permits all.
  std::optional<std::vector<std::string>> permitted{};
  // True if the first of `permitted` is preferred, as the node that the scheduler has selected is.
  bool prefers_first = false;
  // In bytes, for a volume without a source.
  std::int64_t minimum_size = 0;
  // api::kBlockContent, the type of the file system, or empty for any file system.
  std::string content{};

  [[nodiscard]] std::string source_name() const { return source ? source->key.name : ""; }
};

// A validated CreateSnapshot request.
struct SnapshotRequest {
  api::Key key{};
  api::LogicalVolume source{};
  bool is_online = false;
};

// What the object has recorded of its PersistentVolume. A snapshot has only its source's Secret.
[[nodiscard]] api::PersistentVolumeRecord record_of(const api::LogicalVolume& object);

// The annotations that protect an object, and that describe its data unless the value is empty.
[[nodiscard]] api::StringMap initial_annotations(const std::string& content,
                                                 const std::string& secret = {});

// Returns the actual size, or the requested size until the node reports one.
[[nodiscard]] api::Quantity size_of(const api::LogicalVolume& object);

// Returns true if the volume is blank or is restored from a backup. Any other volume must be
// created on the node of its source.
[[nodiscard]] bool can_use_any_node(const VolumeRequest& request);

// Applies wanted_size() to the request.
[[nodiscard]] Result<api::Quantity> size_for(const VolumeRequest& request);

// Returns InvalidArgument if a clone requests a different device class than its source has, if
// only one of the volume and its source is encrypted, or if no pod could mount the copy [C-KEEP-4].
[[nodiscard]] Status check_source(const VolumeRequest& request);

[[nodiscard]] NewObject desired_volume(const VolumeRequest& request, const std::string& node,
                                       api::Quantity size);
[[nodiscard]] NewObject desired_snapshot(const SnapshotRequest& request);

// Returns AlreadyExists, naming the difference, if the object does not match the request [C-SAME-1,
// C-SAME-2].
[[nodiscard]] Status check_matches_request(const api::LogicalVolume& object,
                                           const VolumeRequest& request);
[[nodiscard]] Status check_matches_request(const api::LogicalVolume& object,
                                           const SnapshotRequest& request);

}  // namespace lvmd::controller
