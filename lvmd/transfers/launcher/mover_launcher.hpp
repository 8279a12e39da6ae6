// Starts and stops movers, the processes that each run one transfer such as a backup. Movers run as
// systemd units or, on a host without systemd, as child processes.
#pragma once

#include <poll.h>
#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/config/config.hpp"
#include "lvmd/transfers/record/record_name.hpp"

namespace lvmd::transfers {

// Describes a mover's transient systemd service, which outlives lvmd [P-XFER-3, P-XFER-4].
struct MoverUnit {
  struct Device {
    std::uint32_t major = 0;
    std::uint32_t minor = 0;
    // True for a restore or a receiver.
    bool writable = false;
    // For a thin volume, the "MAJOR:MINOR" of its pool's metadata.
    std::string metadata{};
    // The same for the base of a stream.
    std::string base{};
  };

  // For example, "lvmd-transfer-backup-x.service".
  std::string name;
  std::string description;
  // The path of lvmd-mover.
  std::string program;
  // The only command-line argument, which labels the process in ps(1), such as "backup x".
  std::string title;
  // Set for a backup or a restore.
  std::optional<Device> device{};
  // False for a local repository.
  bool needs_network = true;
  config::TransferSettings limits;
};

// Returns the unit that runs `job`, which must pass check_job().
[[nodiscard]] MoverUnit mover_unit(const internal::MoverJob& job, std::string program,
                                   const config::TransferSettings& limits);

// Returns the unit's name, with any characters that systemd does not allow escaped.
[[nodiscard]] std::string mover_unit_name(v1::Operation operation, std::string_view id);

// A property of a systemd unit. The comments below give the D-Bus type signatures.
struct UnitProperty {
  // (bas): an allow list (true) or a deny list (false).
  struct Filter {
    bool allows = true;
    std::vector<std::string> values;

    friend bool operator==(const Filter&, const Filter&) = default;
  };
  // a(sasb): one program and its arguments including argv[0].
  struct Program {
    std::string path;
    std::vector<std::string> arguments;

    friend bool operator==(const Program&, const Program&) = default;
  };
  // a(ss): pairs of strings.
  using Pairs = std::vector<std::pair<std::string, std::string>>;
  // The first five alternatives are b, i, t, s and as.
  using Value = std::variant<bool, std::int32_t, std::uint64_t, std::string,
                             std::vector<std::string>, Filter, Program, Pairs>;

  std::string name;
  Value value;
};

// Returns all of the unit's properties except standard input, which is a file descriptor.
[[nodiscard]] std::vector<UnitProperty> mover_properties(const MoverUnit& unit);

// The interface for starting and stopping movers. No method may block, because they all run in the
// event loop of the supervisor, lvmd's privileged parent process.
class MoverLauncher {
 public:
  using Clock = std::chrono::steady_clock;
  // Called once: during start() or stop(), or later during process().
  using Done = std::function<void(Status)>;

  virtual ~MoverLauncher() = default;

  // Passes `job`, a file with the transfer's parameters, as the mover's standard input. `done`
  // receives OK once the process is running, or Unavailable if the outcome is unknown.
  virtual void start(const MoverUnit& unit, UniqueFd job, Done done) = 0;
  // Calls `done` once the mover has been asked to stop or has exited.
  virtual void stop(const TransferKey& key, Done done) = 0;

  // Returns a descriptor to poll. Call process() when it is ready or the time next_due() has
  // passed.
  [[nodiscard]] virtual std::optional<pollfd> polled() const = 0;
  [[nodiscard]] virtual std::optional<Clock::time_point> next_due() const = 0;
  virtual void process(Clock::time_point now) = 0;
  // Reaps child processes that have exited. Call it on SIGCHLD.
  virtual void reap() = 0;
};

// Runs movers as child processes that outlive lvmd. Each has its own session and inherits lvmd's
// resource limits. stop() reads the pid from the transfer record, so it works after a restart.
class MoverProcesses final : public MoverLauncher {
 public:
  // `records` is the directory of the transfer records.
  explicit MoverProcesses(std::filesystem::path records) : records_(std::move(records)) {}

  void start(const MoverUnit& unit, UniqueFd job, Done done) override;
  void stop(const TransferKey& key, Done done) override;
  [[nodiscard]] std::optional<pollfd> polled() const override { return std::nullopt; }
  [[nodiscard]] std::optional<Clock::time_point> next_due() const override { return std::nullopt; }
  void process(Clock::time_point /*now*/) override {}
  void reap() override;

 private:
  [[nodiscard]] Status send_sigterm(const TransferKey& key) const;

  const std::filesystem::path records_;
  // The children that have not been reaped.
  std::set<pid_t> children_;
};

}  // namespace lvmd::transfers
