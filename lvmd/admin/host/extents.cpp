#include "lvmd/admin/host/extents.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <thread>

#include "lib/base/disks.hpp"
#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/split.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmd/admin/host/programs.hpp"
#include "lvmd/lvm/state/arrays.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/model/erasure.hpp"

namespace lvmd::admin {
namespace {

// A pvmove starts again after a power cut, or after lvmd has aborted it to extend a pool. This size
// limits the work that is lost then.
constexpr std::uint64_t kBytesPerMove = 4 * model::kGiB;
// Gives lvmd the time to extend the pool for which it has aborted a move.
constexpr std::chrono::seconds kMoveRetry{10};
constexpr int kMostMoveAttempts = 30;
constexpr std::uint64_t kBytesPerErasure = 256 * kMiB;

// `show` gets the share of the range that is copied.
Status run_pvmove(const GroupState& state, const std::vector<std::string>& ranges,
                  const std::function<void(double)>& show) {
  ProcessSpec spec{.arguments = {kPvmoveName, state.name,
                                 state.erasure() == model::Erase::kNone ? "keep" : "erase"},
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

class Evacuation {
 public:
  explicit Evacuation(const action::MoveExtents& move) : move_(move) {}

  // Moves one range. Returns false if nothing is left, and Aborted if it is worth another attempt.
  Result<bool> step(const GroupState& state) {
    const model::VolumeGroup& group = state.group;
    if (!state.exists || state.find_pv(move_.pv) == nullptr)
      return fail(Code::kFailedPrecondition,
                  "the disk has left its volume group: see `lvmctl disk list`");
    for (const model::PhysicalVolume& pv : group.physical_volumes)
      if (pv.missing) return fail(Code::kFailedPrecondition, "{}", condition_of(group, pv).message);
    std::vector<Segment> left = segments_to_move(state.segments, move_.pv);
    std::erase_if(left, [this](const Segment& each) { return stays(each.lv); });
    if (left.empty()) return finish(state);
    if (std::ranges::any_of(group.logical_volumes, model::is_marked_for_release))
      return fail(Code::kAborted,
                  "lvmd has not released the removed volumes yet: see `lvmctl status`");
    const Segment& source = left.front();
    const auto targets =
        Placement{state.segments, destinations(group, move_.pv, move_.preferred)}.take(
            source.lv,
            std::clamp<std::uint64_t>(kBytesPerMove / group.extent_size.value, 1, source.count));
    if (targets.empty()) return no_space(group, source.lv);
    const Segment& target = targets.front();
    std::uint64_t total = moved_;
    for (const Segment& each : left) total += each.count;
    const auto show = [&](double share) {
      const auto part = static_cast<std::uint64_t>(share * static_cast<double>(target.count));
      progress_.update("moving", (moved_ + part) * group.extent_size.value,
                       total * group.extent_size.value);
    };
    show(0);
    const Status moved =
        run_pvmove(state,
                   {range_on(*state.find_pv(source.pv), source.first, target.count),
                    range_on(*state.find_pv(target.pv), target.first, target.count)},
                   show);
    if (!moved && moved.error().code == Code::kFailedPrecondition) {
      cli::note(fmt::format("warning: cannot move {}: {}", source.lv, moved.error().message));
      unreadable_.insert(source.lv);
      return true;
    }
    RETURN_IF_ERROR(moved);
    moved_ += target.count;
    return true;
  }

 private:
  // A leg stays or moves as a whole.
  [[nodiscard]] bool stays(const std::string& lv) const {
    return std::ranges::any_of(unreadable_, [&lv](const std::string& each) {
      return each == lv || (leg_of(lv) && leg_of(each) == leg_of(lv));
    });
  }

  [[nodiscard]] Result<bool> finish(const GroupState& state) const {
    if (unreadable_.empty()) return false;
    const std::string disk = state.find_pv(move_.pv)->name();
    std::set<std::string> names;
    std::set<std::string> remedies;
    for (const std::string& lv : unreadable_) {
      const model::LogicalVolume* const owner = state.owner_of(lv);
      names.insert(owner != nullptr ? owner->name : lv);
      const auto leg = leg_of(lv);
      remedies.insert(
          leg ? fmt::format("Run `lvconvert --replace {} {}`, which copies the other leg", disk,
                            state.path_of(leg->volume))
              : "To keep all that can be read, follow \"Unreadable sectors\" in the "
                "guide \"Replace a disk\" of lvmd's manual");
    }
    return fail(Code::kFailedPrecondition,
                "{} cannot read parts of {}, which stay on it, and everything else has moved. {}. "
                "Then repeat this command",
                disk, fmt::join(names, ", "), fmt::join(remedies, ". "));
  }

  // An erasure frees extents, and may have ended just after the segments were read. So the lack of
  // space is final only if the previous call has also found no erasure under way.
  Result<bool> no_space(const model::VolumeGroup& group, const std::string& lv) {
    const bool is_erasing = model::pending_erasure_size(group).value != 0;
    const bool is_final = lacked_space_;
    lacked_space_ = !is_erasing;
    if (is_erasing)
      return fail(Code::kAborted,
                  "lvmd must run, and first erase removed volumes: `lvmctl status` shows the time")
          .because(reason::kErasureUnderWay);
    return fail(
        is_final ? Code::kResourceExhausted : Code::kAborted,
        "the other disks no longer have space for {}: repeat this command, which plans again", lv);
  }

  const action::MoveExtents& move_;
  std::set<std::string> unreadable_;
  cli::ProgressDisplay progress_;
  std::uint64_t moved_ = 0;
  bool lacked_space_ = false;
};

// Fails while md or device-mapper uses the disk. While the descriptor is open, the kernel does not
// give the name of the disk to another one.
Result<UniqueFd> open_exclusively(const std::string& node) {
  UniqueFd fd{::open(node.c_str(), O_WRONLY | O_EXCL | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, node);
  return fd;
}

Status erase_range(const UniqueFd& fd, const std::string& node, model::Erase method,
                   std::uint64_t start, std::uint64_t length) {
  cli::ProgressDisplay progress;
  for (std::uint64_t done = 0; done < length && method != model::Erase::kNone;
       done += kBytesPerErasure) {
    if (length > kBytesPerErasure) progress.update("erasing", done, length);
    std::array<std::uint64_t, 2> range{start + done, std::min(kBytesPerErasure, length - done)};
    const bool writes_zeroes = method == model::Erase::kZero;
    if (::ioctl(fd.get(), writes_zeroes ? BLKZEROOUT : BLKDISCARD, range.data()) == 0) continue;
    if (errno != EOPNOTSUPP || writes_zeroes) return fail_errno(errno, node);
    cli::note(fmt::format("warning: {} does not support discards, so it keeps its data", node));
    break;
  }
  if (::fsync(fd.get()) != 0) return fail_errno(errno, node);
  return {};
}

Status explain_erasure(const Status& erased, bool may_fail) {
  if (erased) return {};
  if (!may_fail)
    return fail(
        Code::kFailedPrecondition,
        "cannot erase the disk: {}. Pass --force to remove it with its data, and destroy it",
        erased.error().message);
  cli::note("warning: the disk keeps its data: " + erased.error().message);
  return {};
}

Status erase_extents(const GroupState& state, const model::PhysicalVolume& pv) {
  ASSIGN_OR_RETURN(const auto fd, open_exclusively(pv.name()));
  ASSIGN_OR_RETURN(const auto rows, lvm_report(state, {"pvs", pv.missing ? pv.name() : pv.device},
                                               "pv_uuid,pv_pe_alloc_count"));
  if (rows != std::vector<ReportRow>{{pv.id, "0"}})
    return fail(Code::kFailedPrecondition, "{} has changed", pv.name());
  return erase_range(fd, pv.name(), state.erasure(), state.geometry.at(pv.id).start.value,
                     to_bytes(pv.size, state.group.extent_size).value);
}

// The superblock goes last, so that a repeated command still recognizes the disk.
Status erase_former_member(const GroupState& state, const model::Array& array,
                           const std::string& id, const std::string& node) {
  // In bytes. md's superblock has 4 KiB, and starts at 0 (version 1.1) or at 4 KiB (version 1.2).
  constexpr std::uint64_t kSuperblockEnd = 8192;
  ASSIGN_OR_RETURN(auto fd, open_exclusively(node));
  ASSIGN_OR_RETURN(const auto superblock, state::read_superblock(node, array.metadata));
  if (superblock.array_id != array.id || superblock.member_id != id)
    return fail(Code::kFailedPrecondition, "{} has changed", node);
  const std::filesystem::path marker = erasure_marker(id);
  RETURN_IF_ERROR(write_durably({.path = marker, .temporary = marker.string() + ".new"}, ""));
  const auto size = static_cast<std::uint64_t>(::lseek(fd.get(), 0, SEEK_END));
  RETURN_IF_ERROR(erase_range(fd, node, state.erasure(), kSuperblockEnd, size - kSuperblockEnd));
  RETURN_IF_ERROR(erase_range(fd, node, model::Erase::kZero, 0, kSuperblockEnd));
  fd.reset();
  // Version 1.0 has its superblock at the end.
  if (array.metadata == "1.0")
    RETURN_IF_ERROR(run(action::Run{{"mdadm", "--zero-superblock", node}}));
  ::unlink(marker.c_str());
  return {};
}

}  // namespace

Status end_move(const GroupState& state) {
  return run_pvmove(state, {}, [](double /*share*/) {});
}

Status move_extents(const Query& query, const action::MoveExtents& move) {
  Evacuation evacuation{move};
  const Query layout{
      .volume_group = query.volume_group, .classes = query.classes, .with_layout = true};
  std::string noted;
  for (int attempts = 0;;) {
    // lvmd creates, expands and removes volumes between the moves.
    ASSIGN_OR_RETURN(const auto state, read_state(layout));
    const auto moved = evacuation.step(state);
    if (moved && !*moved) return {};
    attempts = moved ? 0 : attempts + 1;
    if (moved) continue;
    // An erasure can take hours, so the wait for it does not use up the attempts.
    if (moved.error().reason == reason::kErasureUnderWay) attempts = std::min(attempts, 2);
    if (moved.error().code != Code::kAborted || attempts == kMostMoveAttempts)
      return std::unexpected(moved.error());
    if (attempts > 1 && noted != moved.error().message) {
      noted = moved.error().message;
      cli::note("trying again: " + noted);
    }
    std::this_thread::sleep_for(kMoveRetry);
  }
}

Status request_erasure(const GroupState& state, const action::RequestErasure& request) {
  if (state.erasure() == model::Erase::kNone) return {};
  const std::filesystem::path directory = erasures_directory(kStateDirectory, state.name);
  std::string text = read_text(directory / kReleasedExtents);
  for (const Segment& each : state.segments) {
    const bool is_on_pv = each.pv == request.pv;
    const bool is_used_elsewhere = !is_on_pv && !each.lv.empty();
    if (request.of_others ? is_used_elsewhere : is_on_pv)
      text += fmt::format("{} {} {}\n", each.pv, each.first, each.first + each.count);
  }
  std::error_code ignored;
  std::filesystem::create_directories(directory, ignored);
  return write_durably({.path = directory / kReleasedExtents, .temporary = directory / "lvmctl"},
                       text);
}

Status erase_pv(const GroupState& state, const action::ErasePv& erasure) {
  const model::PhysicalVolume& pv = *state.find_pv(erasure.pv);
  if (pv.free != pv.size || (pv.allocatable && !pv.missing))
    return fail(Code::kFailedPrecondition, "{} is in use again: repeat this command", pv.name());
  return explain_erasure(erase_extents(state, pv), erasure.may_fail);
}

Status erase_member(const GroupState& state, const action::EraseMember& erasure) {
  const auto former = state.former_members.find(erasure.member);
  if (former == state.former_members.end())
    return fail(Code::kFailedPrecondition, "the disk is in use again: see `lvmctl disk list`");
  return explain_erasure(erase_former_member(state, *state.find_array(erasure.array),
                                             erasure.member, former->second.node),
                         erasure.may_fail);
}

Status clear_disk(const action::ClearDisk& disk) {
  ASSIGN_OR_RETURN(const auto fd, open_exclusively(disk.node));
  return erase_range(fd, disk.node, model::Erase::kZero, 0, 2 * kDataOffset.value);
}

}  // namespace lvmd::admin
