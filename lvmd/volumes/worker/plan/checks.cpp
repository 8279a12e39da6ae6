#include "lvmd/volumes/worker/plan/checks.hpp"

#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::volumes::worker {
namespace {

std::unexpected<Error> no_space(const model::DeviceClass& device_class, model::Bytes free,
                                model::Bytes requested) {
  // The beginning of the message is TopoLVM's, and misleads for a thin class.
  const std::string advice =
      device_class.thin_pool
          ? fmt::format(": thin pool {} would exceed its overprovision-ratio; extend the pool",
                        device_class.thin_pool->name)
          : "";
  return fail(Code::kResourceExhausted,
              "no enough space left on VG: free={}, requested={} (device class {}, volume group "
              "{}, spare {} bytes){}",
              free.value, requested.value, device_class.name, device_class.volume_group,
              device_class.spare.value, advice)
      .because(reason::kNotEnoughSpace)
      .with(key::kDeviceClass, device_class.name)
      .with(key::kRequested, requested.value)
      .with(key::kAvailable, free.value);
}

}  // namespace

Status check_space(const model::VolumeGroup& group, const model::DeviceClass& device_class,
                   const model::OptionClass* option_class, model::Bytes needed) {
  ASSIGN_OR_RETURN(const auto free, model::available(group, device_class, option_class));
  RETURN_IF_ERROR(model::check_metadata_space(group, model::kMinVolumeMetadataBytes));
  if (device_class.is_thin())
    RETURN_IF_ERROR(model::check_pool_space(group, *device_class.thin_pool));
  if (needed > free) return no_space(device_class, free, needed);
  return {};
}

Status check_expansion(const model::VolumeGroup& group, const model::DeviceClass& device_class,
                       const model::Layout& layout, model::Bytes increase) {
  if (device_class.is_thin()) return check_space(group, device_class, nullptr, increase);
  RETURN_IF_ERROR(model::check_complete(group));
  RETURN_IF_ERROR(model::check_metadata_space(group, model::kMinVolumeMetadataBytes));
  const model::Bytes free =
      model::minus_floor_zero(model::max_possible_size(group, layout), device_class.spare);
  if (increase > free) return no_space(device_class, free, increase);
  return {};
}

Result<const model::DeviceClass*> find_class(const model::ClassCatalog& catalog,
                                             const model::VolumeGroup& group,
                                             std::string_view name) {
  const model::DeviceClass* const found = name.empty() ? nullptr : catalog.find_device_class(name);
  if (found == nullptr || found->volume_group != group.name)
    return fail(Code::kUnavailable,
                "device class {} does not belong to volume group {} after a reload of lvmd.yaml: "
                "try again",
                name, group.name)
        .because(reason::kReloaded)
        .with(key::kDeviceClass, name);
  return found;
}

Result<const model::LogicalVolume*> find_volume(const model::VolumeGroup& group,
                                                const std::string& name) {
  const model::LogicalVolume* const lv = group.find(name);
  if (lv == nullptr)
    return fail(Code::kNotFound, "logical volume {} is not found in volume group {}", name,
                group.name)
        .because(reason::kVolumeNotFound);
  return lv;
}

Result<const model::LogicalVolume*> find_volume(const model::VolumeGroup& group,
                                                const model::ClassCatalog& catalog,
                                                const std::string& class_name,
                                                const std::string& name) {
  ASSIGN_OR_RETURN(const auto found, find_class(catalog, group, class_name));
  const model::DeviceClass& device_class = *found;
  RETURN_IF_ERROR(model::check_lv_name("name", name));
  // Without its pool, e.g. a renamed one, a volume must not count as removed (P-STATE-2). If the
  // pool accepts no changes, LVM would remove the volume only from its own metadata (P-POOL-1).
  RETURN_IF_ERROR(model::check_pool_usable(group, device_class));
  ASSIGN_OR_RETURN(auto volume, find_volume(group, name));
  const model::LogicalVolume* const lv = volume;
  if (!model::is_volume_of(*lv, device_class))
    return fail(Code::kFailedPrecondition, "{} is {}, not a volume of device class {}", name,
                model::kind_of(*lv), device_class.name)
        .because(reason::kNotOfClass)
        .with(key::kDeviceClass, device_class.name)
        .with(key::kExisting, model::kind_of(*lv));
  return lv;
}

Status check_caller(model::Caller caller, const model::VolumeGroup& group, std::string_view name,
                    std::string_view source) {
  if (const model::LogicalVolume* const lv = group.find(name))
    RETURN_IF_ERROR(model::check_access(caller, *lv));
  const model::LogicalVolume* const origin = group.find(source);
  if (origin == nullptr) return {};
  // A clone may have inherited a disk image from a restored volume.
  const bool may_have_image =
      model::content_of(*origin).mode == model::VolumeMode::kBlock ||
      (model::is_object_uid(source) &&
       (model::restore_completed(origin->tags) ||
        !model::creation_of(origin->tags).value_or(model::CreationRecord{}).source.empty()));
  if (caller != model::Caller::kRoot && !model::is_object_uid(name) && may_have_image)
    return fail(Code::kPermissionDenied,
                "name \"{}\" must be a UUID in lower case: the source volume {} may contain a "
                "disk image, and udev would scan a copy that has any other name",
                name, source)
        .about("name", name);
  return model::check_access(caller, *origin);
}

Status check_not_moving(const model::LogicalVolume& lv) {
  if (!lv.is_moving) return {};
  return fail(Code::kUnavailable, "volume {} is being moved to another disk: try again", lv.name)
      .because(reason::kVolumeGroupLocked);
}

Status check_reloadable(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  if (lv.disk_access == model::DiskAccess::kStale) return model::check_accessible(group, lv);
  return check_not_moving(lv);
}

Status check_no_backup(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  for (const model::LogicalVolume& other : group.logical_volumes) {
    if (other.role != model::LvRole::kCowSnapshot || other.origin != lv.name) continue;
    if (const auto backup = model::backup_of(other.tags))
      return fail(Code::kUnavailable,
                  "thick volume {} cannot be expanded, moved or removed until its backup {} has "
                  "ended",
                  lv.name, *backup)
          .because(reason::kBackupUnderWay)
          .with(key::kTransfer, *backup);
  }
  return {};
}

Error no_space_for_legs(const model::LogicalVolume& lv) {
  return make_error(Code::kResourceExhausted,
                    "{} cannot grow, because each leg of the mirror needs space on disks that no "
                    "other leg uses: add disks with `lvmctl setup --disk`",
                    lv.path)
      .because(reason::kNotEnoughSpace);
}

}  // namespace lvmd::volumes::worker
