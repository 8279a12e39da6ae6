// Paths in lvmd's state directory. An intent is a file that describes a change to a volume. lvmd
// writes it before it runs LVM, and deletes it afterwards, so that it can recover from a crash.
#pragma once

#include <csignal>
#include <filesystem>
#include <string_view>

namespace lvmd {

inline constexpr const char* kStateDirectory = "/var/lib/lvmd";

// The file with the UUID of a volume group [P-STATE-11].
[[nodiscard]] inline std::filesystem::path vg_uuid_file(
    const std::filesystem::path& state_directory, std::string_view volume_group) {
  return state_directory / "volume-groups" / volume_group;
}

// The intents for volumes that are being created, which clients cannot see yet [P-INTENT-1]. Each
// file is named after its volume.
[[nodiscard]] inline std::filesystem::path intents_of_new_volumes(
    const std::filesystem::path& state_directory, std::string_view volume_group) {
  return state_directory / "intents" / volume_group / "new";
}

// The intents for existing volumes, which clients can see.
[[nodiscard]] inline std::filesystem::path intents_of_existing_volumes(
    const std::filesystem::path& state_directory, std::string_view volume_group) {
  return state_directory / "intents" / volume_group / "present";
}

// The directory in which lvmd tracks the erasure (zeroing or discarding) of extents [P-ERASE].
[[nodiscard]] inline std::filesystem::path erasures_directory(
    const std::filesystem::path& state_directory, std::string_view volume_group) {
  return state_directory / "erasures" / volume_group;
}

// Files in erasures_directory(). `lvmd erase-free-space` creates the job file and sends the signal
// to the worker, the process that changes the volume group. The worker appends the erased extents
// to the job file, reports in the progress file, and finally renames the job file to the done file.
inline constexpr std::string_view kFreeSpaceJob = "free-space";
inline constexpr std::string_view kFreeSpaceProgress = "free-space.progress";
inline constexpr std::string_view kFreeSpaceDone = "free-space.done";
inline constexpr int kErasureSignal = SIGURG;

// The temporary name of an intent file while it is written. No volume can have this name.
inline constexpr std::string_view kUnfinishedIntent = "#unfinished";

}  // namespace lvmd
