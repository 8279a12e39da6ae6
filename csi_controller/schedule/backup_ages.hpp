// Follows the newest backup of each scheduled claim, for the metrics of csi-controller [C-SCHED-3].
// The jobs cannot report this, because the worst failure is that none of them runs.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <thread>

#include "csi_controller/schedule/schedule.hpp"

namespace lvmd::controller {

// Thread-safe.
class BackupAges {
 public:
  // By the name of the schedule and "NAMESPACE/CLAIM": the time of the newest complete snapshot, in
  // seconds since 1970.
  using Newest = std::map<std::string, std::map<std::string, std::optional<std::int64_t>>>;

  // Reads the objects at once, and then every minute. Without schedules, sends no request.
  BackupAges(const kube::KubeOptions& access, kube::StopSignal stop,
             std::vector<Schedule> schedules);
  BackupAges(const BackupAges&) = delete;
  BackupAges& operator=(const BackupAges&) = delete;
  ~BackupAges() { stop_.raise(); }

  [[nodiscard]] const std::vector<Schedule>& schedules() const { return schedules_; }
  // A reading that fails leaves the previous result.
  [[nodiscard]] Newest newest() const;

 private:
  void read(const Schedule& schedule);

  const kube::StopSignal stop_;
  kube::HttpClient http_;
  const std::vector<Schedule> schedules_;
  mutable std::mutex mutex_;
  Newest newest_;
  std::jthread thread_;
};

}  // namespace lvmd::controller
