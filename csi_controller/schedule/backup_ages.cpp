#include "csi_controller/schedule/backup_ages.hpp"

#include <fmt/format.h>

#include "lib/api/backoff.hpp"
#include "lib/base/log.hpp"

namespace lvmd::controller {

BackupAges::BackupAges(const kube::KubeOptions& access, kube::StopSignal stop,
                       std::vector<Schedule> schedules)
    : stop_(std::move(stop)), http_(access, stop_.fd()), schedules_(std::move(schedules)) {
  if (schedules_.empty()) return;
  thread_ = std::jthread{[this](const std::stop_token& token) {
    for (; !token.stop_requested(); api::pause(token, std::chrono::minutes{1}))
      for (const Schedule& schedule : schedules_) read(schedule);
  }};
}

void BackupAges::read(const Schedule& schedule) {
  const auto claims = read_scheduled_claims(http_, schedule);
  if (!claims) {
    if (claims.error().code != Code::kCancelled)
      log::warning(fmt::format("schedule {}: {}", schedule.name, claims.error().message));
    return;
  }
  Newest::mapped_type times;
  for (const ScheduledClaim& claim : *claims) {
    if (claim.is_being_deleted) continue;
    std::optional<std::int64_t>& time = times[claim.key()];
    for (const ScheduledSnapshot& snapshot : claim.snapshots)
      if (snapshot.is_ready && !snapshot.is_being_deleted) time = snapshot.time;
  }
  const std::lock_guard lock{mutex_};
  newest_[schedule.name] = std::move(times);
}

BackupAges::Newest BackupAges::newest() const {
  const std::lock_guard lock{mutex_};
  return newest_;
}

}  // namespace lvmd::controller
