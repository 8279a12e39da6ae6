// Prometheus gauges for the current state of the volume groups [P-METRIC-1]. They include TopoLVM's
// metrics under their original names. No gauge has a per-volume label.
#pragma once

#include <prometheus/metric_family.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/clock.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/volumes/service/read_model.hpp"

namespace lvmd::volumes {

// The pending work for one volume group.
struct GroupActivity {
  std::string volume_group;
  std::size_t queued_changes = 0;
  std::uint64_t erasure_remaining_bytes = 0;
  std::uint64_t erasure_failures = 0;
};

// `node` is this host's name, for TopoLVM's "node" label. A device class whose volume group or thin
// pool is unusable has no TopoLVM metrics, except the size and last known usage of its thin pool.
[[nodiscard]] std::vector<prometheus::MetricFamily> state_metrics(
    const model::ClassCatalog& catalog, const ReadModel& read_model,
    const std::vector<GroupActivity>& groups, const std::string& node, MonotonicTime now);

}  // namespace lvmd::volumes
