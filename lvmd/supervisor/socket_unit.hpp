// Compares the sockets of lvmd.yaml with their systemd units [P-CLI-10].
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace lvmd::supervisor {

inline constexpr const char* kCsiSocketUnit = "lvmd-csi.socket";

// Returns the paths on which systemd listens for the unit, or will when it is started. Absent when
// systemd has no such unit, or when there is no systemd. Blocks for at most a few seconds.
[[nodiscard]] std::optional<std::vector<std::string>> paths_of_socket_unit(const std::string& unit);

// Returns the drop-in that makes `unit`, which listens on `paths`, listen on `needed`. Absent if it
// does that already. Pure.
[[nodiscard]] std::optional<std::string> compare_with_socket_unit(
    const std::string& unit, const std::vector<std::string>& needed,
    const std::vector<std::string>& paths);

}  // namespace lvmd::supervisor
