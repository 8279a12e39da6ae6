// Runs LVM commands with the LVM library, in this process.
//
// liblvm2cmd is not designed for embedding: it keeps state between commands, changes umask, signal
// handlers, memory locks and locale, and has one log callback per process. So a process has one
// session, uses it from one thread, and does no other work that these changes would affect
// (docs/internals/adr/0002).
#pragma once

#include <memory>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_runner.hpp"

namespace lvmd::lvm {

class LvmSession final : public LvmRunner {
 public:
  // Returns Internal if the library cannot be initialised.
  [[nodiscard]] static Result<std::unique_ptr<LvmSession>> open();
  LvmSession(const LvmSession&) = delete;
  LvmSession& operator=(const LvmSession&) = delete;
  ~LvmSession() override;

  [[nodiscard]] Result<LvmOutcome> run(const LvmCommand& command) override;
  [[nodiscard]] bool can_skip_flush(std::span<const std::string> devices) override {
    return overrides_ioctl(devices);
  }

 private:
  LvmSession() = default;

  [[nodiscard]] Status open_library();
  [[nodiscard]] Result<LvmOutcome> run_as_given(const LvmCommand& command);
  [[nodiscard]] bool overrides_ioctl(std::span<const std::string> devices);
  void disable_ioctl_override();

  // Whether this build of the library calls lvmd's override of ioctl() (see overrides/udev.hpp). If
  // it does not, LVM wipes new volumes and freezes the sources of snapshots itself.
  enum class Override { kUnknown, kWorks, kIneffective };
  Override ioctl_override_ = Override::kUnknown;
  // The library handle. It is null from a command line parse error until the next run().
  void* handle_ = nullptr;
};

}  // namespace lvmd::lvm
