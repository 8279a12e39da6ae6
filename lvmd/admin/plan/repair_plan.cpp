#include "lvmd/admin/plan/repair_plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "lvmd/admin/plan/disk_plan.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::admin {
namespace {

constexpr const char* kRepairTag = "lvmctl-repair";
constexpr const char* kTemporaryPool = "lvmctl-repair-spare";

// thin_restore fills its leaves only by half, which takes 33 bytes for a mapping. The rest is for
// the counts of references, and for the kernel's next writes.
constexpr std::uint64_t kBytesPerRestoredMapping = 64;
// The largest metadata LV that LVM creates for a thin pool.
constexpr model::Bytes kLargestMetadata{16192 * kMiB};

model::Bytes metadata_size(const GroupState& state, const std::string& pool) {
  const model::LogicalVolume* const metadata = state.group.find(pool + "_tmeta");
  return metadata != nullptr ? metadata->size : model::Bytes{};
}

// LVM writes the new metadata to its spare LV, which it first creates or extends.
Status check_room_for_metadata(const GroupState& state, model::Bytes needed) {
  model::Bytes room{};
  for (const model::PhysicalVolume& pv : state.group.physical_volumes)
    if (pv.allocatable && !pv.missing)
      room.value += to_bytes(pv.free, state.group.extent_size).value;
  for (const model::LogicalVolume& lv : state.group.logical_volumes)
    if (lv.is_pool_spare() && !is_lost(lv)) room.value += lv.size.value;
  if (room >= needed) return {};
  return fail(Code::kResourceExhausted,
              "the repair needs {} more for a copy of the metadata: remove the old metadata of an "
              "earlier repair or a thick volume, or add a disk with `lvmctl setup --disk`",
              cli::format_size(needed.value - room.value));
}

Result<Steps> plan_pool_repair(const GroupState& state, const model::LogicalVolume& pool,
                               const cli::RepairOptions& options) {
  using enum model::PoolHealth;
  const model::Condition condition = condition_of(state.group, pool);
  const auto health =
      pool.pool_condition ? std::optional{pool.pool_condition->health()} : std::nullopt;
  const bool has_only_mismatch =
      health == kTransactionMismatch && condition.reason != model::kThinPoolDamaged;
  if (is_lost(pool) || has_only_mismatch)
    return fail(Code::kFailedPrecondition, "{}", condition.message);
  std::vector<const model::LogicalVolume*> volumes;
  bool has_inactive = false;
  for (const model::LogicalVolume& lv : state.group.logical_volumes) {
    if (lv.pool != pool.name) continue;
    volumes.push_back(&lv);
    has_inactive = has_inactive || (!lv.is_active() && !lv.skips_activation());
  }
  const std::string path = state.path_of(pool.name);
  const std::string selection =
      fmt::format(R"(--select=vg_name="{}"&&pool_lv="{}")", state.name, pool.name);
  const bool works =
      (health == kOk || health == kOutOfDataSpace) && pool.disk_access < model::DiskAccess::kStale;
  Steps steps;
  if (!works || options.force) {
    RETURN_IF_ERROR(check_closed(state, volumes));
    RETURN_IF_ERROR(check_room_for_metadata(state, metadata_size(state, pool.name)));
    steps.push_back(
        {fmt::format("repair {}", pool.id),
         fmt::format(
             "Deactivate thin pool {0} and its {1} volumes, and check its metadata. If that "
             "is damaged, write a copy with all mappings that can be read, name the volumes "
             "that lose data, and keep the original as {0}_metaN{2}",
             path, volumes.size(),
             options.allows_old_commit
                 ? ". If the last state of the pool is lost, take an older one: volumes can "
                   "then lack writes, and can READ THE DATA OF OTHER VOLUMES"
                 : ""),
         {activation(false, selection), activation(false, path),
          action::RepairPool{pool.name, options.allows_old_commit}, activation(true, selection)}});
  } else if (has_inactive) {
    steps.push_back({"activate " + pool.id,
                     "Activate the volumes of thin pool " + path,
                     {activation(true, selection)}});
  }
  return steps;
}

Result<Steps> plan_acceptance(const GroupState& state, const model::LogicalVolume& lv) {
  if (lv.role == model::LvRole::kThinPool)
    return fail(Code::kInvalidArgument, "--accept takes a volume, and {} is a thin pool", lv.name);
  const auto damage = model::find_value(lv.tags, model::kDamagedKey);
  if (!damage) return Steps{};
  action::Lvm untag{{"lvchange", state.path_of(lv.name)}};
  for (const std::string_view kind : {model::kLostMappings, model::kOldCommit})
    untag.command.push_back("--deltag=" + model::private_tag(model::kDamagedKey, kind));
  return Steps{
      {"accept " + lv.id,
       fmt::format("Let pods and backups use {} again, although {}", state.path_of(lv.name),
                   *damage == model::kOldCommit
                       ? "it may lack writes and may have data of other volumes"
                       : "parts of it are lost"),
       {untag}}};
}

Status check_repairable(const GroupState& state, const model::LogicalVolume& lv, bool force) {
  const auto refuse = [&lv](const std::string& why) {
    return fail(Code::kFailedPrecondition, "cannot repair volume {}: {}", lv.name, why);
  };
  if (!model::is_managed(lv) && !force)
    return refuse("lvmd did not create it, so the host may need it: pass --force if it does not");
  const model::Condition condition = condition_of(state.group, lv);
  // The tools would take the IO errors of a full pool for damage.
  if (condition.is_unusable() || condition.reason == model::kThinPoolDegraded)
    return refuse(condition.message);
  if (model::content_of(lv).mode == model::VolumeMode::kBlock)
    return refuse("it is a raw block volume, so only its application knows the content");
  if (!lv.writable) return refuse("it is read-only: repair a clone of it");
  if (!model::check_restored("VOLUME", lv)) return refuse("its restore is not complete");
  return check_closed(state, {&lv});
}

// The error is a clause that says why no snapshot is possible.
Result<Step> plan_snapshot(const GroupState& state, const model::LogicalVolume& lv,
                           const std::string& name) {
  if (std::ranges::any_of(state.group.physical_volumes, &model::PhysicalVolume::missing))
    return fail(Code::kUnavailable, "LVM takes no snapshot while a disk is missing");
  action::Lvm create{{"lvcreate", "--snapshot", "--permission=r", "--setactivationskip=n",
                      "--addtag", kRepairTag, "--name", name, state.path_of(lv.name)}};
  for (const auto& tags : {model::content_tags(model::content_of(lv)),
                           model::attribute_tags(model::attributes_of(lv.tags))})
    for (const std::string& tag : tags) create.command.push_back("--addtag=" + tag);
  std::string description = fmt::format(
      "Keep the present state in the snapshot {0}. After you have checked the data, run `lvmctl "
      "remove --force {0}`",
      name);
  if (lv.pool.empty()) {
    // A repair rewrites only the metadata of the file system, so a small snapshot is enough.
    constexpr std::uint64_t kVolumeToSnapshotRatio = 32;
    const std::uint64_t bytes =
        std::max(lv.size.value / kVolumeToSnapshotRatio, std::min(lv.size.value, model::kGiB));
    if (2 * bytes > state.group.free().value)
      return fail(Code::kResourceExhausted, "the volume group lacks {} for a snapshot",
                  cli::format_size((2 * bytes) - state.group.free().value));
    create.command.push_back(fmt::format("--size={}b", bytes));
    description += "; until then, the volume is slower, and cannot be expanded or removed";
  }
  return Step{"snapshot " + lv.id, description, {create}};
}

Result<Steps> plan_file_system_repair(const GroupState& state, const model::LogicalVolume& lv,
                                      bool force, const std::string& snapshot_name) {
  RETURN_IF_ERROR(check_repairable(state, lv, force));
  Steps steps;
  std::string obstacle;
  if (state.group.find(snapshot_name) == nullptr) {
    const auto snapshot = plan_snapshot(state, lv, snapshot_name);
    if (snapshot) steps.push_back(*snapshot);
    if (!snapshot) obstacle = ". This cannot be undone, because " + snapshot.error().message;
  }
  steps.push_back({fmt::format("{} {}", obstacle.empty() ? "fsck" : "fsck-without-snapshot", lv.id),
                   fmt::format("Repair the file system of {}, which can remove damaged files{}",
                               lv.path, obstacle),
                   {action::RepairFileSystem{lv.name, obstacle.empty() || force}}});
  return steps;
}

}  // namespace

Result<RepairTarget> find_repair_target(std::span<const GroupState> states, std::string_view name) {
  std::string_view bare = name;
  if (bare.starts_with("/dev/")) bare.remove_prefix(std::string_view{"/dev/"}.size());
  std::vector<RepairTarget> found;
  std::vector<std::string> paths;
  for (const GroupState& state : states)
    for (const model::LogicalVolume& lv : state.group.logical_volumes) {
      const bool is_named =
          bare == lv.name || bare == state.path_of(lv.name) || bare == model::claim_of(lv.tags);
      if (!is_named || !state.exists || !lv.is_visible() || model::has_reserved_name(lv)) continue;
      found.push_back({state.name, lv.name, lv.id});
      paths.push_back(state.path_of(lv.name));
    }
  if (found.size() == 1) return found.front();
  if (!found.empty())
    return fail(Code::kInvalidArgument, "\"{}\" names several volumes or pools: pass one of {}",
                name, fmt::join(paths, ", "));
  return fail(
      Code::kNotFound,
      "there is no volume or thin pool \"{}\": `lvmctl list` shows the volumes, and a claim "
      "is written as NAMESPACE/NAME",
      name);
}

action::Lvm activation(bool is_active, const std::string& operand) {
  // Partial activation is safe, because the plan has checked that at most a RAID leg is missing.
  // With --clear-needs-check-flag, thin_check also frees leaked chunks.
  return {{"lvchange", "--yes", is_active ? "--activate=y" : "--activate=n",
           "--activationmode=partial", operand},
          R"(global{thin_check_options=["-q","--clear-needs-check-flag"]})"};
}

Result<Steps> plan_repair(const GroupState& state, const RepairTarget& target,
                          const cli::RepairOptions& options, const std::string& snapshot) {
  RETURN_IF_ERROR(model::check_current(state.group));
  const model::LogicalVolume* const lv = state.group.find(target.name);
  if (!state.exists || lv == nullptr || lv->id != target.id)
    return fail(Code::kNotFound, "{} has been removed or replaced", state.path_of(target.name));
  if (options.accepts) return plan_acceptance(state, *lv);
  if (lv->role != model::LvRole::kThinPool)
    return plan_file_system_repair(state, *lv, options.force, snapshot);
  if (!state.pools().contains(lv->name))
    return fail(Code::kFailedPrecondition,
                "no device class uses thin pool {}: repair it with LVM's tools",
                state.path_of(lv->name));
  return plan_pool_repair(state, *lv, options);
}

Result<std::optional<action::Lvm>> plan_metadata_repair(const GroupState& state,
                                                        const action::RepairPool& request,
                                                        const PoolExamination& examination) {
  if (examination.is_of_other_transaction && !request.allows_old_commit)
    return fail(
        Code::kFailedPrecondition,
        "thin pool {0} has another transaction id than LVM expects, and nothing was changed. If "
        "LVM's metadata was restored, restore its newest archive with vgcfgrestore. Otherwise the "
        "pool has lost writes: restore the backups of its volumes. With `lvmctl repair "
        "--allow-old-commit {0}`, volumes can lack writes and can read the data of other volumes",
        state.path_of(request.name));
  if (!examination.damaged && !request.allows_old_commit)
    return fail(
        Code::kFailedPrecondition,
        "the superblock of thin pool {0} no longer leads to its last state, and nothing was "
        "changed. Restore the backups of its volumes. `lvmctl repair --allow-old-commit {0}` "
        "takes an older state, in which volumes can lack writes and can read the data of "
        "other volumes",
        state.path_of(request.name));
  const std::string tag = model::private_tag(
      model::kDamagedKey, examination.damaged ? model::kLostMappings : model::kOldCommit);
  action::Lvm mark{{"lvchange", "--addtag", tag}};
  const std::size_t words = mark.command.size();
  for (const auto& [id, name] : examination.volumes)
    if (!examination.damaged || examination.damaged->contains(id))
      mark.command.push_back(state.path_of(name));
  if (mark.command.size() == words) return std::nullopt;
  return mark;
}

Result<std::vector<action::Lvm>> plan_larger_spare(const GroupState& state, const std::string& pool,
                                                   std::uint64_t mappings) {
  const std::uint64_t extent = state.group.extent_size.value;
  const std::uint64_t extents = (mappings * kBytesPerRestoredMapping + extent - 1) / extent;
  const model::Bytes size = std::min(model::Bytes{extents * extent}, kLargestMetadata);
  if (size <= metadata_size(state, pool)) return std::vector<action::Lvm>{};
  RETURN_IF_ERROR(check_room_for_metadata(state, model::Bytes{(2 * size.value) + extent}));
  // LVM extends its spare LV only for a pool with that much metadata, and never shrinks it. So
  // these commands create such a pool and remove it again.
  return std::vector{action::Lvm{{"lvcreate", "--yes", "--type=thin-pool", "--activate=n",
                                  "--extents=1", fmt::format("--poolmetadatasize={}b", size.value),
                                  "--poolmetadataspare=y", "--name", kTemporaryPool, state.name}},
                     action::Lvm{{"lvremove", "--yes", state.path_of(kTemporaryPool)}}};
}

}  // namespace lvmd::admin
