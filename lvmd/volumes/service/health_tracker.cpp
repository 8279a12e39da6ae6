#include "lvmd/volumes/service/health_tracker.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <span>
#include <utility>

#include "lib/base/clock.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/volumes/service/conditions.hpp"

namespace lvmd::volumes {
namespace {

// Formats the names as "a, b, c and 4 more".
std::string list(const std::vector<std::string>& names) {
  constexpr std::size_t kMostNames = 5;
  const std::size_t shown = std::min(names.size(), kMostNames);
  std::string text = fmt::format("{}", fmt::join(std::span{names}.first(shown), ", "));
  if (names.size() > shown) text += fmt::format(" and {} more", names.size() - shown);
  return text;
}

// Returns the names of the VG's configured thin pools for which `condition` holds, each once.
template <typename Condition>
std::vector<std::string> pools_of(const model::VolumeGroup& group,
                                  const model::ClassCatalog& catalog, const Condition& condition) {
  std::vector<std::string> pools;
  for (const model::DeviceClass& device_class : catalog.device_classes) {
    if (device_class.volume_group != group.name || !device_class.thin_pool) continue;
    const model::LogicalVolume* const pool = group.find(device_class.thin_pool->name);
    if (pool != nullptr && std::invoke(condition, *pool) &&
        !std::ranges::contains(pools, pool->name))
      pools.push_back(pool->name);
  }
  return pools;
}

// LVM creates no thin volume once less than 4 MiB and less than a quarter of the metadata are free.
bool lacks_metadata_space(const model::VolumeGroup& group, const model::LogicalVolume& pool) {
  const model::LogicalVolume* const metadata = group.find(pool.name + "_tmeta");
  if (metadata == nullptr || !pool.usage) return false;
  const double free = 1 - (pool.usage->metadata_percent / 100);
  constexpr double kMinFreeFraction = 0.25;
  constexpr double kMinFreeBytes = 4 << 20;
  return free <= kMinFreeFraction &&
         free * static_cast<double>(metadata->size.value) <= kMinFreeBytes;
}

// Describes the first problem of a volume that no warning of the group explains. gRPC's metadata
// has no room for more.
std::string volume_warning(const model::VolumeGroup& group, const std::string& explained) {
  model::Condition first;
  std::vector<std::string> names;
  for (const model::LogicalVolume& lv : group.logical_volumes) {
    const auto condition = reported_condition(group, lv, /*is_changing=*/true);
    if (!condition || explained.contains(condition->message)) continue;
    if (condition->state > first.state) {
      first = *condition;
      names.clear();
    }
    if (condition->message == first.message) names.push_back(lv.name);
  }
  if (names.empty()) return {};
  return fmt::format("volume group {} has {} volumes ({}): {}", group.name, to_string(first.state),
                     list(names), first.message);
}
}  // namespace

std::vector<std::string> unmonitored_pools(const model::VolumeGroup& group,
                                           const model::ClassCatalog& catalog) {
  return pools_of(group, catalog, [&group](const model::LogicalVolume& pool) {
    return group.unmonitored_pools &&
           std::ranges::binary_search(*group.unmonitored_pools, pool.name);
  });
}

std::vector<GroupWarning> find_warnings(const model::VolumeGroup& group,
                                        const model::ClassCatalog& catalog) {
  std::vector<GroupWarning> warnings;
  auto degraded = model::degraded_volumes(group);
  std::erase_if(degraded, [&group](const std::string& name) {
    return group.find(name)->disk_access == model::DiskAccess::kStale;
  });
  if (!degraded.empty())
    warnings.push_back(
        {.subject = "degraded volumes",
         .text = fmt::format("volume group {} has degraded volumes ({}): {}", group.name,
                             list(degraded),
                             condition_of(group, *group.find(degraded.front())).message)});
  for (const model::PhysicalVolume& pv : group.physical_volumes)
    if (model::Condition disk = condition_of(group, pv); !disk.is_healthy() && !pv.has_failed_leg)
      warnings.push_back({.subject = "disk " + pv.id, .text = std::move(disk.message)});
    else if (pv.array_finding.health == model::ArrayHealth::kNotice)
      warnings.push_back({.subject = "array of " + pv.id, .text = pv.array_finding.message});
  if (const auto syncing = model::out_of_sync_volumes(group); !syncing.empty())
    warnings.push_back(
        {.subject = "volumes out of sync",
         .text = fmt::format("volume group {} has volumes whose copies are not in sync "
                             "yet: {}; check the progress of the synchronization (lvs -a -o "
                             "name,sync_percent,raid_sync_action {})",
                             group.name, list(syncing), group.name)});
  for (const std::string& pool : pools_of(group, catalog, [&](const model::LogicalVolume& each) {
         const std::string_view reason = condition_of(group, each).reason;
         return reason == "MetadataNotMirrored" || reason == model::kCopiesDiffer ||
                reason == "LegsShareDisk";
       }))
    warnings.push_back({.subject = fmt::format("mirror of {}", pool),
                        .text = condition_of(group, *group.find(pool)).message});
  for (const std::string& pool : pools_of(group, catalog, &model::is_out_of_data_space))
    warnings.push_back({.subject = fmt::format("data space of {}", pool),
                        .text = condition_of(group, *group.find(pool)).message});
  for (const std::string& pool : pools_of(group, catalog, [&](const model::LogicalVolume& each) {
         return lacks_metadata_space(group, each);
       }))
    warnings.push_back(
        {.subject = fmt::format("metadata space of {}", pool),
         .text = fmt::format("the metadata of thin pool {0}/{1} is too full for new volumes and "
                             "snapshots: extend it (lvextend --poolmetadatasize +64M {0}/{1})",
                             group.name, pool)});
  for (const model::ThinPoolTarget* pool : model::autoextended_pools(catalog, group.name))
    if (std::string obstacle = model::next_extension(group, *pool).obstacle; !obstacle.empty())
      warnings.push_back(
          {.subject = fmt::format("extension of {}", pool->name), .text = std::move(obstacle)});
  for (const std::string& pool : unmonitored_pools(group, catalog))
    warnings.push_back(
        {.subject = fmt::format("monitoring of {}", pool),
         .text = fmt::format("dmeventd does not monitor thin pool {0}/{1}, so nothing extends it "
                             "before it is full: run `lvchange --monitor y {0}/{1}`. lvmd checks "
                             "it again at the next change of the volume group",
                             group.name, pool)});
  for (const std::string& pool : pools_of(group, catalog, &model::skips_zeroing))
    warnings.push_back(
        {.subject = fmt::format("zeroing of {}", pool),
         .text = fmt::format("thin pool {0}/{1} does not zero new chunks, so a volume can show "
                             "the data of removed volumes: run `lvchange -Zy {0}/{1}`",
                             group.name, pool)});
  if (model::is_metadata_nearly_full(group))
    warnings.push_back(
        {.subject = "metadata area",
         .text =
             fmt::format("the metadata area of volume group {} is nearly full: {} of {} bytes "
                         "are left; remove volumes or tags, or add a PV with a larger area "
                         "(pvcreate --metadatasize)",
                         group.name, group.copies.free.value, group.copies.max_text_size.value)});
  if (group.copies.damaged)
    for (const std::string& copy : *group.copies.damaged)
      warnings.push_back(
          {.subject = fmt::format("metadata copy {}", copy),
           .text = fmt::format("volume group {} has a damaged copy of its metadata ({}): check "
                               "that disk, then repair the copy with `vgck --updatemetadata {}`, "
                               "or pvck --repairtype metadata if that does not help",
                               group.name, copy, group.name)});
  return warnings;
}

namespace {

constexpr std::array<std::string_view, 3> kWholeServices{"", "proto.LVService", "proto.VGService"};

std::string service_name(std::string_view volume_group) {
  return fmt::format("vg/{}", volume_group);
}

HealthMessage message_of(HealthMessage::ServingStatus status) {
  HealthMessage message;
  message.set_status(status);
  return message;
}

void append(std::string& text, const std::string& part) {
  if (!text.empty() && !part.empty()) text += "; ";
  text += part;
}

}  // namespace

HealthTracker::HealthTracker(const ReadModel& read_model, Processes processes)
    : read_model_(read_model), processes_(std::move(processes)) {
  for (const std::string_view name : kWholeServices) services_.try_emplace(std::string{name});
  unknown_.publish([] { return message_of(HealthMessage::SERVICE_UNKNOWN); });
}

void HealthTracker::configure(std::shared_ptr<const model::ClassCatalog> catalog,
                              const std::vector<std::string>& volume_groups) {
  const std::lock_guard lock{mutex_};
  catalog_ = std::move(catalog);
  for (auto& [name, service] : services_) {
    if (service.volume_group.empty() || !service.configured) continue;
    service.configured = std::ranges::contains(volume_groups, service.volume_group);
    if (!service.configured)
      service.statuses.publish([] { return message_of(HealthMessage::SERVICE_UNKNOWN); });
  }
  bool is_new = false;
  for (const std::string& volume_group : volume_groups) {
    Service& service = services_[service_name(volume_group)];
    is_new = is_new || service.volume_group.empty();
    service.volume_group = volume_group;
    service.configured = true;
  }
  // A client may be watching a name that has just become known. Make it reconnect.
  if (is_new)
    unknown_.end_current(
        make_error(Code::kUnavailable,
                   "lvmd.yaml was reloaded with a new volume group: retry the call")
            .because(reason::kReloaded));
}

void HealthTracker::set_mount_warning(std::function<std::string(std::string_view)> warning) {
  const std::lock_guard lock{mutex_};
  mount_warning_ = std::move(warning);
}

std::string HealthTracker::stuck_step_of(const std::string& volume_group) const {
  const auto now = monotonic_now();
  if (const auto step = processes_.observer_step(volume_group); step && step->is_stuck(now))
    return fmt::format(
        "a device of volume group {} does not respond: \"{}\" has not ended within {} s. "
        "Check the kernel log, unless `lvmctl disk` is changing the group; lvmd continues when the "
        "device responds",
        volume_group, step->what, step->limit->count());
  if (const auto step = processes_.worker_step(volume_group); step && step->is_stuck(now))
    return fmt::format(
        "the worker of volume group {} is stuck: \"{}\" has not "
        "ended within {} s",
        volume_group, step->what, step->limit->count());
  return {};
}

std::string HealthTracker::problem_of(const std::string& volume_group) const {
  if (std::string stuck = stuck_step_of(volume_group); !stuck.empty()) return stuck;
  const auto group = read_model_.group(volume_group);
  if (!group) return group.error().message;
  if (const auto complete = model::check_complete(**group); !complete)
    return complete.error().message;
  for (const model::DeviceClass& device_class : catalog_->device_classes) {
    if (device_class.volume_group != volume_group) continue;
    if (const auto usable = model::check_pool_usable(**group, device_class); !usable)
      return usable.error().message;
  }
  if (!processes_.worker_connected(volume_group))
    return fmt::format("the worker of volume group {} is not running", volume_group);
  return {};
}

void HealthTracker::set(Service& service, std::string problem) {
  service.problem = std::move(problem);
  const auto status = service.problem.empty() ? HealthMessage::SERVING : HealthMessage::NOT_SERVING;
  service.statuses.publish([status] { return message_of(status); });
}

void HealthTracker::update_warnings(Service& service) const {
  const auto group = read_model_.group(service.volume_group);
  // While the VG cannot be read, keep the last warnings.
  if (!group) return;
  update_volumes_without_class(service, **group);
  const std::vector<GroupWarning> before =
      std::exchange(service.warnings, find_warnings(**group, *catalog_));
  const auto is_among = [](const std::vector<GroupWarning>& warnings, const GroupWarning& warning) {
    return std::ranges::contains(warnings, warning.subject, &GroupWarning::subject);
  };
  for (const GroupWarning& warning : service.warnings)
    if (!is_among(before, warning)) log::warning(warning.text, {{log::kVg, service.volume_group}});
  for (const GroupWarning& warning : before)
    if (!is_among(service.warnings, warning))
      log::notice(fmt::format("volume group {}: warning resolved: {}", service.volume_group,
                              warning.subject),
                  {{log::kVg, service.volume_group}});
  const std::string known = std::exchange(service.id, (*group)->id);
  if (!known.empty() && known != service.id)
    log::warning(fmt::format("volume group {} was replaced by another group of the same name: its "
                             "UUID is now {} instead of {}",
                             service.volume_group, service.id, known),
                 {{log::kVg, service.volume_group}});
}

void HealthTracker::update_volumes_without_class(Service& service,
                                                 const model::VolumeGroup& group) const {
  const VolumesWithoutClass before =
      std::exchange(service.without_class, find_volumes_without_class(group, *catalog_));
  const bool is_new = std::ranges::any_of(service.without_class, [&before](const auto& entry) {
    return !before.contains(entry.first);
  });
  if (is_new)
    log::warning(fmt::format("volume group {} has {}", service.volume_group,
                             describe(service.without_class)),
                 {{log::kVg, service.volume_group}});
}

void HealthTracker::refresh_group(Service& service) {
  const std::string& name = service.volume_group;
  std::string problem = problem_of(name);
  if (problem != service.problem) {
    if (problem.empty())
      log::notice(fmt::format("volume group {} is healthy", name), {{log::kVg, name}});
    else
      log::warning(fmt::format("volume group {} is not healthy: {}", name, problem),
                   {{log::kVg, name}});
  }
  set(service, std::move(problem));
  update_warnings(service);
}

void HealthTracker::refresh() {
  const std::lock_guard lock{mutex_};
  if (catalog_ == nullptr) return;
  std::string whole;
  for (auto& [name, service] : services_) {
    if (service.volume_group.empty() || !service.configured) continue;
    refresh_group(service);
    if (whole.empty()) whole = service.problem;
  }
  for (const std::string_view name : kWholeServices) set(services_.find(name)->second, whole);
}

std::string HealthTracker::staleness_warning(const std::string& volume_group) const {
  const auto state = read_model_.find(volume_group);
  if (state == nullptr) return {};
  const bool observed = processes_.observer_connected(volume_group);
  const bool reported = state->group && state->group->source == model::StateSource::kReport;
  if (observed && !reported) return {};
  const auto age =
      std::chrono::duration_cast<std::chrono::seconds>(monotonic_now() - state->observed_at);
  return fmt::format(
      "{}, and the state of volume group {} is {} s old",
      observed ? "lvmd must read this volume group with LVM's reporting commands, which is slow"
               : "the observer is not running, so lvmd does not detect manual LVM changes",
      volume_group, age.count());
}

std::string HealthTracker::warnings_of(const Service& service) const {
  std::string warning = describe(service.without_class);
  if (!warning.empty())
    warning = fmt::format("volume group {} has {}", service.volume_group, warning);
  for (const GroupWarning& known : service.warnings) append(warning, known.text);
  if (const auto group = read_model_.group(service.volume_group))
    append(warning, volume_warning(**group, warning));
  if (mount_warning_) append(warning, mount_warning_(service.volume_group));
  // gRPC metadata is small, so report only the first failure. The log has all of them.
  if (const auto failures = processes_.worker_warnings(service.volume_group); !failures.empty()) {
    append(warning, failures.front());
    if (failures.size() > 1)
      append(warning,
             fmt::format("see the log for {} more volumes with problems", failures.size() - 1));
  }
  append(warning, processes_.erasure(service.volume_group));
  append(warning, staleness_warning(service.volume_group));
  if (const auto step = processes_.worker_step(service.volume_group);
      step && !step->limit && monotonic_now() - step->since > kStuckAfter)
    append(
        warning,
        fmt::format(
            "\"{}\" has been running for {} s, and volume group {} accepts no "
            "changes meanwhile",
            step->what,
            std::chrono::duration_cast<std::chrono::seconds>(monotonic_now() - step->since).count(),
            service.volume_group));
  return warning;
}

Result<server::HealthReport> HealthTracker::check(std::string_view service) const {
  const std::lock_guard lock{mutex_};
  const auto found = services_.find(service);
  if (found == services_.end() || !found->second.configured)
    return fail(Code::kNotFound, "there is no health service \"{}\"", service);
  if (!found->second.problem.empty())
    return server::HealthReport{.serves = false, .reason = found->second.problem};
  if (!found->second.volume_group.empty())
    return server::HealthReport{.serves = true, .reason = warnings_of(found->second)};
  server::HealthReport report{.serves = true, .reason = {}};
  for (const auto& [name, other] : services_)
    if (!other.volume_group.empty() && other.configured) append(report.reason, warnings_of(other));
  return report;
}

server::Broadcast<HealthMessage>& HealthTracker::statuses(std::string_view service) {
  const std::lock_guard lock{mutex_};
  const auto found = services_.find(service);
  return found == services_.end() ? unknown_ : found->second.statuses;
}

void HealthTracker::end(const Error& reason) {
  const std::lock_guard lock{mutex_};
  for (auto& [name, service] : services_) service.statuses.end(reason);
  unknown_.end(reason);
}

}  // namespace lvmd::volumes
