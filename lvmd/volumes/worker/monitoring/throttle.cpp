#include "lvmd/volumes/worker/monitoring/throttle.hpp"

#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <utility>

#include "lvmd/lvm/devmapper/crypt_mapping.hpp"
#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::volumes::worker {
namespace {

dev_t dev_t_of(const model::DeviceState& device) { return makedev(device.major, device.minor); }

// systemd/flush-at-shutdown creates the file [P-GROW-5].
bool is_host_stopping() { return ::access("/run/lvmd-shutdown/stopping", F_OK) == 0; }

bool is_lifted(const model::DeviceState& device) {
  const auto lock = cgroup::lock_unless_lifted(std::array{dev_t_of(device)});
  return lock && !*lock;
}

}  // namespace

void Throttle::update(const model::VolumeGroup& group) {
  group_id_ = group.id;
  group_name_ = group.name;
  std::map<std::string, Limited> volumes;
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (const IoLimits limits = model::io_limits_of(lv);
        !limits.is_unlimited() || volumes_.contains(lv.id))
      volumes[lv.id] = {
          .limits = limits,
          .device = lv.device.value_or(model::DeviceState{}),
          .encrypted_name = model::attributes_of(lv.tags).is_encrypted() ? lv.name : ""};
  volumes_ = std::move(volumes);
}

Status Throttle::enforce() {
  leave_former_cgroups();
  if (volumes_.empty()) return {};
  // A mounter restores the limits that it has found, so a volume stays known while they are lifted.
  std::vector<std::string> unlimited;
  for (const auto& [id, volume] : volumes_)
    if (volume.limits.is_unlimited() && !is_lifted(volume.device)) unlimited.push_back(id);
  Status enforced;
  if (cgroup::recorded_cgroups() != cgroups_) enforced = cgroup::record_cgroups(cgroups_);
  cgroup::IoMax files{cgroups_};
  for (auto& [id, volume] : volumes_)
    if (auto written = enforce(files, id, volume); !written) enforced = std::move(written);
  if (enforced)
    for (const std::string& id : unlimited) volumes_.erase(id);
  return enforced;
}

Status Throttle::enforce(cgroup::IoMax& files, const std::string& id, Limited& volume) const {
  ASSIGN_OR_RETURN(const auto mapping, mapping_of(volume));
  const IoLimits limits = is_host_stopping() ? IoLimits{} : volume.limits;
  // With limits on both devices, a request would wait twice.
  const IoLimits of_lv = mapping ? IoLimits{} : limits;
  if (files.has(volume.device, of_lv) && (!mapping || files.has(*mapping, limits))) return {};
  // The device is looked up again, because its saved number may belong to another device by now.
  ASSIGN_OR_RETURN(const auto device, devmapper::DeviceMapper{}.device(group_id_, id));
  volume.device = device.value_or(model::DeviceState{});
  if (!device || !device->live_table) return {};
  const std::array numbers{dev_t_of(*device), dev_t_of(mapping.value_or(*device))};
  ASSIGN_OR_RETURN(const auto lock, cgroup::lock_unless_lifted(numbers));
  if (mapping) RETURN_IF_ERROR(files.set(*mapping, lock ? limits : IoLimits{}));
  return files.set(*device, lock ? of_lv : IoLimits{});
}

void Throttle::leave_former_cgroups() {
  if (cgroups_ == catalog_.io_cgroups) return;
  std::vector<std::string> former = std::exchange(cgroups_, catalog_.io_cgroups);
  std::erase_if(former, [this](const auto& path) { return std::ranges::contains(cgroups_, path); });
  cgroup::IoMax files{former};
  // An error means that the cgroup or the device is gone, and the limit with it.
  for (const auto& [id, volume] : volumes_) {
    static_cast<void>(files.set(volume.device, {}));
    if (const auto mapping = mapping_of(volume).value_or(std::nullopt))
      static_cast<void>(files.set(*mapping, {}));
  }
}

Result<cgroup::LiftedLimits> Throttle::lift(const model::LogicalVolume& lv) const {
  if (!lv.is_active()) return cgroup::LiftedLimits{};
  // A limit on a volume that has none in its tags is not lvmd's, and nothing would restore it.
  return cgroup::LiftedLimits::lift(
      volumes_.contains(lv.id) ? catalog_.io_cgroups : std::vector<std::string>{},
      dev_t_of(*lv.device));
}

Result<std::optional<model::DeviceState>> Throttle::mapping_of(const Limited& volume) const {
  if (volume.encrypted_name.empty()) return std::nullopt;
  ASSIGN_OR_RETURN(const auto mapping,
                   devmapper::CryptMapping::find(group_name_, volume.encrypted_name));
  if (!mapping || !mapping->state().live_table) return std::nullopt;
  return mapping->state();
}

}  // namespace lvmd::volumes::worker
