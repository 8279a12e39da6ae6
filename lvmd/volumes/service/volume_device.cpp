#include "lvmd/volumes/service/volume_device.hpp"

#include "lvmd/base/reason.hpp"
#include "lvmd/model/available.hpp"
#include "lvmd/model/mapped_name.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/ownership.hpp"

namespace lvmd::volumes {
namespace {

// Whether the file system may have the same UUID as that of another volume [P-MOUNT-6]. The
// ownership tag also identifies a snapshot whose source was removed, because other snapshots of it
// may exist. A cached volume is not a snapshot of its origin.
bool is_snapshot(const model::LogicalVolume& lv) {
  if (lv.role == model::LvRole::kCowSnapshot) return true;
  if (lv.role != model::LvRole::kThin) return false;
  const auto ownership = model::ownership_of(lv.tags);
  return !lv.origin.empty() || (ownership && !ownership->source.empty());
}

}  // namespace

internal::VolumeDevice device_of(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  internal::VolumeDevice device;
  device.set_volume_group(group.name);
  device.set_name(lv.name);
  device.set_writable(lv.writable);
  device.set_snapshot(is_snapshot(lv));
  device.set_adopted(device.snapshot() || !model::ownership_of(lv.tags));
  device.set_may_hold_old_data(lv.role == model::LvRole::kPlain && !model::ownership_of(lv.tags) &&
                               model::is_object_uid(lv.name));
  device.set_uuid(model::mapped_uuid(group.id, lv.id));
  const model::ContentRecord content = model::content_of(lv);
  device.set_recorded_fs_type(content.fs_type);
  if (content.mode == model::VolumeMode::kUnknown) device.set_mode(internal::VolumeDevice::UNKNOWN);
  if (content.mode == model::VolumeMode::kBlock) device.set_mode(internal::VolumeDevice::BLOCK);
  if (lv.device) {
    device.set_major(lv.device->major);
    device.set_minor(lv.device->minor);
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
  RETURN_IF_ERROR(usable);
  return device_of(*view.group, *lv);
}

Status check_active(const internal::VolumeDevice& device) {
  if (device.major() != 0) return {};
  return fail(Code::kFailedPrecondition,
              "volume {} is not active: activate it with lvchange -ay -K {}/{}", device.name(),
              device.volume_group(), device.name())
      .because(reason::kVolumeInactive);
}

}  // namespace lvmd::volumes
