// The operations of disks.hpp that move and erase extents.
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <thread>

#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lvmctl/disks.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

// A power cut, or a pool that must grow, costs the progress of one move.
constexpr std::uint64_t kBytesPerMove = std::uint64_t{4} << 30U;
// Gives lvmd the time to extend the pool for which it has aborted a move.
constexpr std::chrono::seconds kMoveRetry{10};
constexpr int kMostMoveAttempts = 30;
constexpr std::uint64_t kBytesPerErasure = std::uint64_t{256} << 20U;

// `show` gets the share of the range that is copied.
Status run_pvmove(const Disk& disk, const std::vector<std::string>& ranges,
                  const std::function<void(double)>& show) {
  ProcessSpec spec{
      .arguments = {kPvmoveName, disk.volume_group, disk.erasure.empty() ? "keep" : "erase"},
      .output = ProcessSpec::kPipe,
      .errors = ProcessSpec::kPipe,
      .group = ProcessSpec::Group::kOwnSession};
  spec.arguments.insert(spec.arguments.end(), ranges.begin(), ranges.end());
  ASSIGN_OR_RETURN(auto process, start_helper("lvmd-worker", spec));
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{100})) {
    ASSIGN_OR_RETURN(const auto ended, process.try_wait());
    if (ended && ended->succeeded()) return {};
    if (ended && ended->signal != 0)
      return fail(Code::kInternal,
                  "{} {}: repeat this command now, because volumes may be suspended", kPvmoveName,
                  describe(*ended));
    if (ended)
      return fail(static_cast<Code>(ended->code), "{}",
                  read_all(process.errors.get(), kPvmoveName).value_or(""));
    std::array<char, 512> lines{};
    if (::read(process.output.get(), lines.data(), lines.size() - 1) > 0)
      show(parse_number<double>(split(lines.data()).back()).value_or(0) / 100);
  }
}

std::string operand_of(const LvmGroup& group, const Segment& segment, std::uint64_t count) {
  const LvmPv& pv = *std::ranges::find(group.pvs, segment.pv, &LvmPv::id);
  return fmt::format("{}:{}-{}", pv.device.contains(':') ? pv.name() : pv.device, segment.first,
                     segment.first + count - 1);
}

class Evacuation {
 public:
  Evacuation(Disk& disk, std::string preferred, std::set<std::string>& staying)
      : disk_(disk), preferred_(std::move(preferred)), staying_(staying) {}

  // Moves one range. Returns false if nothing is left.
  Result<bool> step() {
    const LvmGroup& group = disk_.view.group;
    for (const LvmPv& pv : group.pvs)
      if (pv.is_missing()) return fail(Code::kFailedPrecondition, "{}", pv.condition.message);
    // lvmd creates, expands and removes volumes between the moves.
    ASSIGN_OR_RETURN(const auto segments, disk_.segments());
    std::vector<Segment> left = segments_to_move(segments, disk_.id);
    std::erase_if(left, [this](const Segment& each) { return stays(each.lv); });
    if (left.empty()) return false;
    std::uint64_t total = moved_;
    for (const Segment& each : left) total += each.count;
    const Segment& source = left.front();
    const auto targets = Placement{segments, destinations(group.pvs, disk_.id, preferred_)}.take(
        source.lv, std::clamp<std::uint64_t>(kBytesPerMove / group.extent_bytes, 1, source.count));
    if (targets.empty()) return no_space(source.lv);
    const std::uint64_t count = targets.front().count;
    const auto show = [&](double share) {
      progress_.update("moving",
                       (moved_ + static_cast<std::uint64_t>(share * static_cast<double>(count))) *
                           group.extent_bytes,
                       total * group.extent_bytes);
    };
    show(0);
    const Status moved = run_pvmove(
        disk_, {operand_of(group, source, count), operand_of(group, targets.front(), count)}, show);
    if (!moved && moved.error().code == Code::kFailedPrecondition) {
      note(fmt::format("warning: cannot move {}: {}", source.lv, moved.error().message));
      staying_.insert(source.lv);
      RETURN_IF_ERROR(disk_.read());
      return true;
    }
    RETURN_IF_ERROR(moved);
    moved_ += count;
    return true;
  }

 private:
  // A leg stays or moves as a whole.
  [[nodiscard]] bool stays(const std::string& lv) const {
    return std::ranges::any_of(staying_, [&lv](const std::string& each) {
      return each == lv || (leg_of(lv) && leg_of(each) == leg_of(lv));
    });
  }

  Result<bool> no_space(const std::string& lv) {
    RETURN_IF_ERROR(disk_.read());
    const bool is_erasing = std::ranges::any_of(
        disk_.view.group.volumes, [](const auto& each) { return each.second.is_being_erased; });
    // An erasure may have ended since the segments were read.
    const bool waits = !std::exchange(lacked_space_, !is_erasing) || is_erasing;
    return fail(waits ? Code::kAborted : Code::kResourceExhausted,
                "the other disks no longer have space for {}: add one with `lvmctl setup --disk`, "
                "and repeat this command",
                lv);
  }

  Disk& disk_;
  std::string preferred_;
  std::set<std::string>& staying_;
  ProgressDisplay progress_;
  std::uint64_t moved_ = 0;
  bool lacked_space_ = false;
};

}  // namespace

std::vector<std::string> destinations(const std::vector<LvmPv>& pvs, const std::string& source,
                                      const std::string& preferred) {
  std::vector<std::string> ids;
  for (const LvmPv& pv : pvs)
    if (pv.id != source && !pv.is_missing() && pv.is_allocatable && pv.condition.reason.empty())
      ids.insert(device_number(pv.device) == device_number(preferred) ? ids.begin() : ids.end(),
                 pv.id);
  return ids;
}

Status end_earlier_move(Disk& disk) {
  RETURN_IF_ERROR(run_pvmove(disk, {}, [](double /*share*/) {}));
  return disk.read();
}

Status move_extents(Disk& disk, const std::string& preferred, std::set<std::string>& staying) {
  Evacuation evacuation{disk, preferred, staying};
  for (int attempts = 0;;) {
    const auto moved = evacuation.step();
    if (moved && !*moved) return {};
    attempts = moved ? 0 : attempts + 1;
    if (moved) continue;
    if (moved.error().code != Code::kAborted || attempts == kMostMoveAttempts)
      return std::unexpected(moved.error());
    if (attempts > 1) note("trying again: " + moved.error().message);
    std::this_thread::sleep_for(kMoveRetry);
    RETURN_IF_ERROR(disk.read());
  }
}

Status request_erasure(const Disk& disk, const std::vector<Segment>& segments) {
  if (disk.erasure.empty()) return {};
  const std::filesystem::path directory = erasures_directory(kStateDirectory, disk.volume_group);
  std::string text = read_text(directory / kReleasedExtents);
  for (const Segment& each : segments)
    text += fmt::format("{} {} {}\n", each.pv, each.first, each.first + each.count);
  std::error_code ignored;
  std::filesystem::create_directories(directory, ignored);
  return write_durably({.path = directory / kReleasedExtents, .temporary = directory / "lvmctl"},
                       text);
}

Status erase_disk(Disk& disk) {
  RETURN_IF_ERROR(disk.read());
  const LvmPv* const pv = disk.pv();
  if (pv == nullptr || pv->paths.empty() || pv->free_extents != pv->extents)
    return fail(Code::kFailedPrecondition, "the disk is not attached, or not empty");
  // This fails while device-mapper uses the disk, and keeps its name from passing to another one.
  const UniqueFd fd{::open(pv->name().c_str(), O_WRONLY | O_EXCL | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, pv->name());
  ASSIGN_OR_RETURN(const auto rows,
                   lvm_report(disk.view, {"pvs", pv->is_missing() ? pv->name() : pv->device},
                              "pv_uuid,pe_start,pv_pe_alloc_count"));
  const auto start = rows.size() == 1 && rows[0][0] == disk.id && rows[0][2] == "0"
                         ? parse_number<std::uint64_t>(rows[0][1])
                         : std::nullopt;
  if (!start) return fail(Code::kFailedPrecondition, "{} has changed", pv->name());
  const std::uint64_t total = pv->extents * disk.view.group.extent_bytes;
  ProgressDisplay progress;
  for (std::uint64_t done = 0; done < total; done += kBytesPerErasure) {
    progress.update("erasing", done, total);
    std::array<std::uint64_t, 2> range{*start + done, std::min(kBytesPerErasure, total - done)};
    if (::ioctl(fd.get(), disk.erasure == "zero" ? BLKZEROOUT : BLKDISCARD, range.data()) == 0)
      continue;
    if (errno != EOPNOTSUPP || disk.erasure == "zero") return fail_errno(errno, pv->name());
    note(fmt::format("warning: {} does not support discards, so it keeps its data", pv->name()));
    break;
  }
  if (::fsync(fd.get()) != 0) return fail_errno(errno, pv->name());
  return {};
}

}  // namespace lvmd::ctl
