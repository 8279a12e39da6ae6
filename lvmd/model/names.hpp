// Builds device-mapper names, and validates LVM names and tags [P-NAME] according to lvm(8),
// sections "VALID NAMES" and "TAGS". Each check returns InvalidArgument for an invalid value, with
// a message that names `field`, the value and the rule. All functions are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::model {

// The device-mapper name of an LV: "VG-LV", with each '-' inside the two names doubled.
[[nodiscard]] std::string dm_device_name(std::string_view volume_group, std::string_view volume);

// The device-mapper UUID of an LV: "LVM-" followed by the UUIDs of the VG and the LV, both without
// dashes. LVM's hidden devices below the LV have an additional suffix.
[[nodiscard]] std::string dm_device_uuid(std::string_view vg_id, std::string_view lv_id);

struct VolumeName {
  std::string volume_group;
  std::string volume;

  friend bool operator==(const VolumeName&, const VolumeName&) = default;
};

// The inverse of dm_device_name(). Returns nullopt for any other name, such as "vg-lv-real".
[[nodiscard]] std::optional<VolumeName> parse_dm_device_name(std::string_view name);

// The device-mapper name of the dm-crypt device, or mapping, of an encrypted volume [P-CRYPT-2].
[[nodiscard]] std::string mapping_name(std::string_view volume_group, std::string_view volume);

// The inverse of mapping_name(). Returns nullopt for any other name.
[[nodiscard]] std::optional<VolumeName> parse_mapping_name(std::string_view name);

// The name of a temporary device through which lvmd reserves a chunk of a pool begins with this.
inline constexpr std::string_view kReservedChunkPrefix = "lvmd-reserved-chunk-";

// True if the device-mapper device is an LV of any group, the mapping of an encrypted volume, or a
// reserved chunk.
// The search for PVs does not read these: they hold a tenant's data, and a read can wait for the
// tenant's writes. Both arguments are empty for a device that is not of the device-mapper.
[[nodiscard]] bool is_lv_or_mapping(std::string_view dm_uuid, std::string_view dm_name);

// Checks the name of a new LV in `volume_group` [P-NAME-1, P-NAME-2, P-NAME-3].
[[nodiscard]] Status check_new_lv_name(std::string_view field, std::string_view name,
                                       std::string_view volume_group);

// Checks the name of an existing LV or VG, which lvmd may not have created [P-NAME-1].
[[nodiscard]] Status check_lv_name(std::string_view field, std::string_view name);

// Checks that LVM accepts the characters and the length of the tag [P-NAME-4].
[[nodiscard]] Status check_lvm_tag(std::string_view field, std::string_view tag);

// Like check_lvm_tag(), but also rejects lvmd's private tags (tags.hpp) [P-NAME-4, P-NAME-5].
[[nodiscard]] Status check_caller_tag(std::string_view field, std::string_view tag);

// Checks the id of a transfer, which is a job such as a backup or a restore [P-XFER-1].
[[nodiscard]] Status check_transfer_id(std::string_view field, std::string_view id);

}  // namespace lvmd::model
