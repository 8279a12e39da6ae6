// Names of the LVs that lvmd keeps for a time [P-KEEP-1], or erases and then removes [P-ERASE-2].
// Only the name identifies such an LV, so the names are an on-disk format.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// The prefix of these names. Each name is a UUID, so that lvmd treats the LV as its own (see
// is_managed()) and udev does not scan it. It is a version 8 UUID, which Kubernetes never
// generates.
inline constexpr std::string_view kErasurePrefix = "e7a5ed00-0000-8000-8000-";

// How to erase the LV, stored as the last character of its name. kFreeSpace is a temporary LV for
// zeroing free extents.
enum class ErasureKind : char { kZero = '0', kDiscard = 'd', kFreeSpace = 'f' };

// Convert to and from the value of `erase` in lvmd.yaml. An unknown value gives nullopt.
[[nodiscard]] std::string_view name_of(Erase erase);
[[nodiscard]] std::optional<Erase> parse_erase(std::string_view text);

// Returns an unused name for an LV to erase. Names sort by the seqno of the volume group.
[[nodiscard]] std::string new_erasure_name(const VolumeGroup& group, ErasureKind kind);

// Returns nullopt unless `lv` is being erased or is waiting to be erased.
[[nodiscard]] std::optional<ErasureKind> erasure_of(const LogicalVolume& lv);

// Returns an unused name for a removed volume that is kept. Names sort by the time of removal.
[[nodiscard]] std::string new_kept_name(const VolumeGroup& group);
[[nodiscard]] bool is_kept(const LogicalVolume& lv);
// True for an LV that is kept or under erasure.
[[nodiscard]] bool is_removed(const LogicalVolume& lv);

// Returns the name of the LV that a revert builds to replace a volume [P-REVERT-3]. It has the same
// reserved prefix, but is not erased. `seqno` is that of the volume group before the revert.
[[nodiscard]] std::string replacement_name(std::uint64_t seqno);
// True for an LV with such a name.
[[nodiscard]] bool is_replacement(const LogicalVolume& lv);
// True for a removed LV, and for a replacement. Clients never see these names.
[[nodiscard]] bool has_reserved_name(const LogicalVolume& lv);

// Returns FailedPrecondition if a thick class of the volume group does not have `erase: zero`.
// Zeroing the free space is pointless then, because the next removed volume leaves data in it.
[[nodiscard]] Status check_erase_is_zero(const ClassCatalog& catalog,
                                         std::string_view volume_group);

// Returns true for a thin pool in which a new chunk can show the data of an earlier volume.
[[nodiscard]] bool skips_zeroing(const LogicalVolume& pool);

// The total size of all LVs that remain to be erased, thick and thin.
[[nodiscard]] Bytes pending_erasure_size(const VolumeGroup& group);

}  // namespace lvmd::model
