// The part of plan.hpp that changes mutable tags.
#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/plan.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"

namespace lvmd::volumes::worker {
namespace {

bool contains(std::span<const std::string> tags, std::string_view tag) {
  return std::ranges::find(tags, tag) != tags.end();
}

Status check_request(const TagsRequest& request) {
  for (const auto* const tags : {&request.add, &request.remove})
    for (const std::string& tag : *tags) RETURN_IF_ERROR(model::check_mutable_tag(tag));
  for (const std::string& tag : request.add)
    if (contains(request.remove, tag))
      return fail(Code::kInvalidArgument,
                  "tag \"{}\" is both in the tags to add and in the tags to remove", tag);
  for (const std::string& key : request.replace)
    RETURN_IF_ERROR(
        model::check_mutable_tag(fmt::format("{}{}=value", model::kPrivateTagPrefix, key)));
  return {};
}

std::string_view value_of(std::string_view tag) { return tag.substr(tag.find('=') + 1); }

// A key has at most one value.
Status check_single(const std::string& volume, std::span<const std::string> tags,
                    const std::string& added) {
  const std::string_view key = model::private_key(added);
  for (const std::string& tag : tags)
    if (tag != added && model::private_key(tag) == key)
      return fail(Code::kFailedPrecondition,
                  "volume {} has the tag {}={} and cannot have {}={} too", volume, key,
                  value_of(tag), key, value_of(added))
          .because(reason::kMarkDiffers)
          .about(key, value_of(added))
          .with(key::kExisting, value_of(tag));
  return {};
}

Status check_expected(const model::LogicalVolume& lv, const TagsRequest& request) {
  for (const auto& [key, value] : request.expected)
    if (model::find_value(lv.tags, key).value_or("") != value)
      return fail(Code::kUnavailable, "the tag {} of volume {} has just changed", key, lv.name);
  return {};
}

Result<Plan> plan_rename(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                         const TagsRequest& request) {
  const std::string& name = request.rename;
  const std::string path = fmt::format("{}/{}", group.name, name);
  const bool is_retired = model::find_value(lv.tags, model::kRetiredKey).has_value();
  Plan plan;
  plan.intent.volume = lv.name;
  plan.single_commit = true;
  if (name == lv.name && (lv.is_active() || is_retired)) return plan;
  RETURN_IF_ERROR(model::check_complete(group));
  if (name != lv.name) {
    RETURN_IF_ERROR(model::check_new_lv_name("rename", name, group.name));
    if (group.find(name) != nullptr)
      return fail(Code::kAlreadyExists, "volume group {} already has an LV {}", group.name, name)
          .because(reason::kNameTaken);
    // The name of an active device would be wrong after a kill.
    plan.commands = rename_for_erasure_commands(group.name, lv.name, name, /*udev_sync=*/true);
    plan.only_if_unused = true;
  }
  // The old copy has the UUID and the label of the volume's file system. Without a device, nothing
  // on the host can find it by these, not even after a reboot [P-MOVE-6].
  if (is_retired)
    plan.commands.insert(plan.commands.begin(),
                         lvm::LvmCommand{"lvchange"}.option("-k", "y").operand(
                             fmt::format("{}/{}", group.name, lv.name)));
  else
    plan.commands.push_back(activate_command(path, lv));
  if (!request.validate_only) return plan;
  plan.commands.clear();
  plan.only_if_unused = model::find_value(lv.tags, model::kSealedKey).has_value();
  return plan;
}

// One commit changes the tag and the permission.
Status add_seal(Plan& plan, const model::VolumeGroup& group, const model::LogicalVolume& lv,
                std::span<const std::string> after) {
  const bool is_sealed = model::find_value(after, model::kSealedKey).has_value();
  if (is_sealed == model::find_value(lv.tags, model::kSealedKey).has_value()) return {};
  if (model::find_value(after, model::kRetiredKey) && !is_sealed)
    return model::check_not_sealed("name", lv);
  if (is_sealed && !lv.writable)
    return fail(Code::kFailedPrecondition, "volume {} is read-only, so it cannot move", lv.name)
        .because(reason::kVolumeReadOnly);
  if (is_sealed) {
    RETURN_IF_ERROR(model::check_restored("name", lv));
    RETURN_IF_ERROR(check_no_backup(group, lv));
    RETURN_IF_ERROR(check_no_dependents(group, lv));
  }
  if (is_sealed == lv.writable) plan.commands.front().option("-p", is_sealed ? "r" : "rw");
  if (model::find_value(lv.tags, model::kRetiredKey)) {
    plan.commands.front().option("-k", "n");
    // The activation comes first, so that the same request completes the change after a kill.
    plan.commands.insert(
        plan.commands.begin(),
        activate_command(fmt::format("{}/{}", group.name, lv.name), lv, /*ignores_skip=*/true));
  }
  plan.only_if_unused = is_sealed;
  return {};
}

// The unfinished copy has the UUID and the label of the volume's file system. libblkid would find
// it after a boot without the source [P-MOVE-10].
void add_activation_skip(lvm::LvmCommand& command, const model::LogicalVolume& lv,
                         std::span<const std::string> after) {
  const bool skips = model::is_local_target(lv.name, after);
  if (skips != lv.skips_activation() && (skips || model::is_local_target(lv.name, lv.tags)))
    command.option("-k", skips ? "y" : "n");
}

// A client records a checkpoint or an acceptance before it uses the target.
bool resumes_target(const model::LogicalVolume& lv, const TagsRequest& request) {
  return model::is_local_target(lv.name, lv.tags) &&
         std::ranges::any_of(request.add, [](const std::string& tag) {
           const std::string_view key = model::private_key(tag);
           return key == model::kCheckpointKey || key == model::kAcceptedKey;
         });
}

Plan plan_deactivation(const model::VolumeGroup& group, const model::LogicalVolume& target) {
  Plan plan;
  plan.intent.volume = target.name;
  plan.single_commit = true;
  if (!model::is_local_target(target.name, target.tags) ||
      model::find_value(target.tags, model::kAcceptedKey))
    return plan;
  // The target comes last, because the request is repeated while it is active.
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (lv.origin == target.name && lv.is_active())
      plan.commands.push_back(deactivate_command(fmt::format("{}/{}", group.name, lv.name)));
  plan.commands.push_back(deactivate_command(fmt::format("{}/{}", group.name, target.name)));
  return plan;
}

bool concerns_seal(const TagsRequest& request) {
  const auto is_seal = [](const std::string& tag) {
    return model::private_key(tag) == model::kSealedKey;
  };
  return std::ranges::any_of(request.add, is_seal) || std::ranges::any_of(request.remove, is_seal);
}

// LVM was killed after its commit, and the kernel has the previous permission.
bool has_outdated_seal(const model::LogicalVolume& lv, const TagsRequest& request) {
  return lv.is_active() && (lv.device->suspended || lv.device->read_only == lv.writable) &&
         concerns_seal(request);
}

}  // namespace

Result<Plan> plan_tags(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                       const TagsRequest& request) {
  ASSIGN_OR_RETURN(const auto found,
                   request.device_class.empty()
                       ? find_volume(group, request.name)
                       : find_volume(group, catalog, request.device_class, request.name));
  const model::LogicalVolume& lv = *found;
  RETURN_IF_ERROR(check_request(request));
  RETURN_IF_ERROR(check_expected(lv, request));
  if (!request.rename.empty()) return plan_rename(group, lv, request);
  if (request.deactivate) return plan_deactivation(group, lv);
  std::vector<std::string> removed;
  std::vector<std::string> after;
  for (const std::string& tag : lv.tags) {
    const bool replaced =
        contains(request.replace, model::private_key(tag)) && !contains(request.add, tag);
    (replaced || contains(request.remove, tag) ? removed : after).push_back(tag);
  }
  std::vector<std::string> added;
  for (const std::string& tag : request.add) {
    if (contains(after, tag)) continue;
    RETURN_IF_ERROR(check_single(lv.name, after, tag));
    added.push_back(tag);
    after.push_back(tag);
  }
  Plan plan;
  plan.intent.volume = lv.name;
  plan.single_commit = true;
  const std::string path = fmt::format("{}/{}", group.name, lv.name);
  if (!lv.is_active() && resumes_target(lv, request))
    plan.commands.push_back(activate_command(path, lv));
  if (added.empty() && removed.empty()) {
    if (has_outdated_seal(lv, request)) plan.commands.push_back(refresh_command(path, lv));
    return plan;
  }
  // After a commit without a disk, that disk needs `lvmctl disk reattach`. Only the rescue of a
  // volume is worth that.
  if (!concerns_seal(request) || lv.disk_access >= model::DiskAccess::kStale)
    RETURN_IF_ERROR(model::check_complete(group));
  lvm::LvmCommand command = tags_command(group.name, lv.name, added, removed);
  add_activation_skip(command, lv, after);
  RETURN_IF_ERROR(command.line());
  plan.commands.push_back(std::move(command));
  RETURN_IF_ERROR(add_seal(plan, group, lv, after));
  plan.only_if_blank = request.only_if_blank && !added.empty();
  plan.metadata_increase = model::min_metadata_bytes(added);
  return plan;
}

}  // namespace lvmd::volumes::worker
