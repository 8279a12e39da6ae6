#include "lvmd/volumes/worker/execution/lvm_executor.hpp"

#include <fmt/format.h>
#include <sys/statvfs.h>

#include <chrono>
#include <filesystem>
#include <optional>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/lvm/command/lvm_runner.hpp"
#include "lvmd/lvm/command/run_with_retry.hpp"
#include "lvmd/lvm/overrides/udev.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"

namespace lvmd::volumes::worker {
namespace {

// Returns nullopt if the file system is writable or statvfs(2) fails.
std::optional<std::string> write_problem(const std::filesystem::path& directory) {
  struct statvfs status{};
  if (::statvfs(directory.c_str(), &status) != 0) return std::nullopt;
  const auto because = [&directory](const char* problem) {
    return fmt::format("the file system of {} {}", directory.string(), problem);
  };
  if ((status.f_flag & ST_RDONLY) != 0) return because("is read-only");
  if (status.f_blocks != 0 && status.f_bfree == 0) return because("is full");
  if (status.f_files != 0 && status.f_ffree == 0) return because("has no free inode");
  return std::nullopt;
}

}  // namespace

lvm::LvmCommand LvmExecutor::restricted(lvm::LvmCommand command) const {
  if (const auto& access = group_.access()) command.only_devices(access->devices);
  if (group_.settings().has_bare_thin_check) command.freeing_leaked_chunks();
  return command;
}

Status LvmExecutor::run(const lvm::LvmCommand& command, const std::function<void()>& before_retry) {
  // Without a device list, LVM would read all devices, including the volumes of workloads.
  if (!group_.access()) return std::unexpected(group_.access().error());
  const auto begin = std::chrono::steady_clock::now();
  scans_.postpone();
  const unsigned waits_ended = lvm::udev_timeout_count();
  lvm::LvmCommand complete = restricted(command);
  if (!lvm::has_dbus_daemon()) complete.without_dbus_notification();
  const auto outcome = [&] {
    const StepDeadline deadline{events_, command.summary()};
    auto ran = lvm::run_with_retry(command.contacts_dmeventd() ? lvm_ : program_, complete,
                                   volume_group_, group_.settings().locking_dir, before_retry);
    // The explanation of the failure depends on settings that may have changed.
    if (!ran || !ran->succeeded()) static_cast<void>(group_.refresh_settings());
    return ran;
  }();
  scans_.postpone();
  // LVM may no longer accept the devices, as after a change of its filters.
  if (outcome && !outcome->succeeded()) group_.doubt_access();
  const auto took = std::chrono::duration_cast<std::chrono::microseconds>(
      std::chrono::steady_clock::now() - begin);
  if (lvm::udev_timeout_count() != waits_ended)
    log::warning(
        fmt::format("{}: udev has not handled an event within {} s, so LVM continued without it: "
                    "check that systemd-udevd runs",
                    command.summary(), lvm::kUdevTimeout.count()),
        {{log::kVg, volume_group_}});
  Status done;
  if (!outcome)
    done = std::unexpected(outcome.error());
  else if (outcome->succeeded())
    done = {};
  // An LVM command changes nothing if it cannot write the archive. Without the backup it continues.
  else if (const auto problem = write_problem(group_.settings().archive_dir))
    done = fail(Code::kUnavailable, "{} failed: {}: free up space on it or make it writable ({})",
                command.summary(), *problem, outcome->explanation())
               .because(reason::kHostDiskUnusable)
               .with(key::kCommand, command.summary());
  else
    done = fail(Code::kInternal, "{} failed: {}", command.summary(), outcome->explanation())
               .because(reason::kLvmFailed)
               .with(key::kCommand, command.summary());
  log::write(done ? log::Priority::kInfo : log::Priority::kWarning,
             done ? fmt::format("{}: done", command.summary())
                  : fmt::format("{}: {}", command.summary(), done.error().message),
             {{log::kVg, volume_group_}, {log::kDuration, fmt::format("{}", took.count())}});
  return done;
}

bool LvmExecutor::accepts(const lvm::LvmCommand& command) {
  if (!group_.access()) return false;
  const auto outcome = lvm_.run(restricted(command));
  return outcome && outcome->succeeded();
}

StepDeadline LvmExecutor::report_step(std::string_view step, std::string_view volume,
                                      std::chrono::seconds limit) const {
  return {events_, fmt::format("{} {}", step, path(volume)), limit};
}

std::string LvmExecutor::path(std::string_view volume) const {
  return fmt::format("{}/{}", volume_group_, volume);
}

}  // namespace lvmd::volumes::worker
