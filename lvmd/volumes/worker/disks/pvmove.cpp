#include "lvmd/volumes/worker/disks/pvmove.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <memory>
#include <thread>

#include "lib/base/disks.hpp"
#include "lib/base/failpoint.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/process.hpp"
#include "lib/base/split.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/lvm/command/vg_lock.hpp"
#include "lvmd/lvm/devmapper/group_devices.hpp"
#include "lvmd/model/device_filter.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/volumes/worker/erasure/reclaim.hpp"

namespace lvmd::volumes::worker {
namespace {

constexpr std::chrono::milliseconds kMoveInterval{100};
constexpr std::chrono::seconds kMoveLockTimeout{30};
constexpr std::uint64_t kMoveSector = 512;
// pvmove runs while this process holds LVM's lock, so pvmove needs a separate lock directory.
constexpr const char* kPrivateLocks = "/run/lvmd/pvmove-locks";
// A pool with more free bytes than this is assumed not to fill up during one LVM command.
constexpr double kSafePoolBytes = 32.0 * model::kGiB;

const model::LogicalVolume* find_move(const model::VolumeGroup& group) {
  const auto found = std::ranges::find_if(group.logical_volumes, &model::LogicalVolume::is_pvmove);
  return found == group.logical_volumes.end() ? nullptr : &*found;
}

// True for a volume whose writers could fill its thin pool while pvmove holds LVM's lock.
bool may_fill_its_pool(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  const model::LogicalVolume* const pool = group.find(lv.pool);
  if (pool == nullptr || !pool->usage || !model::is_managed(lv)) return false;
  if (!lv.is_active() || !lv.writable || lv.device->suspended) return false;
  const double free_bytes =
      static_cast<double>(pool->size.value) * (1 - (pool->usage->data_percent / 100));
  const bool is_safe = free_bytes > kSafePoolBytes;
  return !is_safe;
}

// Holds LVM's lock, and runs pvmove.
class LockedGroup {
 public:
  explicit LockedGroup(GroupReader& reader) : reader_(reader) {}
  LockedGroup(const LockedGroup&) = delete;
  LockedGroup& operator=(const LockedGroup&) = delete;
  ~LockedGroup() {
    for (const dev_t device : paused_)
      if (const Status resumed = control_->resume(device); !resumed)
        log::error(resumed.error().message);
  }

  Status lock() {
    ASSIGN_OR_RETURN(control_, devmapper::DmControl::open());
    ASSIGN_OR_RETURN(group_, reader_.read().group);
    const auto deadline = std::chrono::steady_clock::now() + kMoveLockTimeout;
    for (;; std::this_thread::sleep_for(kMoveInterval / 10)) {
      ASSIGN_OR_RETURN(lock_, lvm::try_lock_vg(group_.name, reader_.settings().locking_dir));
      if (lock_) break;
      if (std::chrono::steady_clock::now() > deadline)
        return fail(Code::kAborted, "another process holds LVM's lock on volume group {}",
                    group_.name);
    }
    ASSIGN_OR_RETURN(group_, reader_.read().group);

    return {};
  }

  [[nodiscard]] const model::VolumeGroup& group() const { return group_; }

  // Returns when pvmove has begun to copy. Nothing completes the move by itself.
  Status begin(const std::string& source, const std::string& destination) {
    // The caller keeps the legs of a mirror on separate disks. Without --alloc=anywhere, LVM would
    // even refuse a destination that holds another part of the same leg.
    ASSIGN_OR_RETURN(auto process, start({"lvm", "pvmove", "--interval=+3600", "--alloc=anywhere",
                                          source, destination}));
    for (;; std::this_thread::sleep_for(kMoveInterval / 5)) {
      ASSIGN_OR_RETURN(const auto ended, process.try_wait());
      if (ended) return failure(process, Code::kAborted);
      const bool has_begun = control_->number_of(model::dm_device_name(group_.name, "pvmove0"))
                                 .value_or(std::nullopt)
                                 .has_value();
      // Once pvmove has released its lock, it only sleeps, so the destructor of `process` may kill
      // it.
      if (has_begun)
        if (const auto idle = lvm::try_lock_vg(group_.name, kPrivateLocks); idle && *idle)
          return {};
    }
  }

  // Runs a command that ends the move.
  Status end(std::vector<std::string> command) {
    ASSIGN_OR_RETURN(auto process, start(std::move(command)));
    RETURN_IF_ERROR(process.wait());
    // Without operands, pvmove exits with 0 after most errors.
    ASSIGN_OR_RETURN(group_, reader_.read().group);
    return find_move(group_) == nullptr ? Status{} : failure(process, Code::kInternal);
  }

  Status abort(bool erases) {
    if (find_move(group_) == nullptr) return {};
    if (erases)
      RETURN_IF_ERROR(record_release(erasures_directory(kStateDirectory, group_.name), group_));
    std::vector<std::string> command{"lvm", "pvmove", "--abort"};
    for (const model::PhysicalVolume& pv : group_.physical_volumes) {
      if (!pv.missing) continue;
      std::error_code ignored;
      const auto directory = std::filesystem::read_symlink("/proc/self/exe", ignored).parent_path();
      command.insert(command.begin(), {directory / "with-stand-in", pv.id});
    }
    return end(std::move(command));
  }

 private:
  // LVM does not wait for a device that is already suspended, and a suspension without a flush
  // returns the waiting I/O to the device's queue.
  Status pause_thin_volumes() {
    for (const model::LogicalVolume& lv : group_.logical_volumes) {
      if (!may_fill_its_pool(group_, lv)) continue;
      paused_.push_back(makedev(lv.device->major, lv.device->minor));
      RETURN_IF_ERROR(control_->pause(paused_.back()));
    }
    failpoint("pvmove.paused");
    return {};
  }

  Result<Process> start(std::vector<std::string> command) {
    std::vector<std::string> devices;
    devices.reserve(group_.physical_volumes.size());
    for (const model::PhysicalVolume& pv : group_.physical_volumes)
      devices.push_back(pv.missing ? kStandInPrefix + pv.id : pv.device);
    const auto filter = model::only_devices(devices);
    if (!filter) return fail(Code::kInternal, "cannot build an LVM filter from the device names");
    // pvmove must not wait for udev, which may be blocked on a paused volume, or for dmeventd,
    // which may be waiting for the lock. The archive is off, because moving a terabyte would add a
    // thousand files to it.
    command.push_back(fmt::format(
        R"(--config={}global{{use_lvmpolld=0 locking_dir="{}"}}activation{{udev_sync=0}}backup{{archive=0}})",
        *filter, kPrivateLocks));
    ProcessSpec spec{.arguments = std::move(command),
                     .output = ProcessSpec::kNull,
                     .errors = ProcessSpec::kPipe,
                     .keep_signal_mask = true};
    spec.environment->emplace_back("LVM_RUN_BY_DMEVENTD=1");
    // pvmove must end when this process dies and so releases LVM's lock. pvmove defers SIGUSR1
    // while it changes anything.
    spec.before_exec = [] {
      ::prctl(PR_SET_PDEATHSIG, SIGUSR1, 0, 0, 0);
      return Status{};
    };
    RETURN_IF_ERROR(pause_thin_volumes());
    return Process::start(spec);
  }

  static Status failure(Process& process, Code code) {
    return fail(code, "pvmove has failed:{}",
                fmt::join(split(read_all(process.errors.get(), "pvmove").value_or("")), ""));
  }

  GroupReader& reader_;
  model::VolumeGroup group_;
  std::optional<UniqueFd> lock_;
  std::optional<devmapper::DmControl> control_;
  std::vector<dev_t> paused_;
};

// Returns the share of the move that is copied, from 0 to 1.
Result<double> read_progress(const std::string& volume_group) {
  ASSIGN_OR_RETURN(auto control, devmapper::DmControl::open());
  ASSIGN_OR_RETURN(const auto number,
                   control.number_of(model::dm_device_name(volume_group, "pvmove0")));
  // "2 SOURCE DESTINATION COPIED/ALL 1 HEALTH LOG...", with one letter of health for each device.
  // The letter "A" means that the device has had no errors (dm-raid1.c).
  constexpr std::size_t kRegionsWord = 3;
  constexpr std::size_t kHealthWord = 5;
  const auto words = split(number ? control.status(*number).value_or("") : "", ' ');
  const auto regions = split(words.size() > kHealthWord ? words[kRegionsWord] : "", '/');
  if (regions.size() != 2) return fail(Code::kAborted, "the move was ended by another process");
  if (!words[kHealthWord].starts_with('A'))
    return fail(Code::kFailedPrecondition, "the old disk has IO errors");
  if (words[kHealthWord] != "AA") return fail(Code::kUnavailable, "the destination has IO errors");
  return parse_number<double>(regions[0]).value_or(0) /
         parse_number<double>(regions[1]).value_or(1);
}

// One side of the mirror that pvmove has created.
class MoveSide {
 public:
  static constexpr std::size_t kLargestRead = 1U << 20U;
  static constexpr std::size_t kBlock = 4096;

  // `range` is an operand of pvmove, "DISK:FIRST-LAST". IO errors of that disk are returned as
  // `code`.
  MoveSide(const std::string& range, const std::string& first_sector, Code code)
      : disk_(range.substr(0, range.rfind(':'))),
        fd_(::open(disk_.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC)),
        start_(parse_number<std::uint64_t>(first_sector).value_or(0) * kMoveSector),
        code_(code) {}

  Status flush() const { return ::fsync(fd_.get()) == 0 ? Status{} : failed(); }

  // The result is valid until the next call.
  Result<std::string_view> read(std::uint64_t offset, std::size_t count) {
    if (std::cmp_not_equal(
            ::pread(fd_.get(), buffer_->data(), count, static_cast<off_t>(start_ + offset)), count))
      return failed();
    return std::string_view{buffer_->data(), count};
  }

 private:
  struct alignas(kBlock) Buffer : std::array<char, kLargestRead> {};

  [[nodiscard]] Failure failed() const { return fail(code_, "{} has IO errors", disk_); }

  std::string disk_;
  UniqueFd fd_;
  std::uint64_t start_;
  Code code_;
  std::unique_ptr<Buffer> buffer_ = std::make_unique<Buffer>();
};

// The volume is in use, so a write in flight can make a block differ for a moment. Such a block is
// read again, and passes as soon as both sides are equal once.
Status compare_sides(MoveSide& source, MoveSide& copy, std::uint64_t offset, std::uint64_t end) {
  constexpr int kMostReads = 1000;
  for (int reads = 0; offset < end;) {
    const auto count =
        std::min<std::size_t>(end - offset, reads == 0 ? MoveSide::kLargestRead : MoveSide::kBlock);
    ASSIGN_OR_RETURN(const auto expected, source.read(offset, count));
    ASSIGN_OR_RETURN(const auto found, copy.read(offset, count));
    std::size_t equal = 0;
    while (equal < count &&
           expected.substr(equal, MoveSide::kBlock) == found.substr(equal, MoveSide::kBlock))
      equal += MoveSide::kBlock;
    offset += equal;
    reads = equal >= count ? 0 : reads + 1;
    if (reads == kMostReads)
      return fail(Code::kAborted,
                  "the copy differs from its source: if that recurs, check both disks");
  }
  return {};
}

// Flushes the copy, which neither the kernel nor LVM does, and compares it with its source. Skips
// the first `clean_share` (0 to 1) of the range, which is known to have been copied without errors.
Status check_copy(const std::string& volume_group, const std::string& source,
                  const std::string& destination, double clean_share) {
  ASSIGN_OR_RETURN(auto control, devmapper::DmControl::open());
  ASSIGN_OR_RETURN(const auto number,
                   control.number_of(model::dm_device_name(volume_group, "pvmove0")));
  // "core 1 REGION_SECTORS 2 SOURCE SECTOR DESTINATION SECTOR".
  constexpr std::size_t kSourceSectorWord = 5;
  constexpr std::size_t kDestinationSectorWord = 7;
  const auto words = split(number ? control.table(*number).value_or("") : "", ' ');
  const auto sectors = parse_number<std::uint64_t>(
      first_line(fmt::format("/sys/block/dm-{}/size", minor(number.value_or(0)))));
  if (words.size() <= kDestinationSectorWord || !sectors)
    return fail(Code::kAborted, "the move was ended by another process");
  MoveSide from{source, words[kSourceSectorWord], Code::kFailedPrecondition};
  MoveSide to{destination, words[kDestinationSectorWord], Code::kUnavailable};
  RETURN_IF_ERROR(to.flush());
  const std::uint64_t end = *sectors * kMoveSector;
  const auto clean = static_cast<std::uint64_t>(clean_share * static_cast<double>(end));
  return compare_sides(from, to, clean - (clean % MoveSide::kBlock), end);
}

Status complete_move(GroupReader& reader, const std::string& volume_group,
                     const std::string& source, const std::string& destination) {
  // The kernel copies in ascending order, and forgets all errors at the end (reset_ms_flags() in
  // dm-raid1.c). So a part is known to be clean only if a later status is still incomplete.
  double clean = 0;
  for (double last = 0;; std::this_thread::sleep_for(kMoveInterval)) {
    ASSIGN_OR_RETURN(const double share, read_progress(volume_group));
    if (share >= 1) break;
    clean = std::exchange(last, share);
    if (const int percent = static_cast<int>(share * 100); percent != static_cast<int>(clean * 100))
      static_cast<void>(write_all(STDOUT_FILENO, fmt::format("{}\n", percent), "progress"));
  }
  RETURN_IF_ERROR(check_copy(volume_group, source, destination, clean));
  failpoint("pvmove.copied");
  LockedGroup locked{reader};
  RETURN_IF_ERROR(locked.lock());
  ASSIGN_OR_RETURN(const double share, read_progress(volume_group));
  if (share < 1) return fail(Code::kAborted, "the move was restarted by another process");
  return locked.end({"lvm", "pvmove", "--interval=1"});
}

Status clean_up(GroupReader& reader, bool erases) {
  LockedGroup locked{reader};
  RETURN_IF_ERROR(locked.lock());
  const model::VolumeGroup& group = locked.group();
  std::set<std::string, std::less<>> suspended;
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (lv.is_active() && lv.device->suspended) suspended.insert(lv.name);
  RETURN_IF_ERROR(devmapper::resume_volumes(group.name, group.id, suspended));
  return locked.abort(erases);
}

class NoEvents final : public WorkerEventSink {
 public:
  void step_started(std::string_view /*what*/,
                    std::optional<std::chrono::seconds> /*limit*/) override {}
  void step_ended() override {}
  void hidden_changed(const std::vector<std::string>& /*volumes*/) override {}
  void warnings_changed(const std::vector<std::string>& /*warnings*/) override {}
  void erasure_changed(const std::string& /*text*/, std::uint64_t /*remaining_bytes*/,
                       std::uint64_t /*failures*/) override {}
};

Status move_range(const std::vector<std::string>& words) {
  // The usage is in pvmove.hpp. Both counts include the name of the program.
  constexpr std::size_t kWordsOfCleanUp = 3;
  constexpr std::size_t kWordsOfMove = 5;
  if (words.size() != kWordsOfCleanUp && words.size() != kWordsOfMove)
    return fail(Code::kInvalidArgument, "invalid arguments: only lvmd-admin starts this program");
  RETURN_IF_ERROR(block_signals({SIGTERM, SIGINT, SIGHUP, SIGPIPE}));
  const UniqueFd only_one{::open("/run/lvmd/pvmove.running", O_RDONLY | O_CREAT | O_CLOEXEC, 0600)};
  if (!only_one || ::flock(only_one.get(), LOCK_EX) != 0) return fail_errno(errno, "flock");
  NoEvents events;
  GroupReader reader{words[1], {"lvm"}, "lvm", events};
  const bool erases = words[2] == "erase";
  if (words.size() == kWordsOfCleanUp) return clean_up(reader, erases);
  const std::string& source = words[3];
  const std::string& destination = words[4];
  {
    LockedGroup locked{reader};
    RETURN_IF_ERROR(locked.lock());
    if (find_move(locked.group()) != nullptr)
      return fail(Code::kUnavailable, "another pvmove runs in the volume group: wait for its end");
    RETURN_IF_ERROR(locked.begin(source, destination));
  }
  Status moved = complete_move(reader, words[1], source, destination);
  if (!moved) RETURN_IF_ERROR(abort_moves(reader, erases));
  return moved;
}

}  // namespace

Status abort_moves(GroupReader& group, bool erases) {
  LockedGroup locked{group};
  RETURN_IF_ERROR(locked.lock());
  return locked.abort(erases);
}

int run_pvmove(std::span<char* const> arguments) {
  name_process(kPvmoveName);
  const Status moved = move_range({arguments.begin(), arguments.end()});
  if (moved) return 0;
  static_cast<void>(write_all(STDERR_FILENO, moved.error().message, "the error"));
  return static_cast<int>(moved.error().code);
}

}  // namespace lvmd::volumes::worker
