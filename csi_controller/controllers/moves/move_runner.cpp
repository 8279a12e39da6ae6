#include "csi_controller/controllers/moves/move_runner.hpp"

#include <algorithm>

#include "csi_controller/controllers/moves/move_pass.hpp"
#include "lib/api/backoff.hpp"
#include "lib/base/timestamp.hpp"

namespace lvmd::controller {

void MoveRunner::run(ObjectStore& store, const std::stop_token& stop) {
  const std::stop_callback interrupt{stop, [this] { stop_.raise(); }};
  const kube::Reflector reflector{access_, *this, stop_.fd()};
  kube::HttpClient http{access_, stop_.fd()};
  for (std::string name = next(stop); !name.empty(); name = next(stop)) {
    // Without the Nodes, a pass would refuse every target.
    const auto delay = store.is_ready() ? MovePass{store, http}.run(name) : kFirstRetry;
    const std::lock_guard lock{mutex_};
    if (const auto found = moves_.find(name); delay && found != moves_.end())
      schedule(found->second, Clock::now() + *delay);
  }
}

std::string MoveRunner::next(const std::stop_token& stop) {
  std::unique_lock lock{mutex_};
  while (!stop.stop_requested()) {
    const auto first =
        std::ranges::min_element(moves_, {}, [](const auto& move) { return move.second.due; });
    const auto due = first == moves_.end() ? Clock::time_point::max() : first->second.due;
    if (due <= Clock::now()) {
      first->second.due = Clock::time_point::max();
      return first->first;
    }
    is_changed_ = false;
    changed_.wait_until(lock, stop, std::min(due, Clock::now() + std::chrono::hours{1}),
                        [this] { return is_changed_; });
  }
  return {};
}

void MoveRunner::schedule(Entry& entry, Clock::time_point time) {
  entry.due = std::min(entry.due, time);
  is_changed_ = true;
  changed_.notify_all();
}

void MoveRunner::volume_changed(const std::string& name) {
  const std::lock_guard lock{mutex_};
  for (auto& [move, entry] : moves_)
    if (std::ranges::contains(entry.volumes, name)) schedule(entry, Clock::now());
}

std::map<std::string, MoveRunner::Summary> MoveRunner::summaries() const {
  const std::lock_guard lock{mutex_};
  std::map<std::string, Summary> all;
  for (const auto& [name, entry] : moves_) all[name] = entry.summary;
  return all;
}

std::string MoveRunner::path() const { return kVolumeMovesPath; }

void MoveRunner::begin_list() {
  const std::lock_guard lock{mutex_};
  for (auto& [name, entry] : moves_) entry.is_listed = false;
}

void MoveRunner::end_list() {
  const std::lock_guard lock{mutex_};
  std::erase_if(moves_, [](const auto& move) { return !move.second.is_listed; });
}

Status MoveRunner::put(const nlohmann::json& object) {
  const VolumeMove move = volume_move_from(object);
  const std::lock_guard lock{mutex_};
  Entry& entry = moves_[move.name];
  entry = {.summary = {.phase = move.status.phase}, .due = entry.due};
  if (const auto time = parse_time(move.status.last_progress_time))
    entry.summary.last_progress = time->seconds;
  for (const MovedVolume& volume : move.status.volumes)
    entry.volumes.insert(entry.volumes.end(), {volume.source, volume.target});
  schedule(entry, Clock::now());
  return {};
}

Status MoveRunner::erase(const nlohmann::json& object) {
  const std::lock_guard lock{mutex_};
  moves_.erase(volume_move_from(object).name);
  return {};
}

}  // namespace lvmd::controller
