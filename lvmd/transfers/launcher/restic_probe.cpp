#include "lvmd/transfers/launcher/restic_probe.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <utility>

namespace lvmd::transfers {
namespace {

constexpr std::string_view kName = "restic ";

// Removes a number and the dot after it from the front of the text.
std::optional<int> take_number(std::string_view& text) {
  int number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || number < 0) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (text.starts_with('.')) text.remove_prefix(1);
  return number;
}

}  // namespace

std::optional<ResticVersion> parse_restic_version(std::string_view output) {
  if (!output.starts_with(kName)) return std::nullopt;
  output.remove_prefix(kName.size());
  const auto major = take_number(output);
  if (!major) return std::nullopt;
  const auto minor = take_number(output);
  if (!minor) return std::nullopt;
  return ResticVersion{.major = *major, .minor = *minor, .patch = take_number(output).value_or(0)};
}

std::string to_string(const ResticVersion& version) {
  return fmt::format("{}.{}.{}", version.major, version.minor, version.patch);
}

Result<ResticVersion> usable_version(std::string_view program, std::string_view output) {
  const auto version = parse_restic_version(output);
  if (!version)
    return fail(Code::kFailedPrecondition, "{} did not print a restic version: {}", program,
                kResticInstallHint);
  if (*version < kMinResticVersion)
    return fail(Code::kFailedPrecondition, "{} is restic {}, but transfers need {}.{} or newer: {}",
                program, to_string(*version), kMinResticVersion.major, kMinResticVersion.minor,
                kResticInstallHint);
  return *version;
}

namespace {

using std::chrono_literals::operator""s;

// Clients wait while the version is unknown, but give up after a timeout. A busy host that has just
// booted can need more than 10 s to start restic.
constexpr auto kVersionTimeout = 120s;
constexpr auto kRetryInterval = 30s;

}  // namespace

ResticProbe::ResticProbe(std::string program, Callback callback)
    : program_(std::move(program)), callback_(std::move(callback)) {
  if (const auto begun = begin(); !begun) callback_(std::unexpected(begun.error()));
}

Status ResticProbe::begin() {
  if (::access(program_.c_str(), X_OK) != 0) {
    const std::string problem = errno_error(errno, program_).message;
    return fail(Code::kNotFound, "{}: {}", problem, kResticInstallHint);
  }
  ASSIGN_OR_RETURN(auto process, Process::start({.arguments = {program_, "version"},
                                                 .output = ProcessSpec::kPipe,
                                                 .errors = ProcessSpec::kNull}));
  process_.emplace(std::move(process));
  deadline_ = Clock::now() + kVersionTimeout;
  return {};
}

std::string ResticProbe::read_output() const {
  std::array<char, 4096> buffer{};
  const ssize_t size = ::read(process_->output.get(), buffer.data(), buffer.size());
  return size > 0 ? std::string{buffer.data(), static_cast<std::size_t>(size)} : std::string{};
}

void ResticProbe::reap() {
  if (!process_) return;
  if (const auto status = process_->try_wait(); status && !*status) return;
  const std::string output = read_output();
  process_.reset();
  if (std::exchange(killed_, false)) {
    retry_at_ = Clock::now() + kRetryInterval;
    return callback_(fail(Code::kFailedPrecondition,
                          "{} has not printed its version within {} s; lvmd retries every {} s",
                          program_, kVersionTimeout.count(), kRetryInterval.count()));
  }
  callback_(usable_version(program_, output));
}

std::optional<ResticProbe::Clock::time_point> ResticProbe::next_due() const {
  if (!process_) return retry_at_;
  return killed_ ? std::nullopt : std::optional{deadline_};
}

void ResticProbe::process(Clock::time_point now) {
  if (retry_at_ && *retry_at_ <= now) {
    retry_at_.reset();
    if (const auto begun = begin(); !begun) callback_(std::unexpected(begun.error()));
    return;
  }
  if (!process_ || killed_ || now < deadline_) return;
  killed_ = true;
  process_->kill(SIGKILL);
}

}  // namespace lvmd::transfers
