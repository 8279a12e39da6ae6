// Detects the version of the host's restic and checks that transfers can use it [P-XFER-17].
#pragma once

#include <chrono>
#include <compare>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/process.hpp"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::transfers {

struct ResticVersion {
  int major = 0;
  int minor = 0;
  int patch = 0;

  friend auto operator<=>(const ResticVersion&, const ResticVersion&) = default;
};

// The first version that supports sparse restores and reports restore progress.
inline constexpr ResticVersion kMinResticVersion{.major = 0, .minor = 17, .patch = 0};

// The first version whose restore can exclude extended attributes: --exclude-xattr.
inline constexpr ResticVersion kMinVersionForExcludeXattr{.major = 0, .minor = 18, .patch = 0};

// Parses the output of `restic version`: "restic 0.18.1 compiled with go1.24.4 on linux/amd64".
[[nodiscard]] std::optional<ResticVersion> parse_restic_version(std::string_view output);

// The advice that ends an error message about a missing or unsuitable restic.
inline constexpr std::string_view kResticInstallHint =
    "install restic from your distribution or https://restic.net, set its path in "
    "transfers.restic of lvmd.yaml, and restart lvmd";

[[nodiscard]] std::string to_string(const ResticVersion& version);

// Parses `output` of `restic version`. Returns FailedPrecondition if the version is unusable.
[[nodiscard]] Result<ResticVersion> usable_version(std::string_view program,
                                                   std::string_view output);

// Runs `restic version` without blocking. The output must fit in the pipe buffer. After a timeout
// of 120 s, the probe kills the process and retries 30 s later. Not thread-safe.
class ResticProbe {
 public:
  using Clock = std::chrono::steady_clock;
  // Receives the version, or an Error that explains why no transfer can start.
  using Callback = std::function<void(const Result<ResticVersion>& found)>;

  // Calls `callback` once per attempt; only a timeout leads to another attempt. If restic cannot be
  // started, the constructor itself calls `callback`.
  ResticProbe(std::string program, Callback callback);
  ResticProbe(const ResticProbe&) = delete;
  ResticProbe& operator=(const ResticProbe&) = delete;
  // Kills the process if it is still running.
  ~ResticProbe() = default;

  // Reports the result if restic has exited. Call it on SIGCHLD.
  void reap();
  [[nodiscard]] std::optional<Clock::time_point> next_due() const;
  // Handles the timeout or starts the retry. Call it when the time next_due() has passed.
  void process(Clock::time_point now);

 private:
  [[nodiscard]] Status begin();
  [[nodiscard]] std::string read_output() const;

  const std::string program_;
  const Callback callback_;
  // Empty while restic is not running.
  std::optional<Process> process_;
  Clock::time_point deadline_{};
  bool killed_ = false;
  std::optional<Clock::time_point> retry_at_;
};

}  // namespace lvmd::transfers
