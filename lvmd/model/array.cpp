#include "lvmd/model/array.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "lib/base/disks.hpp"

namespace lvmd::model {
namespace {

using MemberState = ArrayMember::State;

std::uint64_t sum_of(std::span<const SectorRange> ranges) {
  std::uint64_t sectors = 0;
  for (const SectorRange& range : ranges) sectors += range.count;
  return sectors;
}

std::vector<SectorRange> common_sectors(std::span<const SectorRange> ones,
                                        std::span<const SectorRange> others) {
  std::vector<SectorRange> common;
  for (const SectorRange& one : ones)
    for (const SectorRange& other : others) {
      const std::uint64_t first = std::max(one.first, other.first);
      const std::uint64_t end = std::min(one.first + one.count, other.first + other.count);
      if (first < end) common.push_back({.first = first, .count = end - first});
    }
  return common;
}

// The superblock of a failed member is not read, so its path must identify it.
const ArrayMember* find_recorded(const ArrayMember& member, std::span<const ArrayMember> recorded) {
  const auto found = std::ranges::find_if(recorded, [&member](const ArrayMember& each) {
    if (!member.id.empty()) return each.id == member.id;
    return each.is_in_array() && !each.paths.empty() && each.paths.front() == member.paths.front();
  });
  return found == recorded.end() ? nullptr : &*found;
}

void complete_member(ArrayMember& member, const ArrayMember* known, std::uint64_t shared_sectors) {
  const bool was_in_sync = known != nullptr && known->state == MemberState::kInSync;
  member.inherited_sectors =
      was_in_sync ? std::min(known->inherited_sectors, sum_of(member.bad_blocks)) : shared_sectors;
  if (known == nullptr) return;
  member.id = known->id;
  // udev has no serial number or links for a disk that is being detached, so use the recorded ones.
  if (member.paths.size() > 1 || !member.serial.empty() || known->paths.empty()) return;
  if (known->paths.front() != member.paths.front()) return;
  member.serial = known->serial;
  member.paths = known->paths;
}

std::string labels_of(const Array& array, MemberState state) {
  std::vector<std::string> labels;
  for (const ArrayMember& member : array.members)
    if (member.state == state) labels.push_back(member.label());
  return fmt::format("{}", fmt::join(labels, " and "));
}

class ArrayExamination {
 public:
  void examine(const Array& array) {
    examine_copies(array);
    examine_bad_blocks(array);
    std::set<std::string> drives;
    for (const ArrayMember& member : array.members)
      for (const std::string& drive : member.drives) {
        if (member.state != MemberState::kInSync) continue;
        const bool is_shared = !drives.insert(drive).second;
        if (is_shared)
          add(ArrayHealth::kSharedDrive,
              "two members of array {} are on the same disk {}, so its failure would lose the "
              "data: run `lvmctl disk replace {} NEW_DISK`",
              array.device, drive, member.name());
      }
    if (array.action == Array::Action::kResync)
      add(ArrayHealth::kNotice, "md is synchronizing array {}, which is slower meanwhile",
          array.device);
    if (array.action == Array::Action::kCheck)
      add(ArrayHealth::kNotice, "md is checking array {}, which is slower meanwhile", array.device);
    if (array.action == Array::Action::kIdle && array.mismatched_sectors != 0)
      add(ArrayHealth::kNotice,
          "the last check of array {} has found up to {} sectors whose copies differ, which is "
          "normal after discards: `lvmctl scrub --repair` makes them equal",
          array.device, array.mismatched_sectors);
  }

  // The worst problem comes first, and hides the notices.
  ArrayFinding result() && {
    std::ranges::stable_sort(findings_, std::greater{}, &ArrayFinding::health);
    ArrayFinding all;
    for (const ArrayFinding& each : findings_) {
      if (each.health == ArrayHealth::kNotice && all.health > ArrayHealth::kNotice) break;
      all.health = std::max(all.health, each.health);
      all.message += (all.message.empty() ? "" : "; ") + each.message;
    }
    return all;
  }

 private:
  template <typename... Args>
  void add(ArrayHealth health, fmt::format_string<Args...> format, Args&&... args) {
    findings_.push_back({health, fmt::format(format, std::forward<Args>(args)...)});
  }

  void examine_copies(const Array& array) {
    const bool is_complete = std::cmp_greater_equal(
        std::ranges::count_if(array.members, &ArrayMember::has_copy), array.slots);
    const std::string rebuilding = labels_of(array, MemberState::kRebuilding);
    if (!rebuilding.empty())
      add(is_complete ? ArrayHealth::kNotice : ArrayHealth::kRebuilding,
          "md is copying array {} to disk {}{}: `lvmctl disk list` shows the progress",
          array.device, rebuilding,
          is_complete ? "" : ", and another failure may destroy the data until then");
    const std::size_t before = findings_.size();
    for (const ArrayMember& member : array.members) {
      const bool is_missing = member.state == MemberState::kMissing && array.lacks_disk();
      const bool has_failed =
          member.state == MemberState::kFailed || (member.is_in_array() && !member.responds);
      if (has_failed && is_complete)
        add(ArrayHealth::kNotice, "array {} no longer uses disk {}: run `lvmctl disk remove {}`",
            array.device, member.label(), member.name());
      else if (is_missing || (has_failed && rebuilding.empty()))
        add(ArrayHealth::kDegraded,
            "array {0} is degraded, so another failure may destroy the data: disk {1} {2}. Run "
            "`lvmctl disk replace {3} NEW_DISK`, or `lvmctl disk reattach {3}` if it works again",
            array.device, member.label(),
            is_missing || member.is_detached() ? "is missing" : "has failed", member.name());
    }
    if (!is_complete && rebuilding.empty() && findings_.size() == before)
      add(ArrayHealth::kDegraded,
          "array {} is degraded, so the failure of disk {} may destroy the data: run `lvmctl setup "
          "--mirror --disk NEW_DISK`, or repeat such a command if it was interrupted",
          array.device, labels_of(array, MemberState::kInSync));
  }

  void examine_bad_blocks(const Array& array) {
    if (const auto lost = lost_sectors(array); !lost.empty())
      add(ArrayHealth::kBadBlocks,
          "array {} has lost {} sectors, the first at sector {}, so reading them fails until they "
          "are overwritten: read all volumes, and restore the backup of one that has errors",
          array.device, sum_of(lost), lost.front().first);
    for (const ArrayMember& member : array.members)
      if (member.own_bad_sectors() != 0)
        add(ArrayHealth::kBadBlocks,
            "disk {} of array {} has {} bad sectors: run `lvmctl disk replace {} NEW_DISK`",
            member.label(), array.device, member.own_bad_sectors(), member.name());
  }

  std::vector<ArrayFinding> findings_;
};

}  // namespace

std::string_view to_string(ArrayMember::State state) {
  // In the order of the enum.
  constexpr auto kNames = std::to_array<std::string_view>(
      {"in-sync", "rebuilding", "spare", "failed", "missing", "removed"});
  return kNames.at(std::to_underlying(state));
}

std::string ArrayMember::name() const {
  return is_in_array() && !paths.empty() ? paths.front() : std::string{short_id(id)};
}

std::string ArrayMember::label() const {
  return serial.empty() ? name() : fmt::format("{} (serial number {})", name(), serial);
}

std::uint64_t ArrayMember::own_bad_sectors() const {
  const std::uint64_t all = state == State::kInSync ? sum_of(bad_blocks) : 0;
  return all - std::min(all, inherited_sectors);
}

std::size_t Array::count(ArrayMember::State state) const {
  return static_cast<std::size_t>(std::ranges::count(members, state, &ArrayMember::state));
}

bool Array::lacks_disk() const {
  using enum ArrayMember::State;
  return count(kInSync) + count(kRebuilding) + count(kSpare) < slots;
}

const ArrayMember* Array::find(const std::string& member_id) const {
  const auto found = std::ranges::find(members, member_id, &ArrayMember::id);
  return member_id.empty() || found == members.end() ? nullptr : &*found;
}

void apply_record(Array& array, std::span<const ArrayMember> recorded) {
  const std::size_t in_sync = array.count(MemberState::kInSync);
  const std::uint64_t shared_sectors = in_sync > 1 ? sum_of(lost_sectors(array)) : 0;
  // What the record says about the members that are in sync now.
  std::set<MemberState> former_states;
  for (ArrayMember& member : array.members) {
    const ArrayMember* const known = find_recorded(member, recorded);
    if (member.state == MemberState::kInSync)
      former_states.insert(known != nullptr ? known->state : MemberState::kRemoved);
    complete_member(member, known, shared_sectors);
  }
  // At the end of a replacement, md drops the source of the copy at once, so an array that has only
  // newly rebuilt members is current. If it also has a stale member, the rebuilt member proves
  // nothing, because it may be a copy of the stale one.
  const bool has_only_new_copies = former_states == std::set{MemberState::kRebuilding};
  const bool has_current_member =
      former_states.contains(MemberState::kInSync) || has_only_new_copies;
  const bool had_member_in_sync =
      std::ranges::contains(recorded, MemberState::kInSync, &ArrayMember::state);
  array.is_outdated = had_member_in_sync && !has_current_member;
  for (ArrayMember member : recorded) {
    if (array.find(member.id) != nullptr) continue;
    const bool is_needed = array.is_outdated
                               ? member.state == MemberState::kInSync
                               : in_sync < array.slots && member.state != MemberState::kRemoved;
    member.state = is_needed ? MemberState::kMissing : MemberState::kRemoved;
    array.members.push_back(std::move(member));
  }
}

std::vector<SectorRange> lost_sectors(const Array& array) {
  std::optional<std::vector<SectorRange>> lost;
  for (const ArrayMember& member : array.members)
    if (array.is_mirror && member.state == MemberState::kInSync)
      lost = lost ? common_sectors(*lost, member.bad_blocks) : member.bad_blocks;
  return lost.value_or(std::vector<SectorRange>{});
}

ArrayFinding examine(std::span<const Array> arrays) {
  ArrayExamination examination;
  for (const Array& array : arrays) examination.examine(array);
  return std::move(examination).result();
}

std::string describe_outdated(const Array& array) {
  return fmt::format(
      "array {} has started with disk {}, which lacks the last writes. They are on disk {}. Attach "
      "that disk if you can, and run `lvmctl disk choose DISK` with the disk whose data you keep",
      array.device, labels_of(array, MemberState::kInSync),
      labels_of(array, MemberState::kMissing));
}

}  // namespace lvmd::model
