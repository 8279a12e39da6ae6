// Parses the parameters of a StorageClass, a VolumeSnapshotClass and a VolumeAttributesClass. All
// functions are pure. See the C-PARAM and C-ATTR rules in docs/internals/csi.md.
#pragma once

#include <google/protobuf/map.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/attributes.hpp"
#include "lib/base/io_limits.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

using ParameterMap = google::protobuf::Map<std::string, std::string>;

struct VolumeParameters {
  // If empty, the node uses its default device class.
  std::string device_class{};
  std::string lvcreate_option_class{};
  // "NAMESPACE/NAME", or empty if the parameters name no valid claim [C-OBJ-7].
  std::string claim{};
  VolumeAttributes attributes{};
  IoLimits io_limits{};
  // A clone may be on another node or in another class than its source [C-COPY-1].
  bool allows_full_copy = false;

  // The features that the node must have [C-ATTR-2].
  [[nodiscard]] std::vector<std::string_view> features() const;
  // The space that a volume needs beyond its size.
  [[nodiscard]] std::int64_t overhead() const;
};

// Parses StorageClass parameters, and the claim that csi-provisioner adds to them. Returns
// InvalidArgument if a key with the prefix "topolvm.io/" or "topolvm.cybozu.com/" is unknown, or
// has a different value under each prefix. Ignores other keys.
[[nodiscard]] Result<VolumeParameters> parse_volume_parameters(const ParameterMap& parameters);

// Returns `limits` with the changes that the parameters of a VolumeAttributesClass request. Returns
// InvalidArgument for any other key, whatever its prefix [C-ATTR-3].
[[nodiscard]] Result<IoLimits> modified(IoLimits limits, const ParameterMap& mutable_parameters);

// Returns true if the VolumeSnapshotClass parameters request an online snapshot, which is backed up
// to a repository (docs/internals/reconciler.md, section 12). Fails like parse_volume_parameters().
[[nodiscard]] Result<bool> wants_online_snapshot(const ParameterMap& parameters);

}  // namespace lvmd::controller
