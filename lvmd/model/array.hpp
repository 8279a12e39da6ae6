// An md array below a PV, and what its state means for the data [P-COND-7, P-COND-8]. All functions
// are pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/model/units.hpp"

namespace lvmd::model {

// Sectors of a member, counted from the beginning of its data.
struct SectorRange {
  std::uint64_t first = 0;
  std::uint64_t count = 0;

  friend bool operator==(const SectorRange&, const SectorRange&) = default;
};

struct ArrayMember {
  enum class State : std::uint8_t {
    kInSync,
    kRebuilding,
    kSpare,
    kFailed,
    // Only lvmd's record knows these. A member that has left is missing until the array is complete
    // again, and counts as removed from then on.
    kMissing,
    kRemoved,
  };

  // The device UUID of its superblock, without dashes. Empty if it has never been read.
  std::string id{};
  State state = State::kInSync;
  std::string serial{};
  // With the kernel's name first. For a member that has left, the last known paths.
  std::vector<std::string> paths{};
  // False if its superblock cannot be read. md notices a dead disk only when it uses it.
  bool responds = true;
  // The kernel's names of the physical disks below it.
  std::set<std::string> drives{};
  Bytes size{};
  Bytes data_offset{};
  // md's list, sorted.
  std::vector<SectorRange> bad_blocks{};
  // How many of these sectors a rebuild has taken over from the list of another member.
  std::uint64_t inherited_sectors = 0;

  [[nodiscard]] bool is_in_array() const { return state < State::kMissing; }
  // md still lists it, but its disk has left the host.
  [[nodiscard]] bool is_detached() const { return is_in_array() && size.value == 0; }
  [[nodiscard]] bool has_copy() const { return state == State::kInSync && responds; }
  // The argument for `lvmctl disk`. The path of a member that has left may belong to another disk.
  [[nodiscard]] std::string name() const;
  // The name with the serial number, for messages.
  [[nodiscard]] std::string label() const;
  // The bad sectors that are the fault of this disk.
  [[nodiscard]] std::uint64_t own_bad_sectors() const;

  friend bool operator==(const ArrayMember&, const ArrayMember&) = default;
};

// "in-sync", "rebuilding", and so on. The record of an array has these names.
[[nodiscard]] std::string_view to_string(ArrayMember::State state);

// An array with redundancy, which excludes RAID 0.
struct Array {
  enum class Action : std::uint8_t { kIdle, kResync, kRecover, kCheck };

  // The UUID without dashes.
  std::string id{};
  std::string device{};
  // The version of its superblocks, such as "1.2".
  std::string metadata{};
  bool is_mirror = true;
  // The number of members of the complete array.
  std::size_t slots = 2;
  // What the array uses of each member.
  Bytes member_size{};
  Action action = Action::kIdle;
  // The result of the last check.
  std::uint64_t mismatched_sectors = 0;
  std::vector<ArrayMember> members{};
  // The array has started with a stale disk: none of its working members was in sync when lvmd last
  // saw it, or is a new copy of such a member.
  bool is_outdated = false;

  [[nodiscard]] std::size_t count(ArrayMember::State state) const;
  // True if a slot has no member, and no spare can take it.
  [[nodiscard]] bool lacks_disk() const;
  // Returns null if there is no such member.
  [[nodiscard]] const ArrayMember* find(const std::string& member_id) const;

  friend bool operator==(const Array&, const Array&) = default;
};

// Completes the kernel's view with the members of an earlier result. Unless the array turns out to
// be outdated, its members are then the new record.
void apply_record(Array& array, std::span<const ArrayMember> recorded);

// Returns the sectors of a mirror that no member can read.
[[nodiscard]] std::vector<SectorRange> lost_sectors(const Array& array);

// A greater value is worse. A notice leaves the disks healthy.
enum class ArrayHealth : std::uint8_t {
  kOk,
  kNotice,
  kSharedDrive,
  kBadBlocks,
  kRebuilding,
  kDegraded,
};

struct ArrayFinding {
  ArrayHealth health = ArrayHealth::kOk;
  // Each problem with its remedy.
  std::string message{};

  friend bool operator==(const ArrayFinding&, const ArrayFinding&) = default;
};

[[nodiscard]] ArrayFinding examine(std::span<const Array> arrays);

// Says why the volume group on an outdated array is unavailable, and what a person can do.
[[nodiscard]] std::string describe_outdated(const Array& array);

}  // namespace lvmd::model
