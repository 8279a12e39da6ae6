// The LVs that lvmd erases and then removes [P-ERASE-2]. Only their names identify them, so the
// names are an on-disk format. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lvmd/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// The beginning of a UUID of version 8, which Kubernetes never generates. With a UUID as its name,
// the LV is a managed volume, whose content udev does not scan.
inline constexpr std::string_view kErasurePrefix = "e7a5ed00-0000-8000-8000-";

// The last character of the name.
enum class ErasureKind : char { kZero = '0', kDiscard = 'd', kFreeSpace = 'f' };

// The values of the key `erase` in lvmd.yaml. parse_erase() returns nothing for any other text.
[[nodiscard]] std::string_view name_of(Erase erase);
[[nodiscard]] std::optional<Erase> parse_erase(std::string_view text);

// An unused name for an LV under erasure. A later state of the group gives a name that sorts later.
[[nodiscard]] std::string new_erasure_name(const VolumeGroup& group, ErasureKind kind);

// Absent unless `lv` is under erasure.
[[nodiscard]] std::optional<ErasureKind> erasure_of(const LogicalVolume& lv);

// FailedPrecondition if a thick class of the group does not have `erase: zero`.
[[nodiscard]] Status check_zeroes_removals(const ClassCatalog& catalog,
                                           std::string_view volume_group);

// The size of all LVs under erasure, thick and thin.
[[nodiscard]] Bytes size_under_erasure(const VolumeGroup& group);

}  // namespace lvmd::model
