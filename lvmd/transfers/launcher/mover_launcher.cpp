#include "lvmd/transfers/launcher/mover_launcher.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>

#include "lib/base/files.hpp"
#include "lib/base/process.hpp"
#include "lvmd/supervisor/rights.hpp"
#include "lvmd/transfers/record/location.hpp"
#include "lvmd/transfers/record/record_files.hpp"

namespace lvmd::transfers {
namespace {

using Strings = std::vector<std::string>;

constexpr std::uint64_t kMicrosecondsPerPercent = 10'000;
// A cancelled transfer must end within 10 s [P-XFER-15].
constexpr std::uint64_t kStopMicroseconds = 10'000'000;
bool is_allowed_in_unit_name(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == ':' ||
         c == '_' || c == '.' || c == '-';
}

UnitProperty::Pairs devices(const MoverUnit& unit) {
  UnitProperty::Pairs allowed;
  if (!unit.device) return allowed;
  allowed.emplace_back(fmt::format("/dev/block/{}:{}", unit.device->major, unit.device->minor),
                       unit.device->writable ? "rw" : "r");
  if (!unit.device->metadata.empty())
    allowed.emplace_back("/dev/block/" + unit.device->metadata, "r");
  if (!unit.device->base.empty()) allowed.emplace_back("/dev/block/" + unit.device->base, "r");
  // A backup may contain device nodes: a restore may create them but not open them.
  if (unit.device->writable) {
    allowed.emplace_back("block-*", "m");
    allowed.emplace_back("char-*", "m");
  }
  return allowed;
}

Strings address_families(const MoverUnit& unit) {
  // Name resolution uses netlink.
  return unit.needs_network ? Strings{"AF_UNIX", "AF_INET", "AF_INET6", "AF_NETLINK"}
                            : Strings{"AF_UNIX"};
}

}  // namespace

std::string mover_unit_name(v1::Operation operation, std::string_view id) {
  std::string name = fmt::format("lvmd-transfer-{}-", operation_name(operation));
  for (const char c : id)
    name += is_allowed_in_unit_name(c) ? std::string(1, c)
                                       : fmt::format("\\x{:02x}", static_cast<unsigned char>(c));
  return name + ".service";
}

MoverUnit mover_unit(const internal::MoverJob& job, std::string program,
                     const config::TransferSettings& limits) {
  const std::string title = describe(TransferKey{.operation = job.operation(), .id = job.id()});
  MoverUnit unit{
      .name = mover_unit_name(job.operation(), job.id()),
      .description = "lvmd's " + title,
      .program = std::move(program),
      .title = title,
      .needs_network = !is_stream(job.operation()) && !is_local(job.repository().location()),
      .limits = limits};
  if (!job.has_device()) return unit;
  unit.description += fmt::format(" of {}/{}", job.device().volume_group(), job.device().name());
  unit.device = MoverUnit::Device{.major = job.device().major(),
                                  .minor = job.device().minor(),
                                  .writable = job.operation() == v1::OPERATION_RESTORE ||
                                              job.operation() == v1::OPERATION_RECEIVE,
                                  .metadata = job.settings().thin().metadata()};
  if (job.has_base())
    unit.device->base = fmt::format("{}:{}", job.base().major(), job.base().minor());
  return unit;
}

std::vector<UnitProperty> mover_properties(const MoverUnit& unit) {
  constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
  return {
      {"Description", unit.description},
      {"Type", std::string{"exec"}},
      {"ExecStart",
       UnitProperty::Program{.path = unit.program, .arguments = {unit.program, unit.title}}},
      {"StandardOutput", std::string{"journal"}},
      {"StandardError", std::string{"journal"}},
      {"SyslogIdentifier", std::string{"lvmd-mover"}},
      {"CollectMode", std::string{"inactive-or-failed"}},
      {"UMask", std::uint64_t{0077}},
      // Only the mover gets SIGTERM, and it stops restic itself. systemd kills what remains.
      {"KillMode", std::string{"mixed"}},
      {"TimeoutStopUSec", kStopMicroseconds},
      // Unlike 0, a limit of 1 also stops the kernel from piping a core dump to a program.
      {"LimitCORE", std::uint64_t{1}},
      {"LimitCORESoft", std::uint64_t{1}},
      {"MemoryMax", unit.limits.memory_mib * kMiB},
      {"MemorySwapMax", std::uint64_t{0}},
      {"CPUQuotaPerSecUSec", unit.limits.cpu_percent * kMicrosecondsPerPercent},
      // In system.slice, the IO limits of the volume could hold up the queue of transfers [P-IO-5].
      {"Slice", std::string{"-.slice"}},
      {"IOWeight", unit.limits.io_weight},
      // If restic exceeds the memory limit, only restic is killed, and the mover reports it.
      {"OOMPolicy", std::string{"continue"}},
      {"OOMScoreAdjust", std::int32_t{supervisor::kMoverRights.oom_score}},
      // Mounts must stay possible, because a mover mounts the volume. RestrictSUIDSGID is not set
      // because a restore restores set-user-ID bits, and RestrictNamespaces because the mover
      // creates namespaces.
      {"NoNewPrivileges", true},
      {"CapabilityBoundingSet", supervisor::kMoverRights.capabilities},
      {"AmbientCapabilities", std::uint64_t{0}},
      {"PrivateNetwork", !unit.needs_network},
      {"PrivateIPC", true},
      {"ProtectKernelTunables", true},
      {"ProtectKernelModules", true},
      {"ProtectKernelLogs", true},
      {"ProtectControlGroups", true},
      {"ProtectClock", true},
      {"ProtectHostname", true},
      {"LockPersonality", true},
      {"RestrictRealtime", true},
      {"MemoryDenyWriteExecute", true},
      {"KeyringMode", std::string{"private"}},
      {"RestrictAddressFamilies",
       UnitProperty::Filter{.allows = true, .values = address_families(unit)}},
      {"SystemCallArchitectures", Strings{"native"}},
      {"SystemCallFilter", UnitProperty::Filter{.allows = false,
                                                .values = {supervisor::kMoverDeniedCalls.begin(),
                                                           supervisor::kMoverDeniedCalls.end()}}},
      {"SystemCallErrorNumber", std::int32_t{EPERM}},
      {"DevicePolicy", std::string{"closed"}},
      {"DeviceAllow", devices(unit)},
  };
}

namespace {

// glibc 2.36 declares these calls for C only.
int open_process(pid_t pid) { return static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)); }

}  // namespace

void MoverProcesses::start(const MoverUnit& unit, UniqueFd job, Done done) {
  auto process = Process::start({.arguments = {unit.program, unit.title},
                                 .input = job.get(),
                                 .group = ProcessSpec::Group::kOwnSession});
  if (!process) return done(std::unexpected(process.error()));
  children_.insert(process->release());
  done({});
}

void MoverProcesses::stop(const TransferKey& key, Done done) { done(send_sigterm(key)); }

Status MoverProcesses::send_sigterm(const TransferKey& key) const {
  ASSIGN_OR_RETURN(const auto record, read_record(records_, key));
  if (has_ended(record.transfer().phase())) return {};
  const auto pid = static_cast<pid_t>(record.pid());
  if (pid <= 1) return fail(Code::kUnavailable, "{} is starting: try again", describe(key));
  const UniqueFd process{open_process(pid)};
  if (!process) return {};
  // The pidfd is opened before the checks, so the signal cannot reach another process that reuses
  // the pid after them.
  ASSIGN_OR_RETURN(const auto locked, is_locked(records_, key));
  // A mover is not dumpable, so reading /proc/<pid>/exe would need ptrace access.
  if (!locked || program_name(pid) != "lvmd-mover") return {};
  if (::syscall(SYS_pidfd_send_signal, process.get(), SIGTERM, nullptr, 0) != 0 && errno != ESRCH)
    return fail_errno(errno, fmt::format("send SIGTERM to the mover process of {}", key.id));
  return {};
}

void MoverProcesses::reap() {
  std::erase_if(children_, [](pid_t pid) { return ::waitpid(pid, nullptr, WNOHANG) == pid; });
}

}  // namespace lvmd::transfers
