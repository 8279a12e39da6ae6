// Reconnects volumes to a disk that has left the host and returned [P-COND-2], and finds out
// whether inactive thin pools can be activated [P-COND-3].
//
// A disk may lose its write cache when it leaves. A volume that is in use therefore keeps failing:
// its user would otherwise continue on data that it never wrote.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "lvmd/model/device_class.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"
#include "lvmd/volumes/worker/recovery/recovery.hpp"

namespace lvmd::volumes::worker {

// Activates an inactive pool, and records whether LVM has refused that.
[[nodiscard]] Status activate_pool(LvmExecutor& executor, const model::VolumeGroup& group,
                                   const model::LogicalVolume& pool);

// The kernel's tables are its only state, so the next worker continues the work of a killed one.
// Not thread-safe. The references must outlive the object.
class Refresher {
 public:
  Refresher(GroupReader& group, LvmExecutor& executor, Recovery& recovery)
      : group_(group), executor_(executor), recovery_(recovery) {}

  // Returns the time until step() is due, or nullopt if there is nothing to do before wake().
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;

  // Call it when the disks of the group have changed.
  void wake() { due_ = Clock::time_point{}; }

  // Works on at most one pool or volume. Returns true if it has done so.
  [[nodiscard]] bool step();

 private:
  using Clock = std::chrono::steady_clock;

  struct Backoff {
    Clock::time_point until{};
    std::chrono::seconds delay{1};
  };

  void schedule(Clock::time_point at);
  // Returns false, and schedules a step, if the last attempt for the LV was too recent.
  [[nodiscard]] bool may_try(const model::LogicalVolume& lv);
  // Both return nullopt if there is nothing to do now.
  [[nodiscard]] std::optional<Status> tend_pool(const model::VolumeGroup& group,
                                                const model::LogicalVolume& pool);
  [[nodiscard]] std::optional<Status> refresh(const model::VolumeGroup& group,
                                              const model::LogicalVolume& lv);

  GroupReader& group_;
  LvmExecutor& executor_;
  Recovery& recovery_;
  std::optional<Clock::time_point> due_ = Clock::time_point{};
  // The keys are the ids of LVs.
  std::map<std::string, Backoff> backoffs_;
  std::set<std::string> examined_pools_;
  // At the last reading, a table referred to a disk that has left.
  bool awaits_disk_ = false;
};

}  // namespace lvmd::volumes::worker
