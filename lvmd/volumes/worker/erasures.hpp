// Erases and removes the group's LVs under erasure, one at a time and the oldest first. Rules
// P-ERASE. The worker runs the LVM commands between requests; an eraser does all IO.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lvmd/base/process.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/volumes/worker/event_sink.hpp"
#include "lvmd/volumes/worker/reclaim.hpp"

namespace lvmd::volumes::worker {

// One thread. The references must outlive the object.
class Erasures {
 public:
  // Removes an erased LV of the state, and reads the state again.
  using Remover = std::function<Status(const model::LogicalVolume&, model::VgState&)>;

  Erasures(const model::ClassCatalog& catalog, const IntentLog& intents, GroupReader& group,
           LvmExecutor& executor, WorkerEventSink& events, Remover remover)
      : catalog_(catalog),
        directory_(intents.erasures()),
        group_(group),
        executor_(executor),
        events_(events),
        remover_(std::move(remover)),
        reclaimer_(intents, group, executor) {}

  // The time until step() has work; 0: now; absent: none before wake() or take_over().
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  // Never waits for the eraser. Retries what has failed. True if it has changed the group.
  [[nodiscard]] bool step();
  // Makes the next step read the group.
  void wake() { examine_at_ = std::chrono::steady_clock::now(); }

  // Call it before each change and after a removal. As Reclaimer::reclaim_removed(), and makes a
  // step due if there is something to erase.
  [[nodiscard]] Status take_over(model::VgState& state);

 private:
  using Moment = std::chrono::steady_clock::time_point;
  struct Running {
    model::LogicalVolume lv;
    std::uint32_t rate_mib;
    model::Bytes resumed_at;
    Process process;
  };
  struct Setback {
    std::string message;
    std::chrono::seconds delay{0};
    Moment retry_at;
  };

  [[nodiscard]] bool has_work(const model::VolumeGroup& group) const;
  [[nodiscard]] std::filesystem::path checkpoint_of(const model::LogicalVolume& lv) const;
  [[nodiscard]] bool is_erased(const model::LogicalVolume& lv) const;
  [[nodiscard]] std::uint32_t rate_of(const model::LogicalVolume& lv) const;

  // A subject is the path of an LV or another phrase that follows "cannot erase".
  [[nodiscard]] bool may_try(const std::string& subject) const;
  // Returns whether `outcome` is a success.
  bool note(const std::string& subject, const Status& outcome);

  void watch_eraser();
  [[nodiscard]] bool examine();
  void advance(model::VgState& state);
  void start_next(model::VgState& state);
  void update_queue(const model::VolumeGroup& group);
  [[nodiscard]] Status start(const model::LogicalVolume& lv, model::VgState& state);
  void report();

  const model::ClassCatalog& catalog_;
  std::filesystem::path directory_;
  GroupReader& group_;
  LvmExecutor& executor_;
  WorkerEventSink& events_;
  Remover remover_;
  Reclaimer reclaimer_;
  // These three are of the last state that was read.
  bool busy_ = false;
  std::vector<model::LogicalVolume> queue_;
  std::optional<model::Bytes> free_space_left_;
  std::optional<Running> running_;
  std::map<std::string, Setback> setbacks_;
  std::optional<Moment> examine_at_;
  Moment watch_at_;
  Moment log_at_;
  std::string reported_;
};

}  // namespace lvmd::volumes::worker
