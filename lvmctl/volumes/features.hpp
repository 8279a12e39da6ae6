// The commands for IO limits and passphrases, and what the other commands share about features.
#pragma once

#include <array>
#include <string>

#include "lib/base/io_limits.hpp"
#include "lvmctl/host/daemon.hpp"

namespace lvmd::cli {

// The values are in the order of kIoLimitKinds, and empty if the option is absent.
using IoLimitOptions = std::array<std::string, kIoLimitKinds.size()>;

struct LimitOptions {
  std::string volume;
  IoLimitOptions io_limits;
  bool force = false;
};
[[nodiscard]] Status limit_volume(const GlobalOptions& global, const LimitOptions& options);

struct PassphraseOptions {
  std::string volume;
  std::string key_file;
  std::string new_key_file;
};
[[nodiscard]] Status change_passphrase(const GlobalOptions& global,
                                       const PassphraseOptions& options);

// Returns FailedPrecondition if the options need a feature that lvmd does not advertise.
[[nodiscard]] Status check_features(const v1::NodeStatus& node, const VolumeAttributes& attributes,
                                    const IoLimitOptions& io_limits);

// Returns `limits` with the changes that the options request.
[[nodiscard]] Result<IoLimits> requested_limits(const IoLimitOptions& io_limits, IoLimits limits);

// Warns if the host does not enforce the limits.
[[nodiscard]] Status set_limits(Daemon& daemon, const client::VolumeName& volume,
                                const IoLimits& limits);

// Names the volumes that an older lvmd and TopoLVM cannot serve, and why. Empty if there are none.
[[nodiscard]] std::string describe_feature_users(const v1::NodeStatus& node);

}  // namespace lvmd::cli
