#include "reconciler/app/metrics.hpp"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <utility>
#include <vector>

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

using Families = std::vector<prometheus::MetricFamily>;
using Labels = std::vector<prometheus::ClientMetric::Label>;

// Adds a sample to the family `name`, which it creates if necessary.
void add_gauge(Families& families, const char* name, const char* help, auto value,
               const Labels& labels = {}) {
  auto family = std::ranges::find(families, name, &prometheus::MetricFamily::name);
  if (family == families.end())
    family = families.insert(
        family, {.name = name, .help = help, .type = prometheus::MetricType::Gauge, .metric = {}});
  prometheus::ClientMetric& metric = family->metric.emplace_back();
  metric.label = labels;
  metric.gauge.value = static_cast<double>(value);
}

// These are the names and labels of TopoLVM's node, so that its dashboards can be used [R-SERVE-5].
void add_space(Families& families, const ClassSpace& space, const Labels& labels) {
  add_gauge(families, "topolvm_volumegroup_size_bytes", "Size of the device class's volume group.",
            space.size_bytes, labels);
  add_gauge(families, "topolvm_volumegroup_available_bytes",
            "Bytes available in the device class; for a thin class, free bytes in its VG.",
            space.free_bytes, labels);
  if (!space.pool) return;
  add_gauge(families, "topolvm_thinpool_size_bytes", "Size of the pool's data space.",
            space.pool->size_bytes, labels);
  add_gauge(families, "topolvm_thinpool_data_percent", "Usage of the pool's data space in percent.",
            space.pool->data_percent, labels);
  add_gauge(families, "topolvm_thinpool_metadata_percent",
            "Usage of the pool's metadata space in percent.", space.pool->metadata_percent, labels);
  add_gauge(families, "topolvm_thinpool_overprovisioned_available",
            "Virtual bytes that the pool can still provision to new volumes.",
            space.pool->overprovision_bytes, labels);
}

void add_comparison(Families& families, const OrphanDetector::Counts& counts) {
  add_gauge(families, "lvmd_reconciler_orphaned_volumes",
            "Number of volumes that have a UUID as their name and no LogicalVolume object.",
            counts.orphans);
  add_gauge(families, "lvmd_reconciler_missing_volumes",
            "Number of LogicalVolumes whose volume no longer exists.", counts.missing);
  for (const auto& [name, group] : counts.groups) {
    const Labels labels{{.name = "volume_group", .value = name}};
    add_gauge(families, "lvmd_reconciler_volume_group_healthy",
              "Whether lvmd's health check of the volume group succeeds.", group.is_serving,
              labels);
    add_gauge(families, "lvmd_reconciler_degraded_volumes",
              "Number of volumes with a failed RAID leg or a missing physical volume.",
              group.degraded_volumes, labels);
    add_gauge(families, "lvmd_reconciler_blocked_pools",
              "Number of thin pools that have reached their threshold and cannot grow.",
              group.blocked_pools, labels);
    add_gauge(families, "lvmd_reconciler_unenforced_volumes",
              "Number of volumes whose IO limits are not in force.", group.unenforced_volumes,
              labels);
    for (const auto& [reason, count] : group.unhealthy_volumes) {
      auto with_reason = labels;
      with_reason.push_back({.name = "reason", .value = reason});
      add_gauge(families, "lvmd_reconciler_unhealthy_volumes",
                "Number of volumes whose condition has this reason.", count, with_reason);
    }
  }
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

std::string Metrics::text(const Readings& now) const {
  Families families = registry_.Collect();
  for (const auto& [phase, count] : now.phases)
    add_gauge(families, "lvmd_reconciler_volumes",
              "Number of LogicalVolumes on this node, by phase.", count,
              {{.name = "phase", .value = std::string{to_string(phase)}}});
  for (const auto& [kind, count] : now.transfers)
    add_gauge(families, "lvmd_reconciler_transfers",
              "Number of LogicalVolumes on this node, by status.snapshot.", count,
              {{.name = "operation", .value = std::string{to_string(kind.first)}},
               {.name = "phase", .value = std::string{to_string(kind.second)}}});
  if (now.csi_states)
    for (const auto& [state, count] : *now.csi_states)
      add_gauge(families, "lvmd_reconciler_csi_volumes",
                "Number of LogicalVolumes on this node, by status.csiStatus.", count,
                {{.name = "state", .value = state}});
  if (now.capacity) {
    for (const auto& [name, space] : now.capacity->space)
      add_space(families, space,
                {{.name = "device_class", .value = name}, {.name = "node", .value = now.node}});
    if (now.comparison) add_comparison(families, *now.comparison);
  }
  add_gauge(families, "lvmd_reconciler_store_ready",
            "Whether the LogicalVolume objects are synchronized.", now.is_store_ready);
  add_gauge(families, "lvmd_reconciler_lvmd_connected", "Whether lvmd reports its capacity.",
            now.capacity.has_value());
  return prometheus::TextSerializer{}.Serialize(families);
}

}  // namespace lvmd::reconciler
