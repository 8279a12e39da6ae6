// A backup schedule of the chart, and the claims and VolumeSnapshots that belong to it (C-SCHED).
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/api/retention.hpp"
#include "lib/base/result.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::controller {

// Its value is the name of the schedule that has created a VolumeSnapshot.
inline constexpr const char* kScheduleLabel = "lvmd.io/schedule";

struct Schedule {
  std::string name{};
  // A label selector for claims, as in `kubectl get --selector`.
  std::string selector{};
  // Empty for all namespaces.
  std::vector<std::string> namespaces{};
  std::string snapshot_class{};
  api::Retention keep{};
  // The age at which the newest backup of a claim is overdue.
  std::chrono::seconds max_age{};
};

// Reads the JSON that the chart writes. Returns InvalidArgument, and names the field.
[[nodiscard]] Result<Schedule> parse_schedule(std::string_view text);

struct ScheduledSnapshot {
  std::string name{};
  std::string uid{};
  // In seconds since 1970.
  std::int64_t time = 0;
  bool is_ready = false;
  bool is_being_deleted = false;
  // status.error.message.
  std::string error{};
};

struct ScheduledClaim {
  std::string namespace_name{};
  std::string name{};
  // In seconds since 1970. Older snapshots are those of an earlier claim with this name.
  std::int64_t time = 0;
  // Such a claim gets no more backups.
  bool is_being_deleted = false;
  // Oldest first.
  std::vector<ScheduledSnapshot> snapshots{};
  // The highest number at the end of a snapshot's name, including those of earlier claims.
  std::uint32_t last_number = 0;

  [[nodiscard]] std::string key() const { return namespace_name + "/" + name; }
};

// Returns the bound claims that the schedule selects, each with the snapshots that the schedule has
// made of it.
[[nodiscard]] Result<std::vector<ScheduledClaim>> read_scheduled_claims(kube::HttpClient& http,
                                                                        const Schedule& schedule);

// Returns the path of the VolumeSnapshots of a namespace, or of all namespaces for "".
[[nodiscard]] std::string volume_snapshots_path(const std::string& namespace_name);

}  // namespace lvmd::controller
