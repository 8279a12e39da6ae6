// Compares a socket unit of systemd with lvmd.yaml.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace lvmd::supervisor {

// Returns the paths on which a systemd socket unit is configured to listen. Returns nullopt if the
// unit does not exist or systemd is not running. Blocks for at most a few seconds.
[[nodiscard]] std::optional<std::vector<std::string>> paths_of_socket_unit(const std::string& unit);

// Checks that `paths`, on which `unit` listens, include all `needed` paths [P-CLI-10]. If not,
// returns a message with the systemd drop-in that corrects the unit. Has no side effects.
[[nodiscard]] std::optional<std::string> compare_with_socket_unit(
    const std::string& unit, const std::vector<std::string>& needed,
    const std::vector<std::string>& paths);

}  // namespace lvmd::supervisor
