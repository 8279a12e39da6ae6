// Recovers changes that were interrupted or that failed halfway. Rules P-INTENT.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/event_sink.hpp"
#include "lvmd/volumes/worker/group_reader.hpp"
#include "lvmd/volumes/worker/intent_log.hpp"
#include "lvmd/volumes/worker/lvm_executor.hpp"

namespace lvmd::volumes::worker {

// One thread. The arguments of the constructor must outlive the object.
class Recovery {
 public:
  // For each volume or pool that is not recovered, a message with the reason.
  using Failures = std::map<std::string, std::string, std::less<>>;

  Recovery(const model::ClassCatalog& catalog, IntentLog& intents, GroupReader& group,
           LvmExecutor& executor, WorkerEventSink& events)
      : catalog_(catalog), intents_(intents), group_(group), executor_(executor), events_(events) {}

  // Resumes the devices that the changes of the open intents may have left suspended (P-INTENT-4).
  // Runs no LVM command, so it can run before all of them. If another process holds LVM's lock for
  // longer than `lock_wait`, the next run() tries again. Idempotent.
  void resume(std::chrono::milliseconds lock_wait = {});

  // Undoes incomplete activations, and then finishes each open intent and deletes its record: it
  // completes or removes a new volume, loads a new size into the kernel, or continues a removal.
  // Logs the failures and reports them as warnings for health. Idempotent.
  void run();
  // The failures of the last run().
  [[nodiscard]] const Failures& failures() const { return failures_; }
  // False if a change has to call run() first.
  [[nodiscard]] bool is_done() const { return examined_ && failures_.empty() && intents_.empty(); }

  // Makes health warn of the volume until it is active or gone.
  void activation_failed(const std::string& volume, const Error& why);

  // The time until run() should be called; absent: not before wake().
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  // Call when the group may have become usable.
  void wake();

 private:
  [[nodiscard]] std::set<std::string, std::less<>> pools() const;
  void undo_partial_activations(const model::VolumeGroup& group);
  void finish_intents();
  // Adds what health should show although it blocks no call.
  void add_warnings(const model::VolumeGroup& group, Failures& warnings);
  void report(Failures warnings);

  const model::ClassCatalog& catalog_;
  IntentLog& intents_;
  GroupReader& group_;
  LvmExecutor& executor_;
  WorkerEventSink& events_;
  // The last resume() was not prevented by LVM's lock.
  bool resumed_ = false;
  // The last run() could read the group.
  bool examined_ = false;
  Failures failures_;
  Failures not_activated_;
  Failures reported_;
  std::optional<std::chrono::steady_clock::time_point> due_ = std::chrono::steady_clock::now();
  std::chrono::seconds retry_delay_{0};
};

}  // namespace lvmd::volumes::worker
