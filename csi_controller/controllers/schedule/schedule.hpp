// A backup schedule of the chart (C-SCHED).
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/api/retention.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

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
  // How long the backups of a deleted claim stay. Unset means for ever.
  std::optional<std::chrono::seconds> keep_deleted{};
};

// Reads the JSON that the chart writes. Returns InvalidArgument, and names the field.
[[nodiscard]] Result<Schedule> parse_schedule(std::string_view text);

}  // namespace lvmd::controller
