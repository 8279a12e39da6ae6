// The plan of a command, as values.
//
// Any time can pass before a person confirms a plan, and each step changes the host. So lvmd-admin
// reads the host and plans again before each step. It runs only the first step of that new plan,
// and only if the person has confirmed it. The actions of later steps may therefore be approximate.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::admin {
namespace action {

// Runs a program to its end, even if lvmd-admin is killed.
struct Run {
  std::vector<std::string> command;
  // A failure is only a warning.
  bool may_fail = false;
};
// Runs a command of LVM that sees only the disks of the group and of the request.
struct Lvm {
  std::vector<std::string> command;
  // Further settings for --config.
  std::string settings{};
  bool may_fail = false;
};
// Fails if the file exists.
struct CreateFile {
  std::string path;
  std::string text;
};
struct CreateLoopFile {
  model::Bytes size;
};
// Zeroes the beginning of an unused disk, where an array has its superblock and its PV's label.
struct ClearDisk {
  std::string node;
};
// `size` is the value of --pool-size, which refers to the free space at that time.
struct CreatePool {
  std::string name;
  std::string size;
};

// Waits for the move that an interrupted command has left, or aborts it.
struct EndMove {};
// The PV must not be allocatable. `preferred` is the node of the first destination.
struct MoveExtents {
  std::string pv;
  std::string preferred;
};
// Asks lvmd to erase extents if a class demands erasure: all extents of `pv`, or with `of_others`,
// the used extents of all other PVs. lvmd waits until no disk of the group is missing, and erases
// only the extents that are free then.
struct RequestErasure {
  std::string pv;
  bool of_others = false;
};
// The PV must be empty.
struct ErasePv {
  std::string pv;
  bool may_fail = false;
};
// Removes the devices and lvmd's record of a group whose disks are all missing.
struct ForgetGroup {};

// Fails unless the array is complete afterwards.
struct WaitForArray {
  std::string id;
};
// Erases a former member as the classes demand, and then its superblock.
struct EraseMember {
  std::string array;
  std::string member;
  bool may_fail = false;
};
struct RecordCurrentMember {
  std::string array;
  std::string member;
};
struct ScrubArray {
  std::string id;
  bool repairs = false;
};
// Compares the legs of LVM's RAID volumes, and records the differences in tags of the group.
struct ScrubLegs {
  std::vector<std::string> volumes;
  bool repairs = false;
};
struct RecordScrub {};

// Examines an inactive pool, repairs it as plan_metadata_repair() decides, and activates it.
struct RepairPool {
  std::string name;
  bool allows_old_commit = false;
};
struct RepairFileSystem {
  std::string volume;
  bool may_discard_log = false;
};

}  // namespace action

using Action = std::variant<action::Run, action::Lvm, action::CreateFile, action::CreateLoopFile,
                            action::ClearDisk, action::CreatePool, action::EndMove,
                            action::MoveExtents, action::RequestErasure, action::ErasePv,
                            action::ForgetGroup, action::WaitForArray, action::EraseMember,
                            action::RecordCurrentMember, action::ScrubArray, action::ScrubLegs,
                            action::RecordScrub, action::RepairPool, action::RepairFileSystem>;

struct Step {
  // A verb, and the identities of what the step changes. It is the same in each plan that has the
  // step, so it is what a person confirms.
  std::string id;
  std::string description;
  std::vector<Action> actions;
  // If set, the command fails with this message when a later plan no longer has the step.
  std::string if_dropped{};
};

using Steps = std::vector<Step>;

// Returns the step of `current` that is due when the step `wanted` of the confirmed plan has its
// turn, or null if that step is no longer needed. `done` has the ids of the steps that have run.
// Returns FailedPrecondition if the new plan begins with a step that was not confirmed, or lacks
// one that has `if_dropped`.
[[nodiscard]] Result<const Step*> step_to_run(const Steps& confirmed, std::size_t wanted,
                                              const Steps& current,
                                              const std::set<std::string>& done);

}  // namespace lvmd::admin
