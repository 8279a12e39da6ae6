#include "reconciler/app/metrics.hpp"

#include <prometheus/text_serializer.h>

#include <utility>

namespace lvmd::reconciler {
namespace {

http::Page readiness(const PageSources& sources) {
  std::string missing;
  if (!sources.is_store_ready()) missing += "the LogicalVolume objects are not synchronized\n";
  if (!sources.is_lvmd_connected()) missing += "lvmd does not report its capacity\n";
  if (missing.empty()) return {.text = "ready\n"};
  return {.is_ok = false, .text = std::move(missing)};
}

}  // namespace

http::Pages make_pages(PageSources sources) {
  http::Pages pages;
  pages["/healthz"] = [] { return http::Page{.text = "alive\n"}; };
  pages["/metrics"] = [metrics = sources.metrics] {
    return http::Page{.text = metrics(), .type = http::kMetricsContentType};
  };
  for (const char* const path : {"/orphans", "/ledger"})
    pages[path] = [orphans = sources.orphans] { return http::Page{.text = orphans()}; };
  pages["/readyz"] = [sources = std::move(sources)] { return readiness(sources); };
  return pages;
}

void ProvisioningTimes::start_timer(const LogicalVolume& object, Time now) {
  if (has_volume(object) || object.removal_wanted) return;
  const std::lock_guard lock{mutex_};
  waiting_.emplace(object.key, now);
}

std::optional<std::chrono::nanoseconds> ProvisioningTimes::stop_timer(const LogicalVolume& object,
                                                                      Time now) {
  if (!has_volume(object)) return std::nullopt;
  const std::lock_guard lock{mutex_};
  const auto waiting = waiting_.extract(object.key);
  if (waiting.empty()) return std::nullopt;
  return now - waiting.mapped();
}

void ProvisioningTimes::forget(const Key& key) {
  const std::lock_guard lock{mutex_};
  waiting_.erase(key);
}

namespace {

// These are controller-runtime's names, so that dashboards for controllers can be used.
prometheus::Counter& reconciliations(prometheus::Registry& registry, const char* result) {
  return prometheus::BuildCounter()
      .Name("controller_runtime_reconcile_total")
      .Help("Number of reconciliations, by result.")
      .Register(registry)
      .Add({{"controller", "logicalvolume"}, {"result", result}});
}

prometheus::Histogram& reconciliation_seconds(prometheus::Registry& registry) {
  return prometheus::BuildHistogram()
      .Name("controller_runtime_reconcile_time_seconds")
      .Help("Duration of a reconciliation.")
      .Register(registry)
      .Add({{"controller", "logicalvolume"}},
           prometheus::Histogram::BucketBoundaries{0.001, 0.005, 0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5,
                                                   5, 10, 30, 60, 120});
}

prometheus::Histogram& provisioning_seconds(prometheus::Registry& registry) {
  return prometheus::BuildHistogram()
      .Name("lvmd_reconciler_provisioning_seconds")
      .Help("Time from first seeing an object without a volume until its status has volumeID.")
      .Register(registry)
      .Add({}, prometheus::Histogram::BucketBoundaries{0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60,
                                                       300, 1800});
}

prometheus::MetricFamily gauge(const char* name, const char* help) {
  return {.name = name, .help = help, .type = prometheus::MetricType::Gauge, .metric = {}};
}

prometheus::ClientMetric& add(prometheus::MetricFamily& family, std::size_t value) {
  prometheus::ClientMetric& metric = family.metric.emplace_back();
  metric.gauge.value = static_cast<double>(value);
  return metric;
}

prometheus::MetricFamily gauge(const char* name, const char* help, std::size_t value) {
  prometheus::MetricFamily family = gauge(name, help);
  add(family, value);
  return family;
}

}  // namespace

Metrics::Metrics()
    : succeeded_(reconciliations(registry_, "success")),
      failed_(reconciliations(registry_, "error")),
      seconds_(reconciliation_seconds(registry_)),
      provisioning_seconds_(provisioning_seconds(registry_)) {}

void Metrics::reconciled(bool succeeded, std::chrono::nanoseconds took) {
  (succeeded ? succeeded_ : failed_).Increment();
  seconds_.Observe(std::chrono::duration<double>(took).count());
}

void Metrics::volume_provisioned(std::chrono::nanoseconds took) {
  provisioning_seconds_.Observe(std::chrono::duration<double>(took).count());
}

std::string Metrics::text(const std::map<Phase, std::size_t>& phases,
                          const std::optional<std::map<std::string, std::size_t>>& csi_states,
                          const std::optional<OrphanDetector::Counts>& orphans, bool is_store_ready,
                          bool is_lvmd_connected) const {
  auto families = registry_.Collect();
  prometheus::MetricFamily volumes =
      gauge("lvmd_reconciler_volumes", "Number of LogicalVolumes on this node, by phase.");
  for (const auto& [phase, count] : phases)
    add(volumes, count).label = {{.name = "phase", .value = std::string{to_string(phase)}}};
  families.push_back(std::move(volumes));
  if (csi_states) {
    prometheus::MetricFamily states =
        gauge("lvmd_reconciler_csi_volumes",
              "Number of LogicalVolumes on this node, by status.csiStatus.");
    for (const auto& [state, count] : *csi_states)
      add(states, count).label = {{.name = "state", .value = state}};
    families.push_back(std::move(states));
  }
  if (orphans) {
    families.push_back(
        gauge("lvmd_reconciler_orphaned_volumes",
              "Number of volumes that have a UUID as their name and no LogicalVolume object.",
              orphans->orphans));
    families.push_back(gauge("lvmd_reconciler_missing_volumes",
                             "Number of LogicalVolumes whose volume no longer exists.",
                             orphans->missing));
  }
  families.push_back(gauge("lvmd_reconciler_store_ready",
                           "Whether the LogicalVolume objects are synchronized.",
                           is_store_ready ? 1 : 0));
  families.push_back(gauge("lvmd_reconciler_lvmd_connected", "Whether lvmd reports its capacity.",
                           is_lvmd_connected ? 1 : 0));
  return prometheus::TextSerializer{}.Serialize(families);
}

}  // namespace lvmd::reconciler
