// lvmd's private LVM tags, "lvmd.v1:KEY=VALUE" [P-TAG]. Some record how a volume was created and
// never change. The others are mutable tags, which lvmd can add and remove later. The tags are an
// on-disk format: their meaning must not change within "lvmd.v1". All functions are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/attributes.hpp"
#include "lib/base/io_limits.hpp"
#include "lib/base/result.hpp"
#include "lvmd/model/logical_volume.hpp"
#include "lvmd/model/units.hpp"

namespace lvmd::model {

inline constexpr std::string_view kPrivateTagPrefix = "lvmd.v1:";

// The tags that record that lvmd created a volume, and how. LVM writes them atomically with the new
// volume.
struct CreationRecord {
  std::string device_class;
  // The size at creation, rounded to extents. An expansion does not change it.
  Bytes size;
  // Empty if the volume was created without an lvcreate option class.
  std::string option_class{};
  // Only for snapshots: the name of the source volume, and "ro" or "rw".
  std::string source{};
  std::string access_type{};

  friend bool operator==(const CreationRecord&, const CreationRecord&) = default;
};

[[nodiscard]] bool is_private_tag(std::string_view tag);

// Returns the private tags class=, size=, opt=, src= and access=, in this order, if not empty.
[[nodiscard]] std::vector<std::string> to_tags(const CreationRecord& creation);

// Parses the tags of to_tags() and ignores others. Returns nullopt if class= or size= is missing or
// invalid, which means that lvmd did not create the volume [P-TAG-5].
[[nodiscard]] std::optional<CreationRecord> creation_of(std::span<const std::string> tags);

// The key of a private tag: "restore" for "lvmd.v1:restore=tuesday". Empty for any other tag.
[[nodiscard]] std::string_view private_key(std::string_view tag);

// Returns InvalidArgument unless `tag` is a valid mutable tag [P-TAG-6]. It must be a valid LVM tag
// with a key of 1 to 32 lower-case letters and a value, and must not be a tag of to_tags() or
// attribute_tags().
[[nodiscard]] Status check_mutable_tag(std::string_view tag);

// The mutable tags that record that the restore `id` has begun or has completed [P-TAG-7].
[[nodiscard]] std::string restore_begun_tag(std::string_view id);
[[nodiscard]] std::string restore_completed_tag(std::string_view id);
// Return the restore id from the corresponding tag, or nullopt if there is no such tag.
[[nodiscard]] std::optional<std::string_view> restore_begun(std::span<const std::string> tags);
[[nodiscard]] std::optional<std::string_view> restore_completed(std::span<const std::string> tags);

// Build and parse the mutable tag of a snapshot that exists only for the backup `id` [P-SNAP-16].
[[nodiscard]] std::string backup_tag(std::string_view id);
[[nodiscard]] std::optional<std::string_view> backup_of(std::span<const std::string> tags);

// The keys of the mutable tags of a revert [P-REVERT-2, P-REVERT-3]: the time of the last request
// that lvmd has attempted, the last one that it has carried out, and the lineage.
inline constexpr std::string_view kRevertKey = "revert";
inline constexpr std::string_view kRevertedKey = "reverted";
inline constexpr std::string_view kLineageKey = "lineage";

// The keys of the mutable tags of a move [P-MOVE-1 to P-MOVE-3]. The first three have its id: on
// the snapshot of a round, and on the source. The others are on the target: its checkpoint, the
// lineage and the name of its source, and the time of its data if a person has accepted it.
inline constexpr std::string_view kRoundKey = "round";
inline constexpr std::string_view kSealedKey = "sealed";
inline constexpr std::string_view kRetiredKey = "retired";
inline constexpr std::string_view kCheckpointKey = "checkpoint";
inline constexpr std::string_view kCopyOfKey = "copyof";
inline constexpr std::string_view kCopyOfNameKey = "copyofname";
inline constexpr std::string_view kAcceptedKey = "accepted";

// Returns FailedPrecondition unless the volume is the target of the move `id` and has never been
// usable, or is its retired source. Any other copy may have writes of its own [P-MOVE-9].
[[nodiscard]] Status check_spare_copy(const LogicalVolume& lv, std::string_view id);

// True for the unfinished copy of `lvmctl move`, whose source is on the same host [P-MOVE-10].
[[nodiscard]] bool is_local_target(std::string_view name, std::span<const std::string> tags);

// Returns FailedPrecondition if a move has sealed the volume. `field` names it in the request.
[[nodiscard]] Status check_not_sealed(std::string_view field, const LogicalVolume& lv);

// The key of the mutable tag of a volume that has lost data in the repair of its pool or in the
// choice of a stale disk, until a person accepts that [P-DISK-11, P-DISK-13]. The value says
// whether its state may also be an old one.
inline constexpr std::string_view kDamagedKey = "damaged";
inline constexpr std::string_view kLostMappings = "mappings";
inline constexpr std::string_view kOldCommit = "commit";

// Returns "lvmd.v1:KEY=VALUE".
[[nodiscard]] std::string private_tag(std::string_view key, std::string_view value);
// Returns the value of the private tag with this key.
[[nodiscard]] std::optional<std::string_view> find_value(std::span<const std::string> tags,
                                                         std::string_view key);
// The volume of which `lv` was created as a snapshot or a clone, or "". It may no longer exist.
[[nodiscard]] std::string source_of(const LogicalVolume& lv);

inline constexpr std::string_view kOwnerKey = "owner";
// The maximum length of an owner, in characters.
inline constexpr std::size_t kMaxOwnerLength = 256;
// Build and parse the owner tag, a mutable tag that identifies the client that created the volume
// and may remove it [P-TAG-8].
[[nodiscard]] std::string owner_tag(std::string_view owner);
[[nodiscard]] std::optional<std::string_view> owner_of(std::span<const std::string> tags);

// Build and parse the claim tag, a mutable tag that names the PersistentVolumeClaim for which the
// volume was created, as "NAMESPACE/NAME" [P-TAG-10].
[[nodiscard]] std::string claim_tag(std::string_view claim);
[[nodiscard]] std::optional<std::string_view> claim_of(std::span<const std::string> tags);

// Build and parse the mutable tag that describes the volume's PersistentVolume [P-TAG-11].
[[nodiscard]] std::string persistent_volume_tag(std::string_view record);
[[nodiscard]] std::optional<std::string_view> persistent_volume_of(
    std::span<const std::string> tags);

// How pods have used a volume.
enum class VolumeMode : std::uint8_t {
  // lvmd has mounted the volume's file system, or the volume is not a CSI volume.
  kFilesystem,
  // A pod may have used the volume as a raw block device, but no tag records that.
  kUnknown,
  // A pod has used the volume, or its source, as a raw block device.
  kBlock,
};

// What the tags mode= and fs= say about a volume's content. Snapshots, clones and restored volumes
// inherit it [P-TAG-9].
struct ContentRecord {
  VolumeMode mode = VolumeMode::kFilesystem;
  // The file system that lvmd last created or mounted on the volume, if any.
  std::string fs_type{};

  // True if the volume has held data, even if it looks blank now.
  [[nodiscard]] bool was_used() const { return mode == VolumeMode::kBlock || !fs_type.empty(); }
};

inline constexpr std::string_view kModeKey = "mode";
inline constexpr std::string_view kFileSystemKey = "fs";

// Convert to and from the tags. content_tags() omits a tag whose field has the default value.
[[nodiscard]] std::vector<std::string> content_tags(const ContentRecord& content);
[[nodiscard]] ContentRecord content_of(const LogicalVolume& lv);

// Returns the UUID of a volume's first LV, which identifies the volume even after a revert has
// replaced the LV. LVM then forgets the origin of its snapshots, so they have the same lineage.
[[nodiscard]] std::string_view lineage_of(const LogicalVolume& lv);

// Convert to and from the tags of kAttributeKinds. Any value of a boolean attribute's tag counts,
// so that the encryption of a newer lvmd is never taken for a plain volume.
[[nodiscard]] std::vector<std::string> attribute_tags(const VolumeAttributes& attributes);
[[nodiscard]] VolumeAttributes attributes_of(std::span<const std::string> tags);

// The part of an LV with these tags that its encryption header occupies; 0 for a plain volume.
[[nodiscard]] Bytes header_size(std::span<const std::string> tags);
// The size that clients see: that of the LV without the header.
[[nodiscard]] Bytes usable_size(const LogicalVolume& lv);

inline constexpr std::string_view kIoLimitsKey = "io";

// Convert to and from the tag io= [P-IO-1]. A tag that cannot be parsed limits nothing, and
// neither does that of a removed volume.
[[nodiscard]] std::string io_limits_tag(const IoLimits& limits);
[[nodiscard]] IoLimits io_limits_of(const LogicalVolume& lv);

// Returns Unavailable while the volume has an incomplete restore, because nothing may read it then
// [P-CSI-12]. `field` is the request field that names the volume.
[[nodiscard]] Status check_restored(std::string_view field, const LogicalVolume& lv);

// Returns the tags that clients set, which are all but lvmd's private tags, in the given order.
[[nodiscard]] std::vector<std::string> caller_tags(std::span<const std::string> tags);

}  // namespace lvmd::model
