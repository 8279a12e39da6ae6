// Follows the newest backup of each scheduled claim, for the metrics of csi-controller [C-SCHED-3].
// The jobs cannot report this, because the worst failure is that none of them runs.
#pragma once

#include <map>
#include <mutex>
#include <thread>

#include "csi_controller/controllers/schedule/plan.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::controller {

// Thread-safe.
class BackupAges {
 public:
  // By the name of the schedule and "NAMESPACE/CLAIM".
  using Health = std::map<std::string, std::map<std::string, backups::Health>>;

  // Reads the objects at once, and then every minute, or less often if that takes seconds. Without
  // schedules, sends no request.
  BackupAges(const kube::KubeOptions& access, kube::StopSignal stop, api::Group group,
             std::vector<Schedule> schedules);
  BackupAges(const BackupAges&) = delete;
  BackupAges& operator=(const BackupAges&) = delete;
  ~BackupAges() { stop_.raise(); }

  [[nodiscard]] const std::vector<Schedule>& schedules() const { return schedules_; }
  // A reading that fails leaves the previous result.
  [[nodiscard]] Health health() const;

 private:
  void read(const Schedule& schedule);

  const kube::StopSignal stop_;
  kube::HttpClient http_;
  const api::Group group_;
  const std::vector<Schedule> schedules_;
  mutable std::mutex mutex_;
  Health health_;
  std::jthread thread_;
};

}  // namespace lvmd::controller
