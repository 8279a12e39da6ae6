#include "csi_controller/app/metrics.hpp"

#include <prometheus/text_serializer.h>

#include <cmath>
#include <ctime>
#include <vector>

namespace lvmd::controller {
namespace {

prometheus::MetricFamily gauge(const char* name, const char* help) {
  return {.name = name, .help = help, .type = prometheus::MetricType::Gauge, .metric = {}};
}

prometheus::ClientMetric& add(prometheus::MetricFamily& family, std::size_t value) {
  prometheus::ClientMetric& metric = family.metric.emplace_back();
  metric.gauge.value = static_cast<double>(value);
  return metric;
}

// [C-SCHED-3]
void add_ages(std::vector<prometheus::MetricFamily>& families, const BackupAges& ages) {
  prometheus::MetricFamily limits = gauge("lvmd_csi_controller_backup_max_age_seconds",
                                          "The age at which a backup of the schedule is overdue.");
  for (const Schedule& schedule : ages.schedules())
    add(limits, static_cast<std::size_t>(schedule.max_age.count())).label = {
        {.name = "schedule", .value = schedule.name}};
  families.push_back(std::move(limits));
  prometheus::MetricFamily family =
      gauge("lvmd_csi_controller_backup_age_seconds",
            "Age of the newest complete backup of a scheduled claim, or +Inf if it has none.");
  prometheus::MetricFamily problems =
      gauge("lvmd_csi_controller_backup_problems",
            "Number of backups of a claim that are lost, have no object, or are not in the index.");
  for (const auto& [schedule, claims] : ages.health())
    for (const auto& [claim, health] : claims) {
      const std::vector<prometheus::ClientMetric::Label> labels{
          {.name = "schedule", .value = schedule}, {.name = "claim", .value = claim}};
      for (const auto& [problem, count] : {std::pair{"lost", health.lost},
                                           {"unknown", health.unknown},
                                           {"unindexed", health.is_unindexed ? 1U : 0U}})
        if (count != 0) {
          add(problems, count).label = labels;
          problems.metric.back().label.push_back({.name = "problem", .value = problem});
        }
      if (!health.is_scheduled) continue;
      prometheus::ClientMetric& metric = family.metric.emplace_back();
      metric.label = labels;
      metric.gauge.value =
          health.newest ? static_cast<double>(std::time(nullptr) - *health.newest) : HUGE_VAL;
    }
  families.push_back(std::move(family));
  families.push_back(std::move(problems));
}

// [C-MOVE-7]
void add_moves(std::vector<prometheus::MetricFamily>& families, const MoveRunner& runner) {
  prometheus::MetricFamily phases =
      gauge("lvmd_csi_controller_moves", "Number of VolumeMoves, by phase.");
  prometheus::MetricFamily stalled =
      gauge("lvmd_csi_controller_move_stalled_seconds",
            "Time since a VolumeMove that should advance has last done so.");
  std::map<MovePhase, std::size_t> counts;
  for (const auto& [name, move] : runner.summaries()) {
    ++counts[move.phase];
    if (!move.last_progress) continue;
    const auto seconds = std::max<std::int64_t>(std::time(nullptr) - *move.last_progress, 0);
    add(stalled, static_cast<std::size_t>(seconds)).label = {
        {.name = "volume_move", .value = name}};
  }
  for (const auto& [phase, name] : kMovePhases)
    add(phases, counts[phase]).label = {{.name = "phase", .value = std::string{name}}};
  families.push_back(std::move(phases));
  families.push_back(std::move(stalled));
}

}  // namespace

Metrics::Metrics(const BackupAges* ages, const MoveRunner* moves)
    : ages_(ages),
      moves_(moves),
      calls_(prometheus::BuildCounter()
                 .Name("lvmd_csi_controller_calls_total")
                 .Help("Calls from the CSI sidecars, by method and result.")
                 .Register(registry_)),
      seconds_(prometheus::BuildHistogram()
                   .Name("lvmd_csi_controller_call_seconds")
                   .Help("Duration of calls, including the time spent waiting for the node.")
                   .Register(registry_)) {}

void Metrics::call_ended(std::string_view method, Code code, std::chrono::nanoseconds duration) {
  calls_.Add({{"method", std::string{method}}, {"code", std::string{to_string(code)}}}).Increment();
  seconds_
      .Add({{"method", std::string{method}}},
           prometheus::Histogram::BucketBoundaries{0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5,
                                                   1, 2.5, 5, 10, 30, 60, 300})
      .Observe(std::chrono::duration<double>(duration).count());
}

std::string Metrics::text(const ObjectStore& store) const {
  auto families = registry_.Collect();
  const NodeUse objects = store.cache().total();
  prometheus::MetricFamily kinds =
      gauge("lvmd_csi_controller_objects", "Number of LogicalVolumes in the driver's API group.");
  add(kinds, objects.volumes).label = {{.name = "kind", .value = "volume"}};
  add(kinds, objects.snapshots).label = {{.name = "kind", .value = "snapshot"}};
  families.push_back(std::move(kinds));
  prometheus::MetricFamily deleted = gauge("lvmd_csi_controller_deleted_nodes",
                                           "Number of nodes that have LogicalVolumes but no Node.");
  add(deleted, store.nodes().absent_count());
  families.push_back(std::move(deleted));
  prometheus::MetricFamily ready =
      gauge("lvmd_csi_controller_ready", "Whether the LogicalVolume and Node caches are in sync.");
  add(ready, store.is_ready() ? 1 : 0);
  families.push_back(std::move(ready));
  if (ages_ != nullptr && !ages_->schedules().empty()) add_ages(families, *ages_);
  if (moves_ != nullptr) add_moves(families, *moves_);
  return prometheus::TextSerializer{}.Serialize(families);
}

http::Pages make_pages(const ObjectStore& store, const Metrics& metrics) {
  http::Pages pages;
  pages["/healthz"] = [] { return http::Page{.text = "alive\n"}; };
  pages["/readyz"] = [&store] {
    if (store.is_ready()) return http::Page{.text = "ready\n"};
    return http::Page{.is_ok = false,
                      .text = "the LogicalVolume and Node caches are not in sync\n"};
  };
  pages["/metrics"] = [&store, &metrics] {
    return http::Page{.text = metrics.text(store), .type = http::kMetricsContentType};
  };
  return pages;
}

}  // namespace lvmd::controller
