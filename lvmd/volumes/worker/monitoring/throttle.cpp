#include "lvmd/volumes/worker/monitoring/throttle.hpp"

#include <algorithm>
#include <utility>

#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/lvm/devmapper/mapping.hpp"
#include "lvmd/model/ownership.hpp"

namespace lvmd::volumes::worker {

void Throttle::update(const model::VolumeGroup& group) {
  group_id_ = group.id;
  group_name_ = group.name;
  std::map<std::string, Limited> volumes;
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (const IoLimits limits = model::io_limits_of(lv);
        !limits.is_unlimited() || volumes_.contains(lv.id))
      volumes[lv.id] = {.limits = limits,
                        .device = lv.device.value_or(model::DeviceState{}),
                        .encrypted_name = model::format_of(lv.tags).encrypted ? lv.name : ""};
  volumes_ = std::move(volumes);
}

Status Throttle::enforce() {
  leave_former_cgroups();
  if (volumes_.empty()) return {};
  cgroup::IoMax files{catalog_.io_cgroups};
  Status enforced;
  for (auto& [id, volume] : volumes_) {
    const auto mapped = limit_mapping(files, volume, volume.limits);
    if (!mapped) enforced = std::unexpected(mapped.error());
    // With limits on both devices, a request would wait twice.
    const IoLimits limits = mapped.value_or(false) ? IoLimits{} : volume.limits;
    if (files.has(volume.device, limits)) continue;
    // The number may belong to another device by now.
    ASSIGN_OR_RETURN(const auto device, devmapper::DeviceMapper{}.device(group_id_, id));
    volume.device = device.value_or(model::DeviceState{});
    if (!device || !device->live_table) continue;
    if (auto written = files.set(*device, limits); !written) enforced = std::move(written);
  }
  if (enforced)
    std::erase_if(volumes_, [](const auto& entry) { return entry.second.limits.is_unlimited(); });
  return enforced;
}

void Throttle::leave_former_cgroups() {
  if (cgroups_ == catalog_.io_cgroups) return;
  std::vector<std::string> former = std::exchange(cgroups_, catalog_.io_cgroups);
  std::erase_if(former,
                [this](const auto& path) { return std::ranges::count(cgroups_, path) != 0; });
  cgroup::IoMax files{former};
  // An error means that the cgroup or the device is gone, and the limit with it.
  for (const auto& [id, volume] : volumes_) {
    static_cast<void>(files.set(volume.device, {}));
    static_cast<void>(limit_mapping(files, volume, {}));
  }
}

Status Throttle::lift(const model::LogicalVolume& lv) const {
  if (!volumes_.contains(lv.id) || !lv.is_active()) return {};
  cgroup::IoMax files{catalog_.io_cgroups};
  RETURN_IF_ERROR(files.set(*lv.device, {}));
  RETURN_IF_ERROR(limit_mapping(files, volumes_.at(lv.id), {}));
  return {};
}

Result<bool> Throttle::limit_mapping(cgroup::IoMax& files, const Limited& volume,
                                     const IoLimits& limits) const {
  if (volume.encrypted_name.empty()) return false;
  ASSIGN_OR_RETURN(const auto mapping,
                   devmapper::Mapping::find(group_name_, volume.encrypted_name));
  if (!mapping || !mapping->state().live_table) return false;
  RETURN_IF_ERROR(files.set(mapping->state(), limits));
  return true;
}

}  // namespace lvmd::volumes::worker
