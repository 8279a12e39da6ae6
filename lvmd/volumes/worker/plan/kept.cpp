#include "lvmd/volumes/worker/plan/kept.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"

namespace lvmd::volumes::worker {
namespace {

std::vector<std::string> tags_with_key(const model::LogicalVolume& lv, std::string_view key) {
  std::vector<std::string> tags = lv.tags;
  std::erase_if(tags, [key](const std::string& tag) { return model::private_key(tag) != key; });
  return tags;
}

Status check_changeable(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  if (!lv.pool.empty()) RETURN_IF_ERROR(model::find_usable_pool(group, {.name = lv.pool}));
  return check_not_moving(lv);
}

// A kept thin volume does not count against the pool's ratio, so others may have taken its share.
Status check_provisionable(const model::VolumeGroup& group, const model::DeviceClass* device_class,
                           const model::LogicalVolume& lv) {
  if (device_class == nullptr || !device_class->thin_pool) return {};
  ASSIGN_OR_RETURN(const auto free,
                   model::provisionable(model::after_erasures(group), *device_class->thin_pool));
  if (lv.size <= free) return {};
  return fail(Code::kResourceExhausted,
              "with this volume of {} bytes, thin pool {} would exceed its overprovision-ratio: "
              "raise that in lvmd.yaml, extend the pool, or remove another volume",
              lv.size.value, lv.pool)
      .because(reason::kNotEnoughSpace);
}

}  // namespace

std::vector<lvm::LvmCommand> keep_commands(const model::VolumeGroup& group,
                                           const model::LogicalVolume& lv, const std::string& tag) {
  std::vector<lvm::LvmCommand> commands = rename_for_erasure_commands(
      group.name, lv.name, model::new_kept_name(group), needs_udev_sync(group, lv));
  std::vector<std::string> outdated = tags_with_key(lv, model::kRemovedKey);
  std::erase(outdated, tag);
  // The tag is added before the rename, so that every kept LV has it. "-k y" makes LVM skip the
  // activation, so that nothing on the host finds the file system by its label, even after a
  // reboot.
  commands.insert(commands.end() - 1,
                  tags_command(group.name, lv.name, {&tag, 1}, outdated).option("-k", "y"));
  return commands;
}

std::vector<lvm::LvmCommand> reinstate_commands(const std::string& group,
                                                const model::LogicalVolume& lv) {
  const std::vector<std::string> tags = tags_with_key(lv, model::kRemovedKey);
  if (tags.empty() || model::has_reserved_name(lv)) return {};
  std::vector commands{tags_command(group, lv.name, {}, tags)};
  if (model::find_value(lv.tags, model::kRetiredKey)) return commands;
  commands.front().option("-k", "n");
  // The tag is removed last, because after a crash it shows that the volume still needs activation.
  if (!lv.is_active())
    commands.insert(commands.begin(), activate_command(fmt::format("{}/{}", group, lv.name), lv,
                                                       /*ignores_skip=*/true));
  return commands;
}

Result<const model::LogicalVolume*> find_kept(const model::VolumeGroup& group,
                                              const std::string& id) {
  const auto lv = std::ranges::find(group.logical_volumes, id, &model::LogicalVolume::id);
  if (lv != group.logical_volumes.end() && model::is_kept(*lv)) return &*lv;
  return fail(Code::kNotFound, "id: volume group {} keeps no removed volume {}", group.name, id)
      .because(reason::kVolumeNotFound);
}

Result<Plan> plan_undelete(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                           const UndeleteRequest& request) {
  RETURN_IF_ERROR(model::check_new_lv_name("name", request.name, group.name));
  const model::LogicalVolume* const namesake = group.find(request.name);
  if (namesake != nullptr && namesake->id == request.id) return Plan{};
  ASSIGN_OR_RETURN(const auto lv, find_kept(group, request.id));
  if (namesake != nullptr)
    return fail(Code::kAlreadyExists, "volume group {} already has a volume {}", group.name,
                request.name)
        .because(reason::kNameTaken);
  RETURN_IF_ERROR(model::check_complete(group));
  RETURN_IF_ERROR(check_changeable(group, *lv));
  RETURN_IF_ERROR(check_provisionable(group, model::class_at(catalog, group, *lv), *lv));

  Plan plan{.commands =
                rename_for_erasure_commands(group.name, lv->name, request.name, /*udev_sync=*/true),
            .intent = {.kind = Intent::Kind::kUndelete,
                       .volume = request.name,
                       .vg_id = group.id,
                       .seqno = group.seqno,
                       .lv_id = lv->id,
                       .creation = {}}};
  model::LogicalVolume renamed = *lv;
  renamed.name = request.name;
  renamed.device.reset();
  // With its owner tag, the volume would look like an orphan, and its former owner would remove it
  // again.
  std::vector<std::string> outdated = tags_with_key(*lv, model::kOwnerKey);
  std::ranges::move(tags_with_key(*lv, model::kReleaseKey), std::back_inserter(outdated));
  std::vector<std::string> missing;
  // `lvmctl export` omits a volume whose record begins with this field (PersistentVolumeRecord).
  if (const auto record = model::persistent_volume_of(lv->tags).value_or("");
      record.starts_with("released=") && record.contains('&')) {
    outdated.push_back(model::persistent_volume_tag(record));
    missing.push_back(model::persistent_volume_tag(record.substr(record.find('&') + 1)));
  }
  // Without the removal tag, an interrupted undelete would leave the volume inactive.
  if (tags_with_key(*lv, model::kRemovedKey).empty()) {
    missing.push_back(model::removal_tag({.name = request.name}));
    renamed.tags.push_back(missing.back());
  }
  if (!outdated.empty() || !missing.empty())
    plan.commands.insert(plan.commands.end() - 1,
                         tags_command(group.name, lv->name, missing, outdated));
  for (lvm::LvmCommand& command : reinstate_commands(group.name, renamed))
    plan.commands.push_back(std::move(command));
  return plan;
}

Result<Plan> plan_release(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                          const model::LogicalVolume& lv) {
  RETURN_IF_ERROR(check_changeable(group, lv));
  RETURN_IF_ERROR(check_no_dependents(group, lv));
  // If the volume has no class, no setting permits the next volume to see its data, so it is
  // zeroed.
  model::DeviceClass strictest;
  strictest.erase = model::Erase::kZero;
  const model::DeviceClass* const own = model::class_at(catalog, group, lv);
  return plan_remove_unchecked(group, lv, erase_for(group, own != nullptr ? *own : strictest, lv));
}

}  // namespace lvmd::volumes::worker
