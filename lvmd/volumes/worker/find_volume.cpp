#include "lvmd/volumes/worker/find_volume.hpp"

#include "lvmd/base/reason.hpp"
#include "lvmd/model/available.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/ownership.hpp"

namespace lvmd::volumes::worker {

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
  // A copy may be one of a restored volume.
  const bool may_have_image =
      model::content_of(*origin).mode == model::VolumeMode::kBlock ||
      (model::is_object_uid(source) &&
       (model::restore_completed(origin->tags) ||
        !model::ownership_of(origin->tags).value_or(model::Ownership{}).source.empty()));
  if (caller != model::Caller::kRoot && !model::is_object_uid(name) && may_have_image)
    return fail(Code::kPermissionDenied,
                "name \"{}\" must be a UUID in lower case: udev would read a copy of "
                "volume {} under any other name",
                name, source)
        .about("name", name);
  return model::check_access(caller, *origin);
}

}  // namespace lvmd::volumes::worker
