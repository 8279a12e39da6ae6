#include "lvmd/volumes/service/state_metrics.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>

#include "lib/base/attributes.hpp"
#include "lib/base/disks.hpp"
#include "lib/base/parse_number.hpp"
#include "lvmd/cgroup/io_max.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/service/conditions.hpp"
#include "lvmd/volumes/service/health_tracker.hpp"
#include "lvmd/volumes/service/responses.hpp"

namespace lvmd::volumes {
namespace {

using Labels = std::vector<prometheus::ClientMetric::Label>;

class Gauges {
 public:
  Gauges(const char* name, const char* help)
      : family_{.name = name, .help = help, .type = prometheus::MetricType::Gauge, .metric = {}} {}

  void add(Labels labels, double value) {
    prometheus::ClientMetric& metric = family_.metric.emplace_back();
    metric.label = std::move(labels);
    metric.gauge.value = value;
  }
  void add(Labels labels, std::uint64_t value) {
    add(std::move(labels), static_cast<double>(value));
  }

  void move_to(std::vector<prometheus::MetricFamily>& families) {
    if (!family_.metric.empty()) families.push_back(std::move(family_));
  }

 private:
  prometheus::MetricFamily family_;
};

Labels class_labels(const std::string& node, const std::string& device_class) {
  return {{.name = "node", .value = node}, {.name = "device_class", .value = device_class}};
}

// Derives TopoLVM's node metrics from the Watch message. For an unusable pool, which Watch omits,
// reports the size and the last known usage.
void add_classes(const model::ClassCatalog& catalog, const ReadModel& read_model,
                 const std::string& node, std::vector<prometheus::MetricFamily>& families) {
  const proto::WatchResponse state = watch_response(catalog, read_model);
  Gauges size{"topolvm_volumegroup_size_bytes", "Size of the device class's volume group."};
  Gauges available{"topolvm_volumegroup_available_bytes",
                   "Bytes available in the device class; for a thin class, free bytes in its VG."};
  Gauges data{"topolvm_thinpool_data_percent", "Usage of the pool's data space in percent."};
  Gauges metadata{"topolvm_thinpool_metadata_percent",
                  "Usage of the pool's metadata space in percent."};
  Gauges pool_size{"topolvm_thinpool_size_bytes", "Size of the pool's data space."};
  Gauges provisionable{"topolvm_thinpool_overprovisioned_available",
                       "Virtual bytes that the pool can still provision to new volumes."};
  for (const proto::WatchItem& item : state.items()) {
    const Labels labels = class_labels(node, item.device_class());
    size.add(labels, item.size_bytes());
    available.add(labels, item.free_bytes());
    if (!item.has_thin_pool()) continue;
    data.add(labels, item.thin_pool().data_percent());
    metadata.add(labels, item.thin_pool().metadata_percent());
    pool_size.add(labels, item.thin_pool().size_bytes());
    provisionable.add(labels, item.thin_pool().overprovision_bytes());
  }
  for (const model::DeviceClass& device_class : catalog.device_classes) {
    const auto group = read_model.group(device_class.volume_group);
    if (!device_class.thin_pool || !group || model::available(**group, device_class)) continue;
    const auto pool = model::find_thin_pool(**group, *device_class.thin_pool);
    if (!pool) continue;
    const Labels labels = class_labels(node, device_class.name);
    pool_size.add(labels, (*pool)->size.value);
    if (const auto usage = read_model.last_usage(device_class.volume_group, (*pool)->name)) {
      data.add(labels, usage->data_percent);
      metadata.add(labels, usage->metadata_percent);
    }
  }
  for (Gauges* const gauges : {&size, &available, &data, &metadata, &pool_size, &provisionable})
    gauges->move_to(families);
}

std::string_view state_of_pool(const model::VolumeGroup& group, const model::ThinPoolTarget& pool) {
  const auto found = model::find_thin_pool(group, pool);
  return found ? model::state_of_pool(**found) : "missing";
}

// Skips the pools of a VG that cannot be read.
void add_pool_states(const model::ClassCatalog& catalog, const ReadModel& read_model,
                     std::vector<prometheus::MetricFamily>& families) {
  constexpr std::array<std::string_view, 9> kStates{
      "ok",    "out_of_data_space",       "read_only", "needs_check", "failed",
      "error", "transaction_id_mismatch", "inactive",  "missing"};
  Gauges states{"lvmd_thin_pool_state",
                "1 for the current state of the class's thin pool, 0 for the others."};
  for (const model::DeviceClass& device_class : catalog.device_classes) {
    const auto group = read_model.group(device_class.volume_group);
    if (!device_class.thin_pool || !group) continue;
    const std::string_view now = state_of_pool(**group, *device_class.thin_pool);
    for (const std::string_view state : kStates)
      states.add({{.name = "device_class", .value = device_class.name},
                  {.name = "state", .value = std::string{state}}},
                 state == now ? 1.0 : 0.0);
  }
  states.move_to(families);
}

void add_features(const model::ClassCatalog& catalog, const ReadModel& read_model,
                  const std::vector<GroupActivity>& groups,
                  std::vector<prometheus::MetricFamily>& families) {
  Gauges users{"lvmd_volume_group_feature_volumes", "Volumes that use an optional feature."};
  Gauges blocked{"lvmd_volume_group_blocked_pools",
                 "Thin pools that have reached their threshold and cannot grow."};
  Gauges unenforced{"lvmd_volume_group_unenforced_volumes",
                    "Volumes whose IO limits are not in force."};
  Gauges kept{"lvmd_volume_group_kept_volumes", "Removed volumes that lvmd still keeps."};
  const cgroup::IoMax limits{catalog.io_cgroups};
  for (const GroupActivity& activity : groups) {
    const auto group = read_model.group(activity.volume_group);
    if (!group) continue;
    const prometheus::ClientMetric::Label label{.name = "volume_group",
                                                .value = activity.volume_group};
    blocked.add({label}, std::uint64_t{model::count_blocked_pools(**group, catalog)});
    unenforced.add({label}, std::uint64_t{limits.count_problems(**group)});
    kept.add({label}, static_cast<std::uint64_t>(
                          std::ranges::count_if((*group)->logical_volumes, model::is_kept)));
    std::map<std::string_view, std::uint64_t> counts;
    for (const model::LogicalVolume& lv : (*group)->logical_volumes)
      for (const std::string_view name :
           features_of(model::attributes_of(lv.tags), !model::io_limits_of(lv).is_unlimited()))
        ++counts[name];
    for (const std::string_view name : all_features())
      users.add({label, {.name = "feature", .value = std::string{name}}}, counts[name]);
  }
  for (Gauges* const gauges : {&users, &blocked, &unenforced, &kept}) gauges->move_to(families);
}

void add_conditions(const ReadModel& read_model, const std::vector<GroupActivity>& groups,
                    std::vector<prometheus::MetricFamily>& families) {
  Gauges conditions{"lvmd_conditions", "Disks, thin pools and volumes by their condition."};
  Gauges scrubbed{"lvmd_volume_group_last_scrub_timestamp_seconds",
                  "Unix time at which the last complete scrub of the mirrors ended."};
  for (const GroupActivity& activity : groups) {
    const auto group = read_model.group(activity.volume_group);
    if (!group) continue;
    std::map<std::array<std::string, 3>, std::uint64_t> counts;
    const auto count = [&counts](const char* kind, const model::Condition& condition) {
      ++counts[{kind, std::string{to_string(condition.state)}, std::string{condition.reason}}];
    };
    for (const model::PhysicalVolume& pv : (*group)->physical_volumes)
      count("disk", condition_of(**group, pv));
    for (const model::LogicalVolume& lv : (*group)->logical_volumes)
      if (lv.role == model::LvRole::kThinPool)
        count("pool", condition_of(**group, lv));
      else if (const auto condition = reported_condition(**group, lv, /*is_changing=*/false))
        count("volume", *condition);
    const prometheus::ClientMetric::Label label{.name = "volume_group",
                                                .value = activity.volume_group};
    for (const auto& [key, number] : counts)
      conditions.add({label,
                      {.name = "kind", .value = key[0]},
                      {.name = "state", .value = key[1]},
                      {.name = "reason", .value = key[2]}},
                     number);
    const auto& tags = (*group)->tags;
    const auto tag =
        std::ranges::find_if(tags, [](const auto& each) { return each.starts_with(kScrubbedTag); });
    if (tag != tags.end())
      scrubbed.add({label},
                   parse_number<std::uint64_t>(tag->substr(kScrubbedTag.size())).value_or(0));
  }
  for (Gauges* const gauges : {&conditions, &scrubbed}) gauges->move_to(families);
}

bool is_usable(const model::VolumeGroup& group, const model::ClassCatalog& catalog) {
  return std::ranges::any_of(catalog.device_classes, [&](const model::DeviceClass& device_class) {
    return device_class.volume_group == group.name && model::available(group, device_class);
  });
}

std::uint64_t missing_devices(const model::VolumeGroup& group) {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(group.physical_volumes, &model::PhysicalVolume::missing));
}

std::uint64_t visible_volumes(const model::VolumeGroup& group) {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(group.logical_volumes, &model::LogicalVolume::is_visible));
}

std::uint64_t volumes_without_class(const model::VolumeGroup& group,
                                    const model::ClassCatalog& catalog) {
  std::uint64_t count = 0;
  for (const auto& [name, volumes] : find_volumes_without_class(group, catalog)) count += volumes;
  return count;
}

}  // namespace

std::vector<prometheus::MetricFamily> state_metrics(const model::ClassCatalog& catalog,
                                                    const ReadModel& read_model,
                                                    const std::vector<GroupActivity>& groups,
                                                    const std::string& node, MonotonicTime now) {
  std::vector<prometheus::MetricFamily> families;
  add_classes(catalog, read_model, node, families);
  add_pool_states(catalog, read_model, families);
  add_features(catalog, read_model, groups, families);
  add_conditions(read_model, groups, families);
  Gauges usable{"lvmd_volume_group_usable",
                "1 if a volume can be created in any device class of the volume group, else 0."};
  Gauges size{"lvmd_volume_group_size_bytes", "Size of all extents of the volume group."};
  Gauges free{"lvmd_volume_group_free_bytes",
              "Size of the free extents of the volume group; spare-gb is not subtracted."};
  Gauges volumes{"lvmd_volume_group_logical_volumes",
                 "Volumes that lvs shows without -a, including thin pools."};
  Gauges without_class{"lvmd_volume_group_unclaimed_volumes",
                       "Volumes whose device class is no longer in lvmd.yaml."};
  Gauges missing{"lvmd_volume_group_missing_physical_volumes",
                 "Missing physical volumes of the group."};
  Gauges degraded{"lvmd_volume_group_degraded_volumes",
                  "Volumes with a missing RAID leg or physical volume."};
  Gauges syncing{"lvmd_volume_group_out_of_sync_volumes",
                 "RAID volumes and mirrors whose copies are not in sync."};
  Gauges unmonitored{"lvmd_volume_group_unmonitored_pools",
                     "Thin pools of the group's classes that dmeventd does not monitor."};
  Gauges text_size{"lvmd_volume_group_metadata_size_bytes",
                   "Maximum size of the volume group's LVM metadata."};
  Gauges text_free{"lvmd_volume_group_metadata_free_bytes",
                   "Remaining space for the volume group's LVM metadata."};
  Gauges damaged{"lvmd_volume_group_damaged_metadata_copies",
                 "Copies of the group's metadata that can't be read or are out of date."};
  Gauges age{"lvmd_state_age_seconds",
             "Time since the newest state was read; grows while nothing changes."};
  Gauges queue{"lvmd_changes_queued", "Queued or running changes of the volume group."};
  Gauges to_erase{"lvmd_erasure_remaining_bytes", "Bytes that remain to be erased."};
  Gauges failing{"lvmd_erasures_failing", "Erasures whose last attempt has failed."};
  for (const GroupActivity& activity : groups) {
    const Labels labels{{.name = "volume_group", .value = activity.volume_group}};
    queue.add(labels, static_cast<std::uint64_t>(activity.queued_changes));
    to_erase.add(labels, activity.erasure_remaining_bytes);
    failing.add(labels, activity.erasure_failures);
    const auto state = read_model.find(activity.volume_group);
    usable.add(labels,
               state != nullptr && state->group && is_usable(*state->group, catalog) ? 1.0 : 0.0);
    if (state == nullptr) continue;
    age.add(labels, std::chrono::duration<double>(now - state->observed_at).count());
    if (!state->group) continue;
    const model::VolumeGroup& group = *state->group;
    size.add(labels, group.size().value);
    free.add(labels, group.free().value);
    volumes.add(labels, visible_volumes(group));
    without_class.add(labels, volumes_without_class(group, catalog));
    missing.add(labels, missing_devices(group));
    degraded.add(labels, std::uint64_t{model::degraded_volumes(group).size()});
    syncing.add(labels, std::uint64_t{model::out_of_sync_volumes(group).size()});
    unmonitored.add(labels, std::uint64_t{unmonitored_pools(group, catalog).size()});
    text_size.add(labels, group.copies.max_text_size.value);
    text_free.add(labels, group.copies.free.value);
    if (group.copies.damaged) damaged.add(labels, std::uint64_t{group.copies.damaged->size()});
  }
  for (Gauges* const gauges :
       {&usable, &size, &free, &volumes, &without_class, &missing, &degraded, &syncing,
        &unmonitored, &text_size, &text_free, &damaged, &age, &queue, &to_erase, &failing})
    gauges->move_to(families);
  return families;
}

}  // namespace lvmd::volumes
