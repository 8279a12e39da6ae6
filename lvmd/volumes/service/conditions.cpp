#include "lvmd/volumes/service/conditions.hpp"

#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::volumes {

model::Condition current_condition(const model::VolumeGroup& group,
                                   const model::LogicalVolume& lv) {
  const std::string uuid = model::dm_device_uuid(group.id, lv.id);
  std::set<Fault> faults;
  for (const Fault fault : {Fault::kLostWrites, Fault::kShutDown, Fault::kErrors, Fault::kDamaged,
                            Fault::kHeaderDamaged})
    if (lv.is_active() && has_fault(fault, uuid)) faults.insert(fault);
  return model::condition_of(group, lv, faults);
}

std::optional<model::Condition> reported_condition(const model::VolumeGroup& group,
                                                   const model::LogicalVolume& lv,
                                                   bool is_changing) {
  if (!lv.is_visible() || lv.role == model::LvRole::kThinPool || model::has_reserved_name(lv))
    return std::nullopt;
  // LVM shows the parts of a leg as volumes while it replaces the leg.
  if (lv.name.contains("_rimage_") || lv.name.contains("_rmeta_")) return std::nullopt;
  model::Condition condition = current_condition(group, lv);
  if (condition.reason == model::kVolumeInactive &&
      (is_changing || !model::is_managed(lv) || lv.skips_activation()))
    return std::nullopt;
  return condition;
}

}  // namespace lvmd::volumes
