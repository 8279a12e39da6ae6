// Computes the gRPC health status and the warnings for each volume group (VG), and for lvmd as a
// whole [P-HEALTH-1, P-HEALTH-2].
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "health.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/server/broadcast.hpp"
#include "lvmd/server/health_service.hpp"
#include "lvmd/volumes/service/current_step.hpp"
#include "lvmd/volumes/service/read_model.hpp"
#include "lvmd/volumes/service/responses.hpp"

namespace lvmd::volumes {

struct GroupWarning {
  // Identifies the warning. It stays the same when numbers in the text change.
  std::string subject;
  // Describes the problem and what to do about it.
  std::string text;
};

// Returns warnings about problems that leave the VG usable [P-HEALTH-9, P-STATE-9]. These are
// degraded or out-of-sync volumes, thin pools that are full, unmonitored or not zeroing, a nearly
// full metadata area, and damaged metadata copies. Has no side effects.
[[nodiscard]] std::vector<GroupWarning> find_warnings(const model::VolumeGroup& group,
                                                      const model::ClassCatalog& catalog);

// Returns the names of the VG's configured thin pools that dmeventd does not monitor, each once.
[[nodiscard]] std::vector<std::string> unmonitored_pools(const model::VolumeGroup& group,
                                                         const model::ClassCatalog& catalog);

using server::HealthMessage;

// Thread-safe.
class HealthTracker final : public server::HealthSource {
 public:
  // Each function takes the name of a VG.
  struct Processes {
    // Whether the VG's worker (which changes it) and observer (which reads it) are connected.
    std::function<bool(std::string_view)> worker_connected;
    std::function<bool(std::string_view)> observer_connected;
    // The operation that the observer or the worker is busy with, if any.
    std::function<std::optional<RunningStep>(std::string_view)> observer_step;
    std::function<std::optional<RunningStep>(std::string_view)> worker_step;
    // The worker's warnings about volumes that it could not recover.
    std::function<std::vector<std::string>(std::string_view)> worker_warnings;
    // The progress of data erasure in the VG. Empty if nothing is being erased.
    std::function<std::string(std::string_view)> erasure;
  };

  HealthTracker(const ReadModel& read_model, Processes processes);

  // Sets the VGs to report on. Call refresh() afterwards. Streams of a removed VG receive
  // SERVICE_UNKNOWN.
  void configure(std::shared_ptr<const model::ClassCatalog> catalog,
                 const std::vector<std::string>& volume_groups);

  // Sets or removes the function that describes the slow mount operations of a VG [P-MOUNT-27]. It
  // must not call this object.
  void set_mount_warning(std::function<std::string(std::string_view)> warning);

  // Recomputes the health of all VGs, and logs any change with its reason. Call it whenever the
  // cached state, a worker or the configuration changes.
  void refresh();

  [[nodiscard]] Result<server::HealthReport> check(std::string_view service) const override;
  [[nodiscard]] server::Broadcast<HealthMessage>& statuses(std::string_view service) override;

  // Ends all current streams and rejects new ones.
  void end(const Error& reason);

 private:
  struct Service {
    // Empty for a health service that covers the whole server.
    std::string volume_group;
    bool configured = true;
    // The reason for NOT_SERVING. Empty while the status is SERVING.
    std::string problem;
    VolumesWithoutClass without_class;
    std::vector<GroupWarning> warnings;
    // The UUID of the VG. Empty until the VG has been read.
    std::string id;
    server::Broadcast<HealthMessage> statuses;
  };

  [[nodiscard]] std::string problem_of(const std::string& volume_group) const;
  void refresh_group(Service& service);
  void update_warnings(Service& service) const;
  void update_volumes_without_class(Service& service, const model::VolumeGroup& group) const;
  void set(Service& service, std::string problem);
  // Describes the stuck step of the VG's observer or worker. Empty if neither is stuck.
  [[nodiscard]] std::string stuck_step_of(const std::string& volume_group) const;
  [[nodiscard]] std::string warnings_of(const Service& service) const;
  // Returns a warning if the cached state of the VG may be stale, or else an empty string.
  [[nodiscard]] std::string staleness_warning(const std::string& volume_group) const;

  const ReadModel& read_model_;
  const Processes processes_;

  mutable std::mutex mutex_;
  std::shared_ptr<const model::ClassCatalog> catalog_;
  std::function<std::string(std::string_view)> mount_warning_;
  // Entries are never erased, because streams refer to them. A removed VG has `configured` unset.
  std::map<std::string, Service, std::less<>> services_;
  server::Broadcast<HealthMessage> unknown_;
};

}  // namespace lvmd::volumes
