// The interface for running LVM commands, and an implementation that executes the lvm binary. The
// other implementation, in lvm_session.hpp, calls the LVM library.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_command.hpp"

namespace lvmd::lvm {

// The directories with the policy files of the D-Bus system bus.
inline constexpr std::array<std::string_view, 2> kBusPolicies{"/etc/dbus-1/system.d",
                                                              "/usr/share/dbus-1/system.d"};

// Returns false if lvmdbusd(8) is not installed, so that LVM need not notify it of changes. Without
// the policy file from its package, no process can own the bus name com.redhat.lvmdbus1.
[[nodiscard]] bool has_dbus_daemon(std::span<const std::string_view> policies = kBusPolicies);

struct LvmOutcome {
  // The exit code of lvm(8): 0 success, 3 wrong arguments, 5 failure, ...
  int exit_code = 0;
  // The lines that the command printed, including warnings, which begin with "WARNING".
  std::vector<std::string> printed{};
  // The error messages, oldest first.
  std::vector<std::string> errors{};

  [[nodiscard]] bool succeeded() const { return exit_code == 0; }
  // Returns the error messages on one line, or the exit code if there are none.
  [[nodiscard]] std::string explanation() const;
};

class LvmRunner {
 public:
  LvmRunner() = default;
  LvmRunner(const LvmRunner&) = delete;
  LvmRunner& operator=(const LvmRunner&) = delete;
  virtual ~LvmRunner() = default;

  // Runs the command to completion, with LvmCommand::settings() on top of the host's lvm.conf. An
  // Error means that the command did not run. A command that ran and failed returns an LvmOutcome.
  [[nodiscard]] virtual Result<LvmOutcome> run(const LvmCommand& command) = 0;

  // Returns true if run() obeys LvmCommand::flushed_by_caller(). `devices` are those that LVM may
  // look at if it has to run for the answer.
  [[nodiscard]] virtual bool can_skip_flush(std::span<const std::string> /*devices*/) {
    return false;
  }
};

// `command_prefix` is the command line that runs lvm, such as {"/usr/sbin/lvm"}. If it is empty,
// the runner calls the LVM library instead. Returns Internal if the library cannot be initialised.
[[nodiscard]] Result<std::unique_ptr<LvmRunner>> open_runner(
    std::vector<std::string> command_prefix);

// Returns command.with_udev_option() with command.settings() added as `--config`.
[[nodiscard]] LvmCommand with_settings(const LvmCommand& command);

// Logs the command's warnings at debug level.
void log_warnings(const LvmCommand& command, const LvmOutcome& outcome);

// Runs each command as a child process, "<prefix> <arguments>", without a shell (P-EXT-1). It looks
// up a name without '/' in PATH. The child has LC_ALL=C, an empty stdin and no extra descriptors.
// It is never killed and can outlive this process, so it writes to files instead of pipes. Stdout
// and warnings go to LvmOutcome::printed, the rest of stderr to `errors`. Not thread-safe.
class LvmProgram final : public LvmRunner {
 public:
  // `prefix` must not be empty.
  explicit LvmProgram(std::vector<std::string> prefix) : prefix_(std::move(prefix)) {}

  // Returns Internal if the process cannot start. If a signal kills it, the exit code is 128 plus
  // the signal number, as in a shell.
  [[nodiscard]] Result<LvmOutcome> run(const LvmCommand& command) override;

 private:
  std::vector<std::string> prefix_;
};

}  // namespace lvmd::lvm
