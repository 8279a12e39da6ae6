// Paths below lvmd's state directory, which the supervisor, the workers and the observers share.
#pragma once

#include <csignal>
#include <filesystem>
#include <string_view>

namespace lvmd {

inline constexpr const char* kStateDirectory = "/var/lib/lvmd";

// The file with the UUID of a volume group [P-STATE-11].
[[nodiscard]] inline std::filesystem::path uuid_record(const std::filesystem::path& state_directory,
                                                       std::string_view volume_group) {
  return state_directory / "volume-groups" / volume_group;
}

// The folder of the open intents of a volume group for new volumes, which are hidden from callers
// [P-INTENT-1]. Each file has the name of its volume.
[[nodiscard]] inline std::filesystem::path intents_of_new_volumes(
    const std::filesystem::path& state_directory, std::string_view volume_group) {
  return state_directory / "intents" / volume_group / "new";
}

// The folder of the open intents for existing volumes, which callers can see.
[[nodiscard]] inline std::filesystem::path intents_of_present_volumes(
    const std::filesystem::path& state_directory, std::string_view volume_group) {
  return state_directory / "intents" / volume_group / "present";
}

// The directory with the records of a volume group's erasures [P-ERASE].
[[nodiscard]] inline std::filesystem::path erasures_directory(
    const std::filesystem::path& state_directory, std::string_view volume_group) {
  return state_directory / "erasures" / volume_group;
}

// Files in that directory. `lvmd erase-free-space` creates the first and sends the signal, which
// other programs ignore, to the worker. The worker adds the extents that it has covered, writes a
// line for people to the second file, and at the end renames the first to the third.
inline constexpr std::string_view kFreeSpaceJob = "free-space";
inline constexpr std::string_view kFreeSpaceProgress = "free-space.progress";
inline constexpr std::string_view kFreeSpaceDone = "free-space.done";
inline constexpr int kErasureSignal = SIGURG;

// The name of a record that is not completely written. No volume can have this name.
inline constexpr std::string_view kUnfinishedIntent = "#unfinished";

}  // namespace lvmd
