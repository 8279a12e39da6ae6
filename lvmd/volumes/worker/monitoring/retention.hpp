// Releases kept volumes when model::next_release() says so [P-KEEP-4].
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/volumes/worker/erasure/erasures.hpp"
#include "lvmd/volumes/worker/plan/plan.hpp"
#include "lvmd/volumes/worker/recovery/recovery.hpp"

namespace lvmd::volumes::worker {

// Not thread-safe. The references must outlive the object. Each `state` argument must be current,
// and is read again after a release.
class Retention {
 public:
  using Execute = std::function<Status(const Plan&, model::VgState&)>;

  Retention(const model::ClassCatalog& catalog, GroupReader& group, Recovery& recovery,
            Erasures& erasures, Execute execute)
      : catalog_(catalog),
        group_(group),
        recovery_(recovery),
        erasures_(erasures),
        execute_(std::move(execute)) {}

  // Takes over a new state of the group.
  void update(const model::VgState& state);
  // True if that state has kept volumes.
  [[nodiscard]] bool has_volumes() const { return known_.has_value(); }
  // Corrects that state by what the kernel reports.
  void set_usage(const std::string& pool, model::PoolUsage usage);

  // Releases at most one volume. Reads the disks only for that, and every ten seconds. Returns true
  // if it should be called again at once.
  [[nodiscard]] bool step();

  // Returns false if no volume is due. A failure becomes a health warning, and the volume is left
  // out for a while. For `requested`, see model::Circumstances.
  bool release_next(model::VgState& state, std::optional<std::string> requested = {});

  // Releases the kept LV with this UUID. `cause` is for the log.
  [[nodiscard]] Status release(const std::string& id, std::string_view cause,
                               model::VgState& state);

 private:
  using Clock = std::chrono::steady_clock;
  [[nodiscard]] model::Circumstances circumstances(std::optional<std::string> requested) const;

  const model::ClassCatalog& catalog_;
  GroupReader& group_;
  Recovery& recovery_;
  Erasures& erasures_;
  Execute execute_;
  std::optional<model::VolumeGroup> known_;
  Clock::time_point read_at_;
  model::Expiry expiry_;
  // By the UUID of an LV whose release has failed.
  std::map<std::string, Clock::time_point> retry_at_;
};

}  // namespace lvmd::volumes::worker
