// What lvmctl's commands share about attributes, IO limits and passphrases.
#pragma once

#include <string>
#include <string_view>

#include "lvmctl/commands.hpp"

namespace lvmd::ctl {

// Returns FailedPrecondition if the options need a feature that lvmd does not advertise.
[[nodiscard]] Status check_features(const v1::NodeStatus& node, const Options& options);

// Returns `limits` with the changes that the options request.
[[nodiscard]] Result<IoLimits> requested_limits(const Options& options, IoLimits limits);

// Warns if the host does not enforce the limits.
[[nodiscard]] Status set_limits(Daemon& daemon, const client::VolumeName& volume,
                                const IoLimits& limits);

// Returns all bytes of `file`, as cryptsetup and a Secret do. Without a file, asks on the terminal,
// and asks twice for a new passphrase. `option` is the option that names the file.
[[nodiscard]] Result<std::string> read_passphrase(std::string_view option, const std::string& file,
                                                  const std::string& prompt, bool is_new);

// Names the volumes that an older lvmd and TopoLVM cannot serve, and why. Empty if there are none.
[[nodiscard]] std::string describe_feature_users(const v1::NodeStatus& node);

}  // namespace lvmd::ctl
