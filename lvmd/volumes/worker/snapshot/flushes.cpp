#include "lvmd/volumes/worker/snapshot/flushes.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <system_error>
#include <utility>

#include "lib/base/fault_record.hpp"
#include "lib/base/parse_number.hpp"
#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/volumes/worker/snapshot/source.hpp"

namespace lvmd::volumes::worker {
namespace {

// The health check warns about a flush that takes longer than this.
constexpr std::chrono::seconds kSlowFlush{10};
constexpr std::chrono::seconds kThawRetry{5};

// Before Linux 6.8, device-mapper fails to freeze a file system that is frozen already.
bool kernel_nests_freezes() {
  std::pair<int, int> version;
  char dot = 0;
  std::ifstream{"/proc/sys/kernel/osrelease"} >> version.first >> dot >> version.second;
  return version >= std::pair{6, 8};
}

}  // namespace

Flushes::Flushes(std::filesystem::path records, LvmExecutor& executor, Monitor& monitor,
                 Recovery& recovery)
    : records_(std::move(records)), executor_(executor), monitor_(monitor), recovery_(recovery) {
  std::error_code error;
  for (std::filesystem::directory_iterator entry{records_, error};
       !error && entry != std::filesystem::directory_iterator{}; entry.increment(error))
    if (const auto device = parse_number<dev_t>(entry->path().filename().string()))
      thaws_[*device] = Clock::now();
}

Flushes::~Flushes() {
  for (Flush& flush : flushes_) static_cast<void>(flush.process.release());
}

void Flushes::Flush::receive() {
  std::array<char, 1024> buffer{};
  while (process.output) {
    const ssize_t count = ::read(process.output.get(), buffer.data(), buffer.size());
    if (count < 0) return;
    reports.append(buffer.data(), static_cast<std::size_t>(count));
    if (count == 0) process.output.reset();
  }
}

const Flushes::Flush* Flushes::find(const std::string& source) const {
  const auto flush = std::ranges::find(flushes_, source, &Flush::source);
  return source.empty() || flush == flushes_.end() ? nullptr : &*flush;
}

Result<bool> Flushes::start(const model::LogicalVolume& source, const model::DeviceState& device) {
  if (!source.writable) return true;
  const dev_t number = makedev(device.major, device.minor);
  // A closed volume needs no flush, because the kernel writes and drops its cache at the last
  // close.
  if (device.open_count == 0) {
    forget_fault(Fault::kLostWrites, dm_uuid_of(number));
    return true;
  }
  cgroup::LiftedLimits limits = monitor_.lift_limits(source);
  const bool may_freeze = executor_.can_skip_flush() || kernel_nests_freezes();
  ASSIGN_OR_RETURN(
      auto process,
      start_flusher(records_, number, may_freeze ? FlushMode::kFreeze : FlushMode::kFlushOnly));
  flushes_.push_back({.source = source.name,
                      .device = number,
                      .process = std::move(process),
                      .limits = std::move(limits)});
  return false;
}

Result<bool> Flushes::prepare(const model::VolumeGroup& group, const model::LogicalVolume& source) {
  ASSIGN_OR_RETURN(const auto device, devmapper::DeviceMapper{}.device(group.id, source.id));
  if (!device) return true;
  // LVM would skip the message that creates the snapshot, and damage the pool (ADR 29).
  if (device->suspended)
    return fail(Code::kUnavailable,
                "source_volume {} is suspended: try again. If it stays suspended although no LVM "
                "command runs and no disk is being emptied, run `dmsetup resume {}`",
                source.name, source.path);
  if (const Flush* const earlier = find(source.name); earlier != nullptr && earlier->has_thawed())
    forget(source.name);
  const Flush* const flush = find(source.name);
  if (flush == nullptr) return start(source, *device);
  if (is_flushing(source.name)) return false;
  if (flush->reports.empty())
    return fail(Code::kUnavailable, "the flush of source_volume {} was killed: try again",
                source.name);
  if (flush->reported(FlushReport::kFailed))
    return fail(Code::kInternal, "cannot flush source_volume {}: {}", source.name,
                flush->reports.substr(1));
  if (flush->reported(FlushReport::kWriteError))
    return fail(
        Code::kFailedPrecondition,
        "source_volume {} has data that the kernel could not write to the disk ({}), and a "
        "snapshot would lack it. Make space in the pool or repair the disk, restart the pod "
        "or remount the volume, and check its data. To accept the loss without that, "
        "delete {}",
        source.name, flush->reports.substr(1),
        fault_record(Fault::kLostWrites, dm_uuid_of(flush->device)).string());
  return true;
}

bool Flushes::needs_freeze(const std::string& source) const {
  const Flush* const flush = find(source);
  return flush != nullptr && flush->reported(FlushReport::kNeedsFreeze);
}

Status Flushes::release(const model::LogicalVolume& source) {
  bool is_consistent =
      !source.writable || !source.is_active() ||
      mounted_type(top_device(makedev(source.device->major, source.device->minor))).empty();
  if (const auto flush = std::ranges::find(flushes_, source.name, &Flush::source);
      flush != flushes_.end()) {
    flush->receive();
    flush->process.input.reset();
    if (flush->reported(FlushReport::kNeedsFreeze)) is_consistent = true;
    if (flush->reported(FlushReport::kFrozen)) is_consistent = !flush->has_thawed();
  }
  if (is_consistent) return {};
  return fail(Code::kAborted,
              "the file system of source_volume {} was not frozen during the snapshot, because it "
              "was mounted meanwhile or LVM took more than {} s: try again",
              source.name, kFreezeTimeout.count());
}

void Flushes::forget(const std::string& source) {
  const auto flush = std::ranges::find(flushes_, source, &Flush::source);
  if (source.empty() || flush == flushes_.end()) return;
  recovery_.set_warning("flush of " + source, "");
  flush->source.clear();
  flush->process.input.reset();
  flush->limits = {};
}

bool Flushes::is_flushing(const std::string& source) const {
  const Flush* const flush = find(source);
  return flush != nullptr && flush->process.output && flush->reports.empty();
}

bool Flushes::is_thawing(const std::string& source) const {
  const Flush* const flush = find(source);
  return flush != nullptr && flush->process.output && !flush->process.input;
}

void Flushes::add_descriptors(std::vector<pollfd>& polled) const {
  for (const Flush& flush : flushes_)
    polled.push_back({.fd = flush.process.output.get(), .events = POLLIN, .revents = 0});
}

void Flushes::reap(Flush& flush) {
  const auto ended = flush.process.try_wait();
  if (ended && !*ended) return;
  flush.is_reaped = true;
  const bool has_failed = ended && (*ended)->code != 0;
  if (!ended || !(*ended)->succeeded())
    thaws_[flush.device] = has_failed ? Clock::now() + kThawRetry : Clock::now();
  recovery_.set_warning(
      fmt::format("thaw of dm-{}", minor(flush.device)),
      has_failed ? fmt::format("a snapshot may have left the file system on /dev/dm-{} frozen. "
                               "lvmd keeps trying to thaw it, which requires that it is mounted",
                               minor(flush.device))
                 : "");
}

void Flushes::step() {
  for (Flush& flush : flushes_) {
    flush.receive();
    if (!flush.process.output && !flush.is_reaped) reap(flush);
    if (is_flushing(flush.source) && Clock::now() - flush.since > kSlowFlush)
      recovery_.set_warning("flush of " + flush.source,
                            fmt::format("a snapshot waits until the cached data of {} is written",
                                        executor_.path(flush.source)));
  }
  flushes_.remove_if([](const Flush& flush) { return flush.is_reaped && flush.source.empty(); });
  for (const auto& [device, due] : std::map{thaws_}) {
    if (due > Clock::now()) continue;
    thaws_[device] = Clock::now() + kThawRetry;
    auto process = start_flusher(records_, device, FlushMode::kThaw);
    if (!process) continue;
    flushes_.push_back({.source = {}, .device = device, .process = std::move(*process)});
    thaws_.erase(device);
  }
}

}  // namespace lvmd::volumes::worker
