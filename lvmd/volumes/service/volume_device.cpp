#include "lvmd/volumes/service/volume_device.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/reason.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::volumes {
namespace {

constexpr std::string_view kField = "volume_id";

// A VG may also contain unrelated volumes, such as the host's root file system.
Status check_usable(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  const auto refused = [&](std::string_view what) {
    return fail(Code::kFailedPrecondition, "{}: {}/{} is {}", kField, group.name, lv.name, what)
        .because(reason::kVolumeForeign)
        .about(kField, lv.name)
        .with(key::kVg, group.name);
  };
  if (lv.role == model::LvRole::kThinPool || lv.role == model::LvRole::kInternal)
    return refused(model::kind_of(lv));
  if (!model::is_managed(lv))
    return refused(
        "not a volume that lvmd or TopoLVM created: it has neither lvmd's tags nor a UUID as its "
        "name");
  return {};
}

Failure ambiguous(const std::string& handle, const std::vector<ResolvedVolume>& found) {
  std::vector<std::string_view> names;
  names.reserve(found.size());
  for (const ResolvedVolume& volume : found) names.push_back(volume.group->name);
  const std::string list = fmt::format("{}", fmt::join(names, ", "));
  return fail(Code::kFailedPrecondition,
              "{}: several volume groups have a volume {}: {}. Rename all but one of the volumes "
              "with lvrename",
              kField, handle, list)
      .because(reason::kVolumeAmbiguous)
      .about(kField, handle)
      .with(key::kExisting, list);
}

// `error` is the error of a VG that cannot be read.
Failure not_found_in_readable_groups(const std::string& handle, Error error) {
  error.code = Code::kUnavailable;
  error.message = fmt::format("{}: volume {} was not found in the groups that can be read: {}",
                              kField, handle, error.message);
  return Failure{std::move(error)};
}

}  // namespace

Result<ResolvedVolume> volume_by_handle(const model::ClassCatalog& catalog,
                                        const ReadModel& read_model, const std::string& handle) {
  RETURN_IF_ERROR(model::check_lv_name(kField, handle));
  std::set<std::string_view> names;
  for (const model::DeviceClass& device_class : catalog.device_classes)
    names.insert(device_class.volume_group);

  std::vector<ResolvedVolume> found;
  std::optional<Error> unavailable;
  for (const std::string_view name : names) {
    auto view = read_model.view(name);
    if (!view) {
      if (!unavailable) unavailable = std::move(view.error());
      continue;
    }
    const model::LogicalVolume* const lv = view->group->find(handle);
    if (lv != nullptr && !view->hidden->contains(handle))
      found.push_back({.group = std::move(view->group), .volume = lv, .device = {}});
  }

  if (found.size() > 1) return ambiguous(handle, found);
  if (found.empty() && unavailable)
    return not_found_in_readable_groups(handle, *std::move(unavailable));
  if (found.empty())
    return fail(Code::kNotFound, "{}: no volume group of lvmd.yaml has a volume {}", kField, handle)
        .because(reason::kVolumeNotFound);
  ResolvedVolume& volume = found.front();
  RETURN_IF_ERROR(check_usable(*volume.group, *volume.volume));
  volume.device = device_of(*volume.group, *volume.volume);
  return std::move(volume);
}

namespace {

// Whether the file system may have the same UUID as that of another volume [P-MOUNT-6]. The
// creation tag also identifies a snapshot whose source was removed, because other snapshots of it
// may exist. A cached volume is not a snapshot of its origin.
bool is_snapshot(const model::LogicalVolume& lv) {
  if (lv.role == model::LvRole::kCowSnapshot) return true;
  if (lv.role != model::LvRole::kThin) return false;
  const auto creation = model::creation_of(lv.tags);
  return !lv.origin.empty() || (creation && !creation->source.empty());
}

}  // namespace

internal::VolumeDevice device_of(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  internal::VolumeDevice device;
  device.set_volume_group(group.name);
  device.set_name(lv.name);
  device.set_writable(lv.writable);
  device.set_snapshot(is_snapshot(lv));
  device.set_thick_snapshot(lv.role == model::LvRole::kCowSnapshot);
  device.set_adopted(device.snapshot() || !model::creation_of(lv.tags));
  device.set_may_hold_old_data(lv.role == model::LvRole::kPlain && !model::creation_of(lv.tags) &&
                               model::is_object_uid(lv.name));
  device.set_uuid(model::dm_device_uuid(group.id, lv.id));
  const model::LogicalVolume* const origin = lv.writable ? nullptr : group.find(lv.origin);
  device.set_origin_id(std::string{model::lineage_of(origin != nullptr ? *origin : lv)});
  const VolumeAttributes attributes = model::attributes_of(lv.tags);
  device.set_encrypted(attributes.is_encrypted());
  for (const std::string& tag : model::attribute_tags(attributes)) device.add_attribute_tags(tag);
  const model::ContentRecord content = model::content_of(lv);
  device.set_recorded_fs_type(content.fs_type);
  if (content.mode == model::VolumeMode::kUnknown) device.set_mode(internal::VolumeDevice::UNKNOWN);
  if (content.mode == model::VolumeMode::kBlock) device.set_mode(internal::VolumeDevice::BLOCK);
  if (lv.device) {
    device.set_major(lv.device->major);
    device.set_minor(lv.device->minor);
  }
  if (const Status accessible = model::check_accessible(group, lv); !accessible) {
    *device.mutable_problem() = ipc::to_proto(accessible.error());
    device.set_reconnects(lv.is_active() &&
                          condition_of(group, lv).reason == model::kDiskReconnected);
  }
  return device;
}

Result<internal::VolumeDevice> find_device(const ReadModel& read_model,
                                           const model::DeviceClass& device_class,
                                           const std::string& volume, model::Caller caller,
                                           Reads reads) {
  ASSIGN_OR_RETURN(const auto view, read_model.view(device_class.volume_group));
  RETURN_IF_ERROR(model::check_pool_exists(*view.group, device_class));
  const model::LogicalVolume* const lv = view.group->find(volume);
  if (lv == nullptr || !model::is_volume_of(*lv, device_class) || view.hidden->contains(volume))
    return fail(Code::kNotFound, "device class {} has no volume {}", device_class.name, volume)
        .because(reason::kVolumeNotFound);
  Status usable = model::check_access(caller, *lv);
  if (usable && reads == Reads::kYes) usable = model::check_restored("name", *lv);
  if (usable && reads == Reads::kYes) usable = model::check_not_sealed("name", *lv);
  RETURN_IF_ERROR(usable);
  return device_of(*view.group, *lv);
}

Status check_accessible(const internal::VolumeDevice& device) {
  if (!device.has_problem()) return {};
  return std::unexpected(ipc::from_proto(device.problem()));
}

}  // namespace lvmd::volumes
