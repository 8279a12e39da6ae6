// Handles lvmd-server's transfer requests (such as backups) in the supervisor, lvmd's privileged
// parent process. It validates a request, writes the transfer's status record, and starts an
// lvmd-mover process for it. A restarted supervisor needs no state other than the records.
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "internal/control.pb.h"
#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/config/config.hpp"
#include "lvmd/transfers/launcher/mover_launcher.hpp"
#include "lvmd/transfers/launcher/restic_probe.hpp"
#include "lvmd/transfers/record/record.hpp"

namespace lvmd::transfers {

// Validates a job, including its settings, because the supervisor does not trust the server. In
// addition to check_job(), a local repository must be below `limits.local_roots`, the VG must be in
// `volume_groups`, and the device must have the volume's device-mapper name and UUID. `sysfs` is
// normally "/sys". Errors name the field and never contain a credential.
[[nodiscard]] Status check_mover_job(const internal::MoverJob& job,
                                     const config::TransferSettings& limits,
                                     std::span<const std::string> volume_groups,
                                     const std::filesystem::path& sysfs);

struct MoversSpec {
  config::TransferSettings limits;
  // The path of lvmd-mover.
  std::string program;
  internal::MoverSettings settings;
  std::vector<std::string> volume_groups{};
  std::filesystem::path sysfs{"/sys"};
};

// Starts and cancels mover processes on request. Not thread-safe.
class Movers {
 public:
  using Reply = std::function<void(const internal::TransferReply&)>;

  // Sets the records of movers that have died to FAILED, and removes expired records [P-XFER-2].
  Movers(MoversSpec spec, std::unique_ptr<MoverLauncher> launcher, Reply reply);

  // Sends exactly one reply per request, either immediately or once the mover is running. Wipes the
  // credentials in the request before it returns.
  void handle(internal::TransferRequest request);

  // Set the volume groups and classes, or the version of restic, for movers that start from now on.
  void reconfigure(const config::Config& config);
  void set_restic_version(const ResticVersion& version);

  [[nodiscard]] MoverLauncher& launcher() const { return *launcher_; }

 private:
  // `number` identifies the request in its reply.
  void start(std::uint64_t number, internal::MoverJob& job);
  void cancel(std::uint64_t number, const v1::TransferName& name);
  // Returns the next attempt number. Fails if the transfer is running or has succeeded [P-XFER-1].
  [[nodiscard]] Result<std::uint32_t> next_attempt(const TransferKey& key, Time now) const;
  // Counts the running transfers. Skips unreadable records.
  [[nodiscard]] std::size_t running(Time now) const;
  void clean_up_records(Time now) const;
  void send_reply(std::uint64_t number, const Status& result) const;

  MoversSpec spec_;
  const std::unique_ptr<MoverLauncher> launcher_;
  const Reply reply_;
  // Transfers whose start request is still waiting for a reply.
  std::set<TransferKey> starting_;
};

}  // namespace lvmd::transfers
