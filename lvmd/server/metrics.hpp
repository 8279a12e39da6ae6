// Counters and histograms of events, for Prometheus [P-METRIC-1]. Gauges of the current state are
// in lvmd/volumes/service/state_metrics.hpp.
#pragma once

#include <prometheus/counter.h>
#include <prometheus/family.h>
#include <prometheus/histogram.h>
#include <prometheus/metric_family.h>
#include <prometheus/registry.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/clock.hpp"
#include "lib/base/error.hpp"

namespace lvmd::server {

// Thread-safe. Label values never come from callers, so their cardinality is bounded.
class Metrics {
 public:
  Metrics();

  void call_finished(std::string_view method, Code code, std::chrono::nanoseconds took);
  // `command` is an LVM command and its target, for example "lvcreate vg0/pvc-1".
  void command_finished(std::string_view volume_group, std::string_view command,
                        std::chrono::nanoseconds took);
  // Records how long a request waited in the queue for the volume group's worker process.
  void record_queue_wait(std::string_view volume_group, std::chrono::nanoseconds waited);
  // `cause` is the label value: "not_allowed", "limit" or "memory".
  void connection_refused(std::string_view cause);
  // Records when a child process last responded to the supervisor's ping.
  void set_heartbeat(const std::string& child, MonotonicTime at);
  void set_restarts(const std::string& child, std::uint64_t count);

  [[nodiscard]] std::vector<prometheus::MetricFamily> collect() const;

 private:
  prometheus::Registry registry_;
  prometheus::Family<prometheus::Counter>& calls_;
  prometheus::Family<prometheus::Histogram>& call_seconds_;
  prometheus::Family<prometheus::Histogram>& command_seconds_;
  prometheus::Family<prometheus::Histogram>& wait_seconds_;
  prometheus::Family<prometheus::Counter>& refused_;
  mutable std::mutex mutex_;
  std::map<std::string, std::uint64_t> restarts_;
  std::map<std::string, MonotonicTime> heartbeats_;
};

}  // namespace lvmd::server
