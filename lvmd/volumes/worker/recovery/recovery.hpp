// Completes or rolls back changes to a volume group (VG) that were interrupted or failed halfway.
// It finds them by their intents, the records that the worker writes before each change (P-INTENT).
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/execution/intent_log.hpp"
#include "lvmd/volumes/worker/recovery/executor.hpp"

namespace lvmd::volumes::worker {

// Not thread-safe. The arguments of the constructor must outlive the object.
class Recovery {
 public:
  // Error messages by the name of the volume or thin pool.
  using Failures = std::map<std::string, std::string, std::less<>>;

  Recovery(const model::ClassCatalog& catalog, IntentLog& intents, RecoveryExecutor& executor,
           WorkerEventSink& events)
      : catalog_(catalog), intents_(intents), executor_(executor), events_(events) {}

  // Resumes the devices that interrupted changes may have left suspended (P-INTENT-4). Runs no LVM
  // command. If another process holds LVM's lock for longer than `lock_wait`, the next run()
  // retries. Idempotent.
  void resume(std::chrono::milliseconds lock_wait = {});

  // Removes the devices of partially activated volumes. Then, for each intent, completes or
  // removes a new volume, loads a new size into the kernel, or continues a removal, and deletes the
  // intent. Logs failures and reports them as health warnings. Idempotent.
  void run();
  // The failures of the last run().
  [[nodiscard]] const Failures& failures() const { return failures_; }
  // Returns false if run() must be called before the next change.
  [[nodiscard]] bool is_done() const { return examined_ && failures_.empty() && intents_.empty(); }

  // Adds a health warning that lasts until the volume is active or removed.
  void activation_failed(const std::string& volume, const Error& error);

  // Sets the health warning about `subject`, or removes it if `message` is empty.
  void set_warning(const std::string& subject, const std::string& message);

  // Returns the time until run() is due, or nullopt if there is nothing to do before wake().
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  // Makes unfinished recovery due immediately. Call it when the VG may have become usable.
  void wake();

  // Returns the names of the thin pools that device classes use in this volume group.
  [[nodiscard]] std::set<std::string, std::less<>> pools() const;

 private:
  void undo_partial_activations(const model::VolumeGroup& group);
  void finish_intents();
  // Adds the health warnings that do not block any request.
  void add_warnings(const model::VolumeGroup& group, Failures& warnings);
  void report(Failures warnings);

  const model::ClassCatalog& catalog_;
  IntentLog& intents_;
  RecoveryExecutor& executor_;
  WorkerEventSink& events_;
  // True if the last resume() was not blocked by LVM's lock.
  bool resumed_ = false;
  // True if the last run() could read the VG.
  bool examined_ = false;
  Failures failures_;
  Failures not_activated_;
  Failures other_warnings_;
  Failures reported_;
  std::optional<std::chrono::steady_clock::time_point> due_ = std::chrono::steady_clock::now();
  std::chrono::seconds retry_delay_{0};
};

}  // namespace lvmd::volumes::worker
