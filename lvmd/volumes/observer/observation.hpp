// The scheduling logic of lvmd-observer, the process that monitors one volume group (VG). It
// decides when to read the VG, when to query LVM, and whether the VG's state has changed.
//
// `now` is the current time, and due times are absolute. The classes are not thread-safe.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/state/vg_reader.hpp"
#include "lvmd/model/vg_devices.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::observer {

using Clock = std::chrono::steady_clock;

// Decides when to ask LVM which thin pools dmeventd monitors [P-HEALTH-9].
class MonitoringSchedule {
 public:
  // Returns when the next query is due, or nullopt if nothing has changed.
  [[nodiscard]] std::optional<Clock::time_point> due() const { return due_; }
  [[nodiscard]] const std::vector<std::string>& pools() const { return pools_; }
  // Returns the result of the last successful query, or nullopt before the first one.
  [[nodiscard]] const std::optional<std::vector<std::string>>& unmonitored() const {
    return unmonitored_;
  }

  // Sets the sorted list of active pools. If the list has changed, a query is due after 1 s.
  void set_pools(std::vector<std::string> pools, Clock::time_point now);
  // Clears the list of pools and cancels the scheduled query.
  void forget_pools();
  // Schedules a query if the VG has an active pool. The minimum time between queries is normally 10
  // seconds, 5 minutes if dmeventd monitored all pools, or the retry delay after an error.
  void group_changed(Clock::time_point now);
  // Sets the result of a query: the sorted pools that dmeventd does not monitor. Returns true if
  // the result has changed. Errors are retried with exponential backoff from 10 s to 5 min.
  bool set_result(const Result<std::vector<std::string>>& pools, Clock::time_point now);

 private:
  void schedule(Clock::time_point at);

  std::vector<std::string> pools_;
  std::optional<std::vector<std::string>> unmonitored_;
  std::optional<Clock::time_point> due_;
  Clock::time_point last_{};
  // The current retry delay. Empty after a successful query.
  std::optional<Clock::duration> retry_;
};

// Queries the current state of one thin pool. Returns nullopt if the pool is inactive.
using PoolQuery = std::function<Result<std::optional<model::ThinPoolState>>(
    std::string_view vg_id, std::string_view lv_id)>;

// Returns true if a thin pool's usage or condition differs from `group`, or a query fails. Such
// changes cause no uevent [P-WATCH-20, P-POOL-4]. Queries each pool at most once.
[[nodiscard]] bool usage_differs(const model::VolumeGroup& group, const PoolQuery& query);

// Queries the current redundancy of one RAID volume or mirror. Returns nullopt if it is inactive.
using RedundancyQuery = std::function<Result<std::optional<model::Redundancy>>(
    std::string_view vg_id, std::string_view lv_id)>;

// Like usage_differs(), for the redundancy of active RAID volumes and mirrors [P-HEALTH-9].
[[nodiscard]] bool redundancy_differs(const model::VolumeGroup& group,
                                      const RedundancyQuery& query);

// Holds the last known state of the VG, and schedules its reads and the queries of LVM.
class Observation {
 public:
  Observation(std::string volume_group, std::string lvm_path);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::vector<std::string>& devices() const { return access_.devices; }

  // Sets the result of discovery, the LVM query for the VG's devices, and schedules a read of the
  // VG. After DeadlineExceeded, also schedules another discovery.
  void set_access(Result<model::VgAccess> access, Clock::time_point now);

  // Schedules a read for the end of the current burst of events, at most 200 ms after its start.
  void mark_changed(Clock::time_point now);
  // Like mark_changed(), after a write to a PV, which may have damaged the metadata [P-STATE-9].
  void mark_written(Clock::time_point now) {
    reader_.request_copy_verification();
    mark_changed(now);
  }
  // Call it when lvmd-worker begins a change. Delays the next read by 500 ms, up to 700 ms after
  // the first event, to leave the CPU to the worker and udev. The worker reports the new state
  // itself.
  void postpone(Clock::time_point now);
  // Returns when the next read() is due.
  [[nodiscard]] std::optional<Clock::time_point> due() const;

  // Reads the VG. Returns its state, which may be an error, if that has changed since the last
  // call. If `lvm fullreport` is needed but fails, keeps the last state and schedules a retry
  // [P-STATE-6]. Calls `before_report` before it runs `lvm fullreport`.
  [[nodiscard]] std::optional<model::VgState> read(Clock::time_point now,
                                                   const std::function<void()>& before_report = {});

  // Call it when a device appears or disappears. Schedules discovery if the VG is absent, lacks a
  // device, or could not be read.
  void mark_devices_changed(Clock::time_point now);
  // Schedules discovery, which runs at most every 500 ms.
  void request_discovery(Clock::time_point now);
  // Returns true if the last discovery failed, for example because the VG does not exist.
  [[nodiscard]] bool is_absent() const { return unavailable_.has_value(); }
  // Returns true if the VG is absent but was found earlier, or LVM rejects it for duplicate PVs.
  [[nodiscard]] bool exists_but_unreadable() const {
    return is_absent() && (has_duplicates_ || !last_good_access_.devices.empty());
  }
  // Returns the devices that the VG had before it became absent, if any.
  [[nodiscard]] const std::vector<std::string>& former_devices() const {
    return last_good_access_.devices;
  }
  // Returns when discovery is due. Call discovery_begun() before it and set_access() after it.
  [[nodiscard]] std::optional<Clock::time_point> discovery_due() const { return discovery_due_; }
  void discovery_begun(Clock::time_point now);

  // Returns true if the device is a PV of the VG, or a volume in the last state.
  [[nodiscard]] bool has_device(dev_t device) const;

  // Returns true if the VG has a thin pool, RAID volume or mirror. Their status must be polled.
  [[nodiscard]] bool needs_polling() const;
  // Polls that status. If it has changed, schedules a read of the whole VG, so that a state never
  // mixes old and new data (P-RUN-7).
  void check_status(const PoolQuery& pools, const RedundancyQuery& redundancy,
                    Clock::time_point now);

  // Returns when to ask LVM which thin pools dmeventd monitors. See MonitoringSchedule.
  [[nodiscard]] std::optional<Clock::time_point> monitoring_due() const {
    return monitoring_.due();
  }
  // Returns the sorted names of the active thin pools in the last state.
  [[nodiscard]] const std::vector<std::string>& pools() const { return monitoring_.pools(); }
  // Like MonitoringSchedule::set_result(). Logs an error, and schedules a read after a change.
  void set_unmonitored(const Result<std::vector<std::string>>& pools, Clock::time_point now);

  // Returns the last state, or null if the VG could not be read. Valid until the next read().
  [[nodiscard]] const model::VolumeGroup* group() const {
    return last_ && *last_ ? &**last_ : nullptr;
  }
  // Returns the VG's UUID, or an empty string if it is unknown.
  [[nodiscard]] std::string id() const;

 private:
  [[nodiscard]] std::optional<model::VgState> state_if_changed(model::VgState state);
  // True if a PV seems to be missing only because it was added after the last discovery.
  [[nodiscard]] bool awaits_new_disk(const model::VolumeGroup& group);
  // Reports an outdated copy of the metadata only if a second reading finds it too.
  void omit_unconfirmed_damage(model::VolumeGroup& group, Clock::time_point now);
  // Schedules a read of the VG, but no dmeventd query.
  void schedule_read(Clock::time_point now);

  std::string name_;
  state::VgReader reader_;
  model::VgAccess access_;
  // The result of the last successful discovery.
  model::VgAccess last_good_access_;
  // True if the last discovery found two devices with the same PV UUID.
  bool has_duplicates_ = false;
  // If true, the next read() reads the former devices to find out whether the VG was renamed.
  bool may_be_renamed_ = false;
  std::set<dev_t> pv_numbers_;
  std::optional<Error> unavailable_;
  std::optional<Result<model::VolumeGroup>> last_;
  // True if the last read failed and `last_` is kept from an earlier one.
  bool stale_ = false;
  // True from a discovery until the next read.
  bool is_access_fresh_ = false;
  std::optional<Clock::time_point> outdated_since_;
  std::optional<Clock::time_point> due_;
  Clock::time_point first_event_{};
  Clock::time_point postponed_until_ = Clock::time_point::min();
  // A new observer runs discovery immediately.
  std::optional<Clock::time_point> discovery_due_ = Clock::time_point{};
  Clock::time_point last_discovery_{};
  MonitoringSchedule monitoring_;
};

}  // namespace lvmd::volumes::observer
