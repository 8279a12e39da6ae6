// Erases the data of removed volumes in the background (P-ERASE). Until then, such a volume remains
// as an LV with a reserved name. An lvmd-eraser process zeroes or discards one LV at a time, thin
// LVs first and then the oldest. The worker runs the necessary LVM commands between requests.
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

#include "lib/base/process.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/volumes/worker/erasure/reclaim.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"

namespace lvmd::volumes::worker {

// Not thread-safe. The references must outlive the object.
class Erasures {
 public:
  // Removes an erased LV, and updates the VgState argument to the volume group after the removal.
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

  // Returns the time until step() is due, or nullopt if there is nothing to do.
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  // Advances the erasure without waiting for the eraser. Returns true if the volume group changed.
  [[nodiscard]] bool step();
  // Makes the next step() read the volume group.
  void wake() { examine_at_ = std::chrono::steady_clock::now(); }

  // Calls Reclaimer::reclaim_removed() and schedules a step if there is something to erase. Call it
  // before each change and after a removal.
  [[nodiscard]] Status reclaim_and_schedule(model::VgState& state);

  // Returns an estimate, such as "3 min", of the time until all erasures of the group have ended.
  [[nodiscard]] std::string time_left(const model::VolumeGroup& group);

 private:
  using TimePoint = std::chrono::steady_clock::time_point;
  struct Running {
    model::LogicalVolume lv;
    std::uint32_t rate_mib;
    model::Bytes left_at_start;
    Process process;
    TimePoint since = std::chrono::steady_clock::now();
    bool is_interrupted = false;
  };
  struct RetryState {
    std::string message;
    std::chrono::seconds delay{0};
    TimePoint retry_at;
  };

  [[nodiscard]] bool has_work(const model::VolumeGroup& group) const;
  [[nodiscard]] std::filesystem::path checkpoint_of(const model::LogicalVolume& lv) const;
  [[nodiscard]] model::Bytes left_of(const model::LogicalVolume& lv) const;
  [[nodiscard]] bool is_erased(const model::LogicalVolume& lv) const {
    return left_of(lv).value == 0;
  }
  // Returns the size to which a thick LV can be reduced now.
  [[nodiscard]] model::Bytes reduced_size(const model::LogicalVolume& lv) const;
  // Returns the configured rate in MiB/s for the volumes of this pool, or for thick ones if it is
  // empty.
  [[nodiscard]] std::uint32_t rate_of(const std::string& pool) const;
  // Like rate_of(), but 0 while a pool needs the space.
  [[nodiscard]] std::uint32_t limit_of(const model::LogicalVolume& lv) const;

  // `subject` names what is being erased: the path of an LV, or a phrase such as "freed extents".
  [[nodiscard]] bool may_try(const std::string& subject) const;
  // Schedules a retry if `outcome` is an error. Returns true if it is a success.
  bool record_result(const std::string& subject, const Status& outcome);

  void watch_eraser();
  // Reads the volume group and advances the work. Returns true if the volume group changed.
  [[nodiscard]] bool examine();
  void advance(model::VgState& state);
  // Removes the LV if it is erased, or reduces it if a pool waits.
  void free_erased(const model::LogicalVolume& lv, model::VgState& state);
  // Frees the erased end of a thick LV.
  [[nodiscard]] Status reduce(const model::LogicalVolume& lv, model::VgState& state);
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
  // The fields up to `running_` reflect the volume group as it was last read.
  bool busy_ = false;
  bool pool_waits_ = false;
  model::Bytes extent_size_;
  // The allocated data of each thin pool, which bounds that of its volumes.
  std::map<std::string, model::Bytes> allocated_;
  std::vector<model::LogicalVolume> queue_;
  std::optional<model::Bytes> free_space_to_erase_;
  std::optional<Running> running_;
  std::map<std::string, RetryState> retries_;
  std::optional<TimePoint> examine_at_;
  TimePoint watch_at_;
  TimePoint log_at_;
  std::string reported_;
  double seconds_left_ = 0;
  // True once LVM has accepted `lvreduce --fs`.
  bool has_fs_option_ = false;
};

}  // namespace lvmd::volumes::worker
