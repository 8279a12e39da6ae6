#include "lvmd/volumes/worker/plan/revert.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <span>
#include <utility>

#include "lib/base/reason.hpp"
#include "lib/base/timestamp.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/request_rules.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"

namespace lvmd::volumes::worker {
namespace {

// The time of a request may differ from the host's clock by at most this much.
constexpr std::int64_t kRevertValiditySeconds = 120;
// LVM accepts at most 63 arguments, and the command needs some of them for other purposes.
constexpr std::size_t kTagsPerCommand = 48;

std::string reverted_tag(const RevertRequest& request) {
  return model::private_tag(model::kRevertedKey, request.request_time + "/" + request.snapshot);
}

bool is_snapshot_of(const model::LogicalVolume& other, const model::LogicalVolume& lv) {
  if (other.writable || other.pool != lv.pool || model::has_reserved_name(other)) return false;
  // A revert replaces the origin, so only the lineage identifies the snapshots from before it.
  return other.origin == lv.name || model::lineage_of(other) == model::lineage_of(lv);
}

Result<const model::LogicalVolume*> find_own_snapshot(const model::VolumeGroup& group,
                                                      const model::LogicalVolume& lv,
                                                      const std::string& name) {
  if (lv.role != model::LvRole::kThin || !lv.writable)
    return fail(Code::kFailedPrecondition,
                "volume {} is {}, but only a writable thin volume can be reverted", lv.name,
                lv.writable ? "thick" : "read-only")
        .because(lv.writable ? reason::kSourceNotThin : reason::kVolumeReadOnly);
  const model::LogicalVolume* const snapshot = group.find(name);
  if (snapshot == nullptr)
    return fail(Code::kNotFound,
                "volume group {} has no snapshot {}. If it is a backup, restore it to a new volume",
                group.name, name)
        .because(reason::kSourceNotFound)
        .about("snapshot", name);
  if (!is_snapshot_of(*snapshot, lv))
    return fail(Code::kFailedPrecondition, "{} is not a read-only snapshot of volume {}", name,
                lv.name)
        .because(reason::kNotOwnSnapshot)
        .about("snapshot", name);
  if (snapshot->size > lv.size)
    return fail(Code::kOutOfRange, "snapshot {} has {} bytes: expand volume {} to that size first",
                name, model::usable_size(*snapshot).value, lv.name)
        .because(reason::kSmallerThanSource);
  // LVM would skip the message that creates the copy, and damage the pool (ADR 29).
  if (snapshot->device && snapshot->device->suspended)
    return fail(Code::kUnavailable, "snapshot {} is suspended: try again", name);
  return snapshot;
}

bool is_outdated_by_revert(std::string_view key) {
  return key == model::kModeKey || key == model::kFileSystemKey || key == model::kRevertedKey ||
         key == model::kLineageKey || key == model::kDamagedKey;
}

// The volume keeps its tags, except those that describe its content.
std::vector<std::string> tags_after(const model::LogicalVolume& lv,
                                    const model::LogicalVolume& snapshot,
                                    const RevertRequest& request) {
  model::ContentRecord content = model::content_of(snapshot);
  if (model::content_of(lv).mode == model::VolumeMode::kBlock)
    content.mode = model::VolumeMode::kBlock;
  std::vector<std::string> tags = model::content_tags(content);
  tags.push_back(reverted_tag(request));
  tags.push_back(model::private_tag(model::kLineageKey, model::lineage_of(lv)));
  for (const std::string& tag : lv.tags)
    if (!is_outdated_by_revert(model::private_key(tag))) tags.push_back(tag);
  return tags;
}

// lvm.conf(5): thin_pool_autoextend_threshold is at least 50.
bool may_exceed_threshold(const model::LogicalVolume& pool) {
  constexpr double kLowestThreshold = 50;
  return model::is_out_of_data_space(pool) ||
         (pool.usage &&
          std::max(pool.usage->data_percent, pool.usage->metadata_percent) >= kLowestThreshold);
}

// Builds the inactive replacement.
void add_copy(Plan& plan, const model::VolumeGroup& group, const model::LogicalVolume& lv,
              const model::LogicalVolume& snapshot, std::span<const std::string> tags) {
  const std::string name = model::replacement_name(group.seqno);
  lvm::LvmCommand copy{"lvcreate"};
  copy.flag("-y").flag("-s").option("-k", "n").option("-a", "n").option("-p", "rw");
  copy.option("-n", name).operand(fmt::format("{}/{}", group.name, snapshot.name));
  copy.flushed_by_caller();
  const model::LogicalVolume& pool = *group.find(lv.pool);
  const std::string path = fmt::format("{}/{}", group.name, pool.name);
  const lvm::LvmCommand refresh = refresh_command(path, pool).flushed_by_caller();
  // LVM creates nothing in a pool that reports that it is full, although a revert allocates no data
  // and may free some. A new table clears that report until the next write fails. LVM loads only a
  // table that differs, so this refresh has an unusual threshold.
  if (model::is_out_of_data_space(pool)) {
    constexpr int kUnusualPercent = 53;
    plan.commands.push_back(activate_command(path, pool));
    plan.commands.push_back(lvm::LvmCommand{refresh}.with_pool_threshold(kUnusualPercent));
  }
  // LVM also creates nothing in a pool whose usage is above the threshold of lvm.conf. So the copy
  // runs with a threshold of 100 %, and the refresh then restores the configured one.
  if (may_exceed_threshold(pool)) {
    plan.commands.push_back(copy.with_pool_threshold(100));
    plan.commands.push_back(refresh);
  } else {
    plan.commands.push_back(copy);
  }
  if (snapshot.size < lv.size)
    plan.commands.push_back(resize_command(
        group.name, name, {lv.size.value / group.extent_size.value}, /*udev_sync=*/true));
  for (std::size_t at = 0; at < tags.size(); at += kTagsPerCommand)
    plan.commands.push_back(tags_command(
        group.name, name, tags.subspan(at, std::min(kTagsPerCommand, tags.size() - at)), {}));
}

}  // namespace

bool is_reverted(const model::LogicalVolume& lv, const RevertRequest& request) {
  return std::ranges::contains(lv.tags, reverted_tag(request));
}

Result<Plan> plan_revert_attempt(const model::VolumeGroup& group,
                                 const model::ClassCatalog& catalog, const RevertRequest& request) {
  RETURN_IF_ERROR(model::check_revert(request.snapshot, request.request_time));
  ASSIGN_OR_RETURN(const auto lv, find_volume(group, catalog, request.device_class, request.name));
  if (is_reverted(*lv, request)) return Plan{};
  const auto refuse = [&request](std::string_view why) {
    return fail(Code::kFailedPrecondition,
                "the request of {} {}, so volume {} is unchanged: make a new request",
                request.request_time, why, request.name)
        .because(reason::kRequestExpired)
        .about("request_time", request.request_time);
  };
  const UnixTime time = parse_time(request.request_time).value_or(UnixTime{});
  const auto last = parse_time(model::find_value(lv->tags, model::kRevertKey).value_or(""));
  // A recorded time in the future is ignored, because it is from a clock that was corrected since.
  const bool is_last_plausible = last && last->seconds <= request.now + kRevertValiditySeconds;
  if (is_last_plausible && time <= *last) return refuse("is not newer than the last attempt");
  if (std::abs(time.seconds - request.now) > kRevertValiditySeconds)
    return refuse("is not within two minutes of the host's clock");
  return plan_tags(group, catalog,
                   {.name = request.name,
                    .device_class = request.device_class,
                    .add = {model::private_tag(model::kRevertKey, request.request_time)},
                    .replace = {std::string{model::kRevertKey}}});
}

Result<Plan> plan_revert(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                         const RevertRequest& request) {
  ASSIGN_OR_RETURN(const auto lv, find_volume(group, catalog, request.device_class, request.name));
  ASSIGN_OR_RETURN(const auto snapshot, find_own_snapshot(group, *lv, request.snapshot));
  // The accepted target of a move returns to its last complete round [P-MOVE-8].
  if (!model::find_value(lv->tags, model::kAcceptedKey))
    RETURN_IF_ERROR(model::check_restored("name", *lv));
  RETURN_IF_ERROR(check_no_dependents(group, *lv));
  if (model::find_value(snapshot->tags, model::kDamagedKey))
    RETURN_IF_ERROR(model::check_accessible(group, *snapshot));
  RETURN_IF_ERROR(check_reloadable(group, *snapshot));
  RETURN_IF_ERROR(model::check_complete(group));
  const std::vector<std::string> tags = tags_after(*lv, *snapshot, request);
  Plan plan{
      .commands = {},
      .intent = {.kind = Intent::Kind::kRevert,
                 .volume = lv->name,
                 .vg_id = group.id,
                 .seqno = group.seqno,
                 .lv_id = lv->id,
                 .creation = {.device_class = request.device_class,
                              .size = lv->size,
                              .source = snapshot->name},
                 .erase = erase_for(group, *catalog.find_device_class(request.device_class), *lv)},
      .metadata_increase = model::max_metadata_bytes(tags, 1)};
  RETURN_IF_ERROR(model::check_metadata_space(group, plan.metadata_increase));

  // The deactivation comes first. It fails if the volume has been opened since the check, and
  // nothing can open the volume afterwards.
  const std::string path = fmt::format("{}/{}", group.name, lv->name);
  plan.commands.push_back(deactivate_command(path));
  add_copy(plan, group, *lv, *snapshot, tags);
  const std::vector lineage{model::private_tag(model::kLineageKey, model::lineage_of(*lv))};
  for (const model::LogicalVolume& other : group.logical_volumes)
    if (is_snapshot_of(other, *lv) && !model::find_value(other.tags, model::kLineageKey))
      plan.commands.push_back(tags_command(group.name, other.name, lineage, {}));
  for (lvm::LvmCommand& command : removal_commands(group, *lv, plan.intent.erase))
    plan.commands.push_back(std::move(command));
  plan.commands.push_back(replace_command(group.name, plan.intent));
  plan.commands.push_back(activate_command(path, *lv));
  for (const lvm::LvmCommand& command : plan.commands) RETURN_IF_ERROR(command.line());
  return plan;
}

lvm::LvmCommand replace_command(const std::string& group, const Intent& intent) {
  return lvm::LvmCommand{"lvrename"}
      .operand(fmt::format("{}/{}", group, model::replacement_name(intent.seqno)))
      .operand(fmt::format("{}/{}", group, intent.volume));
}

}  // namespace lvmd::volumes::worker
