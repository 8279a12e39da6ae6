// The names that lvmd and lvmd-admin share for the maintenance of disks. They are on-disk formats.
#pragma once

#include <filesystem>
#include <string_view>

#include "lib/base/state_directory.hpp"

namespace lvmd {

// The tag of a PV that `lvmctl disk remove` has begun to empty.
inline constexpr std::string_view kRemovalTag = "lvmctl-remove";

// Tags of a volume group. `lvmctl scrub` appends the Unix time of its last complete run, and the
// UUID of an LV whose copies differ. The kernel forgets its own count whenever a table changes.
inline constexpr std::string_view kScrubbedTag = "lvmctl-scrubbed=";
inline constexpr std::string_view kMismatchTag = "lvmctl-mismatch=";

// People name a missing disk by the beginning of its PV's UUID.
[[nodiscard]] constexpr std::string_view short_id(std::string_view pv_id) {
  return pv_id.substr(0, 6);
}

// udev's link to an md array continues with the UUID of the array.
inline constexpr std::string_view kArrayLinkPrefix = "/dev/disk/by-id/md-uuid-";

// Has a file for each PV that the group has ever had, named by its UUID. The first line is the
// serial number. The others are the last known paths, and the links of the md arrays below the PV.
// Nothing else identifies a dead disk.
[[nodiscard]] inline std::filesystem::path disk_records(std::string_view volume_group) {
  return std::filesystem::path{kStateDirectory} / "disks" / volume_group;
}

// The members of an md array, named by its UUID [P-COND-8].
[[nodiscard]] inline std::filesystem::path array_record(std::string_view array_id) {
  return std::filesystem::path{kStateDirectory} / "arrays" / array_id;
}

// A file in erasures_directory() with extents that hold data, and that become free without the
// removal of a volume by lvmd. Each line has the UUID of a PV, the first extent, and the end.
inline constexpr std::string_view kReleasedExtents = "released";

// The script with-stand-in creates a device with this path, followed by the UUID of a PV.
inline constexpr const char* kStandInPrefix = "/dev/mapper/lvmd-stand-in-";

// The names under which lvmd-admin starts the programs lvmd-worker and lvmd-mounter.
inline constexpr const char* kPvmoveName = "lvmd-pvmove";
inline constexpr const char* kFsckName = "lvmd-fsck";

}  // namespace lvmd
