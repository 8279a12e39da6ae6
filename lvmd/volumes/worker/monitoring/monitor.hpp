// The worker's periodic duties: it releases kept volumes [P-KEEP-4], extends thin pools
// [P-GROW-1] and enforces IO limits [P-IO-2].
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "lvmd/volumes/worker/erasure/erasures.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"
#include "lvmd/volumes/worker/monitoring/retention.hpp"
#include "lvmd/volumes/worker/monitoring/throttle.hpp"
#include "lvmd/volumes/worker/plan/plan.hpp"
#include "lvmd/volumes/worker/recovery/recovery.hpp"

namespace lvmd::volumes::worker {

// Failures become health warnings. Not thread-safe. The references must outlive the object.
class Monitor {
 public:
  // Executes a plan, and updates the VgState argument to the state after it.
  using Execute = std::function<Status(const Plan&, model::VgState&)>;

  Monitor(const model::ClassCatalog& catalog, GroupReader& group, LvmExecutor& executor,
          Recovery& recovery, Erasures& erasures, Retention& retention, Execute execute)
      : catalog_(catalog),
        group_(group),
        executor_(executor),
        recovery_(recovery),
        erasures_(erasures),
        retention_(retention),
        execute_(std::move(execute)),
        throttle_(catalog) {}

  // Takes over a new state of the group, and enforces its IO limits. Makes step() due if a pool can
  // grow now, so that no request takes the space first.
  void update(const model::VgState& state);

  // Returns the time until step() is due, or nullopt if the group needs none of this.
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;

  // Returns true if it has changed the group. Runs LVM only for such a change.
  [[nodiscard]] bool step();

  // Lifts the IO limits of a volume, until the first update() or step() after the result is
  // destroyed [P-IO-3]. Logs a failure.
  cgroup::LiftedLimits lift_limits(const model::LogicalVolume& lv);

  // Returns true if the kernel reports that the pool is out of data space. Reads no disk.
  [[nodiscard]] bool is_full(const std::string& pool) const;

  // Returns true if lvmd expects to extend the pool soon [P-GROW-4]. Makes step() due if that is
  // possible now.
  [[nodiscard]] bool will_extend(const model::VolumeGroup& group, const std::string& pool);

 private:
  using Clock = std::chrono::steady_clock;
  struct Pool {
    std::string id{};
    double data_percent = 0;
    // Before this time, lvmd does not repeat an extension that has failed or is impossible.
    Clock::time_point retry_at{};
    bool has_failed = false;
    // Since when the pool has been out of data space without an extension.
    std::optional<Clock::time_point> full_since{};
    // Since when an extension has waited for the space of the pool's removed volumes.
    std::optional<Clock::time_point> waits_since{};
  };

  void enforce_limits();
  void interrupt_move(const std::string& pool);
  // Returns nullopt if the pool is inactive, or somebody has replaced it.
  [[nodiscard]] std::optional<model::PoolUsage> read_usage(const std::string& name, Pool& pool);
  [[nodiscard]] bool release_volume();
  [[nodiscard]] bool awaits_releases(const model::VolumeGroup& group,
                                     const model::ThinPoolTarget& target, Pool& pool);
  [[nodiscard]] bool extend_pools();
  [[nodiscard]] bool has_reached_threshold(const model::ThinPoolTarget& target, Pool& pool);
  [[nodiscard]] bool extend(const model::ThinPoolTarget& target, Pool& pool);

  const model::ClassCatalog& catalog_;
  GroupReader& group_;
  LvmExecutor& executor_;
  Recovery& recovery_;
  Erasures& erasures_;
  Retention& retention_;
  Execute execute_;
  Throttle throttle_;
  std::string group_id_;
  // By name.
  std::map<std::string, Pool> pools_;
  Clock::time_point due_;
};

}  // namespace lvmd::volumes::worker
