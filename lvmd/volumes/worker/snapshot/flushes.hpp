// Runs the flushers of one volume group, without ever waiting for one (see flusher.hpp).
#pragma once

#include <poll.h>

#include <chrono>
#include <filesystem>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lvmd/cgroup/lifted_limits.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/monitoring/monitor.hpp"
#include "lvmd/volumes/worker/recovery/recovery.hpp"
#include "lvmd/volumes/worker/snapshot/flusher.hpp"

namespace lvmd::volumes::worker {

// For each snapshot, call prepare() until it returns true, run lvcreate, and call release() and
// forget(). Only one snapshot of a source may be in progress. Not thread-safe. The references must
// outlive the object.
class Flushes {
 public:
  // Schedules the thaw of the file systems that the directory `records` lists.
  Flushes(std::filesystem::path records, LvmExecutor& executor, Monitor& monitor,
          Recovery& recovery);
  Flushes(const Flushes&) = delete;
  Flushes& operator=(const Flushes&) = delete;
  // The flushers continue until they have thawed their file systems.
  ~Flushes();

  // Returns true if LVM can take the snapshot now. Otherwise starts a flusher, unless one runs.
  // Returns FailedPrecondition if the source has lost writes [P-SNAP-14].
  [[nodiscard]] Result<bool> prepare(const model::VolumeGroup& group,
                                     const model::LogicalVolume& source);
  // Returns true if the source has a file system that the flusher has not frozen.
  [[nodiscard]] bool needs_freeze(const std::string& source) const;
  // Starts the thaw. Returns Aborted if the file system was not frozen during the snapshot.
  [[nodiscard]] Status release(const model::LogicalVolume& source);
  // Ends the snapshot of this source at any stage. Idempotent.
  void forget(const std::string& source);

  [[nodiscard]] bool has_begun(const std::string& source) const { return find(source) != nullptr; }
  [[nodiscard]] bool is_flushing(const std::string& source) const;
  [[nodiscard]] bool is_thawing(const std::string& source) const;

  // Call step() when one of these descriptors is ready, and regularly while is_busy().
  void add_descriptors(std::vector<pollfd>& polled) const;
  [[nodiscard]] bool is_busy() const { return !flushes_.empty() || !thaws_.empty(); }
  void step();

 private:
  using Clock = std::chrono::steady_clock;
  struct Flush {
    // Empty if no snapshot waits for the process.
    std::string source;
    dev_t device;
    Process process;
    cgroup::LiftedLimits limits{};
    Clock::time_point since = Clock::now();
    // All that the process has written.
    std::string reports{};
    bool is_reaped = false;

    void receive();
    [[nodiscard]] bool reported(FlushReport report) const {
      return reports.starts_with(static_cast<char>(report));
    }
    // True if a freeze has expired, or if its process has died.
    [[nodiscard]] bool has_thawed() const {
      return reported(FlushReport::kFrozen) && (reports.size() > 1 || !process.output);
    }
  };

  [[nodiscard]] Result<bool> start(const model::LogicalVolume& source,
                                   const model::DeviceState& device);
  [[nodiscard]] const Flush* find(const std::string& source) const;
  void reap(Flush& flush);

  std::filesystem::path records_;
  LvmExecutor& executor_;
  Monitor& monitor_;
  Recovery& recovery_;
  std::list<Flush> flushes_;
  // When to try the thaw of each device that a flusher may have left frozen.
  std::map<dev_t, Clock::time_point> thaws_;
};

}  // namespace lvmd::volumes::worker
