#include "csi_controller/controllers/schedule/backup_ages.hpp"

#include <fmt/format.h>

#include "csi_controller/controllers/schedule/observation.hpp"
#include "lib/api/backoff.hpp"
#include "lib/base/log.hpp"

namespace lvmd::controller {

BackupAges::BackupAges(const kube::KubeOptions& access, kube::StopSignal stop, api::Group group,
                       std::vector<Schedule> schedules)
    : stop_(std::move(stop)),
      http_(access, stop_.fd()),
      group_(group),
      schedules_(std::move(schedules)) {
  if (schedules_.empty()) return;
  thread_ = std::jthread{[this](const std::stop_token& token) {
    constexpr int kPauseFactor = 20;
    while (!token.stop_requested()) {
      const auto began = std::chrono::steady_clock::now();
      for (const Schedule& schedule : schedules_) read(schedule);
      const auto took =
          std::chrono::ceil<std::chrono::seconds>(std::chrono::steady_clock::now() - began);
      api::pause(token,
                 std::max<std::chrono::seconds>(std::chrono::minutes{1}, kPauseFactor * took));
    }
  }};
}

void BackupAges::read(const Schedule& schedule) {
  const auto observed = backups::observe(http_, group_, schedule);
  if (!observed) {
    if (observed.error().code != Code::kCancelled)
      log::warning(fmt::format("schedule {}: {}", schedule.name, observed.error().message));
    return;
  }
  auto health = plan_pass(schedule, *observed, {}).health;
  const std::lock_guard lock{mutex_};
  health_[schedule.name] = std::move(health);
}

BackupAges::Health BackupAges::health() const {
  const std::lock_guard lock{mutex_};
  return health_;
}

}  // namespace lvmd::controller
