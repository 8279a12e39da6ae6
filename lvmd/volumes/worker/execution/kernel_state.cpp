#include "lvmd/volumes/worker/execution/kernel_state.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/lvm/devmapper/group_devices.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"

namespace lvmd::volumes::worker {
namespace {

using devmapper::GroupDevice;
using Devices = std::vector<GroupDevice>;
// The paths of volumes by their ids.
using Paths = std::map<std::string, std::string>;

Failure kernel_differs(const model::LogicalVolume& lv, std::string_view how) {
  return fail(Code::kInternal, "the kernel and LVM's metadata differ: {} {}", lv.path, how)
      .because(reason::kKernelDiffers);
}

bool has_volume(const model::VolumeGroup& group, std::string_view id) {
  return std::ranges::contains(group.logical_volumes, id, &model::LogicalVolume::id);
}

void add_with_parts(const model::VolumeGroup& group, const model::LogicalVolume& lv, Paths& paths) {
  if (!paths.emplace(lv.id, lv.path).second) return;
  for (const model::LogicalVolume& other : group.logical_volumes)
    if (other.part_of == lv.name) add_with_parts(group, other, paths);
}

Result<UniqueFd> lock_group(GroupReader& reader, const model::VolumeGroup& group) {
  ASSIGN_OR_RETURN(auto lock, reader.try_lock_vg());
  if (lock) return *std::move(lock);
  return fail(Code::kAborted, "another process holds LVM's lock on volume group {}", group.name);
}

Status remove_selected(GroupReader& reader, const model::VolumeGroup& group, std::string_view cause,
                       const std::function<Devices(const Devices&)>& select) {
  auto all = devmapper::list_group_devices(group.id);
  RETURN_IF_ERROR(all);
  if (select(*all).empty()) return {};
  ASSIGN_OR_RETURN(const auto lock, lock_group(reader, group));
  // The first list was read without the lock, possibly during another process's LVM command.
  all = devmapper::list_group_devices(group.id);
  RETURN_IF_ERROR(all);
  const Devices selected = select(*all);
  RETURN_IF_ERROR(devmapper::remove_devices(selected));
  for (const GroupDevice& device : selected)
    log::notice(
        fmt::format("removed the device {}, which {} left behind", device.listed.name, cause),
        {{log::kVg, group.name}});
  return {};
}

}  // namespace

Status check_device_size(const model::LogicalVolume& lv) {
  // The size of a thick snapshot's device depends on its origin.
  if (!lv.is_active() || lv.role == model::LvRole::kCowSnapshot) return {};
  ASSIGN_OR_RETURN(const auto size, device_size(*lv.device));
  if (size == lv.size) return {};
  return kernel_differs(lv, fmt::format("has {} bytes in the kernel and {} in the metadata",
                                        size.value, lv.size.value));
}

Status check_kernel(const model::VolumeGroup& after, const model::LogicalVolume& lv) {
  const auto now = std::ranges::find(after.logical_volumes, lv.id, &model::LogicalVolume::id);
  if (now == after.logical_volumes.end() || model::is_removed(*now)) {
    ASSIGN_OR_RETURN(const auto device, devmapper::DeviceMapper{}.device(after.id, lv.id));
    if (device) return kernel_differs(lv, "was removed, but its device still exists");
  } else {
    if (lv.is_active() && !now->is_active()) return kernel_differs(lv, "is no longer active");
    RETURN_IF_ERROR(check_device_size(*now));
  }
  const model::LogicalVolume* const pool = after.find(lv.pool);
  if (pool == nullptr || !pool->pool_condition ||
      pool->pool_condition->health() != model::PoolHealth::kTransactionMismatch)
    return {};
  return kernel_differs(*pool,
                        fmt::format("has transaction id {} in the kernel and {} in the metadata",
                                    pool->pool_condition->kernel_transaction,
                                    pool->pool_condition->metadata_transaction));
}

Status remove_stale_devices(GroupReader& reader, const model::VolumeGroup& group,
                            std::string_view name, std::string_view lv_id) {
  // A renamed volume keeps its id.
  if (lv_id.empty() || has_volume(group, lv_id)) return {};
  // An interrupted attempt may have removed only the top device. lvm(8) reserves these names.
  const auto is_part = [&, mapped =
                               model::dm_device_name(group.name, name)](const GroupDevice& device) {
    for (const char* const suffix :
         {"_rimage_", "_rmeta_", "_mimage_", "_mlog", "_corig", "_wcorig"})
      if (device.listed.name.starts_with(mapped + suffix))
        return !has_volume(group, device.volume.lv_id);
    return false;
  };
  return remove_selected(reader, group, "the removal of its volume", [&](const Devices& all) {
    Devices stale;
    for (const GroupDevice& device : all)
      if (device.volume.lv_id == lv_id || is_part(device)) stale.push_back(device);
    for (std::size_t i = 0; i < stale.size(); ++i)
      for (const GroupDevice& device : all)
        if (std::ranges::contains(stale[i].below, device.listed.number) &&
            device.volume.lv_id != lv_id && !is_part(device) &&
            !has_volume(group, device.volume.lv_id))
          stale.push_back(device);
    return stale;
  });
}

Status undo_snapshot_message(GroupReader& reader, const model::VolumeGroup& group,
                             const model::LogicalVolume& lv) {
  ASSIGN_OR_RETURN(const auto lock, lock_group(reader, group));
  ASSIGN_OR_RETURN(const auto all, devmapper::list_group_devices(group.id));
  for (const GroupDevice& device : all) {
    if (device.volume.lv_id != lv.id) continue;
    RETURN_IF_ERROR(devmapper::delete_from_pool(device));
    log::notice(fmt::format("deleted the incomplete snapshot {} from its pool", lv.path),
                {{log::kVg, group.name}, {log::kLv, lv.name}});
  }
  return {};
}

Status undo_thick_snapshot(GroupReader& reader, LvmExecutor& executor,
                           const model::VolumeGroup& group, std::string_view name,
                           std::string_view source) {
  const model::LogicalVolume* const found = group.find(source);
  if (found == nullptr || found->role != model::LvRole::kPlain) return {};
  const model::LogicalVolume& origin = *found;
  const auto remove_if = [&](const auto& is_stale) {
    return remove_selected(reader, group, "an incomplete thick snapshot", [&](Devices all) {
      std::erase_if(all, std::not_fn(is_stale));
      return all;
    });
  };
  const auto is_layer = [&origin](const GroupDevice& device) {
    return device.volume.lv_id == origin.id && device.volume.layer == devmapper::DeviceLayer::kReal;
  };
  ASSIGN_OR_RETURN(const auto devices, devmapper::list_group_devices(group.id));
  const auto layer = std::ranges::find_if(devices, is_layer);
  const auto top =
      std::ranges::find(devices, devmapper::LvLayer{.lv_id = origin.id}, &GroupDevice::volume);
  const bool uses_layer = layer != devices.end() && top != devices.end() &&
                          std::ranges::contains(top->below, layer->listed.number);
  // LVM fails to resume a device that has no live table yet, and then leaves the origin suspended.
  const model::LogicalVolume* const snapshot = group.find(name);
  const bool is_half_active = snapshot != nullptr && snapshot->origin == origin.name &&
                              (!uses_layer || !snapshot->is_active());
  const std::string mapped = model::dm_device_name(group.name, name);
  RETURN_IF_ERROR(remove_if([&](const GroupDevice& device) {
    return (device.listed.name == mapped || device.listed.name == mapped + "-cow") &&
           (is_half_active || !has_volume(group, device.volume.lv_id));
  }));
  if (layer == devices.end()) return {};
  if (uses_layer) {
    if (std::ranges::contains(group.logical_volumes, origin.name, &model::LogicalVolume::origin))
      return {};
    RETURN_IF_ERROR(
        executor.run(refresh_command(executor.path(origin.name), origin).flushed_by_caller()));
  } else if (top != devices.end()) {
    // Its inactive table keeps the layer open.
    ASSIGN_OR_RETURN(const auto lock, lock_group(reader, group));
    ASSIGN_OR_RETURN(const auto control, devmapper::DmControl::open());
    RETURN_IF_ERROR(control.clear(top->listed.number));
  }
  return remove_if(is_layer);
}

Status undo_cache_attachment(GroupReader& reader, const model::VolumeGroup& group,
                             std::string_view name, const model::LogicalVolume& cache) {
  const std::string origin = model::dm_device_name(group.name, name);
  const std::string attached = model::dm_device_name(group.name, cache.name) + "_cvol";
  return remove_selected(
      reader, group, "an incomplete attachment of a cache", [&](const Devices& all) {
        Devices left;
        for (const GroupDevice& device : all) {
          const std::string& mapped = device.listed.name;
          const bool is_origin = (mapped == origin + "_wcorig" || mapped == origin + "_corig") &&
                                 !has_volume(group, device.volume.lv_id);
          const bool is_unused_cache =
              device.volume.lv_id == cache.id && device.info.state.open_count == 0;
          if (is_origin || is_unused_cache || mapped.starts_with(attached)) left.push_back(device);
        }
        return left;
      });
}

Status undo_partial_activation(GroupReader& reader, const model::VolumeGroup& group,
                               const model::LogicalVolume& lv, bool is_new) {
  if (lv.is_active() || lv.pool_condition) return {};
  Paths paths;
  add_with_parts(group, lv, paths);
  // Active thin volumes use the sub-LVs of their inactive external origin.
  const auto uses_it = [&lv](const model::LogicalVolume& other) {
    return other.origin == lv.name && other.is_active();
  };
  if (paths.size() == 1 || std::ranges::any_of(group.logical_volumes, uses_it)) return {};
  return remove_selected(reader, group, "an incomplete activation", [&](const Devices& all) {
    Devices partial;
    for (const GroupDevice& device : all) {
      if (!paths.contains(device.volume.lv_id)) continue;
      const bool is_top =
          device.volume.lv_id == lv.id && device.volume.layer != devmapper::DeviceLayer::kReal;
      const bool is_intended =
          !is_new && resolves_to(paths.at(device.volume.lv_id), device.info.state);
      if (device.info.state.live_table && (is_top || is_intended)) return Devices{};
      partial.push_back(device);
    }
    return partial;
  });
}

Status disconnect_pool(GroupReader& reader, const model::VolumeGroup& group,
                       const model::LogicalVolume& pool) {
  ASSIGN_OR_RETURN(const auto lock, lock_group(reader, group));
  // An administrator may have refreshed the pool before the lock was taken.
  ASSIGN_OR_RETURN(const auto now, reader.read().group);
  if (const auto* const same = now.find(pool.name);
      same == nullptr || same->disk_access != model::DiskAccess::kStale)
    return {};
  ASSIGN_OR_RETURN(const auto control, devmapper::DmControl::open());
  for (const model::LogicalVolume& lv : now.logical_volumes)
    if (lv.pool == pool.name && lv.is_active())
      RETURN_IF_ERROR(
          control.disconnect(makedev(lv.device->major, lv.device->minor), lv.size, !lv.writable));
  Paths paths;
  add_with_parts(group, pool, paths);
  ASSIGN_OR_RETURN(auto devices, devmapper::list_group_devices(group.id));
  std::erase_if(devices, [&paths](const GroupDevice& device) {
    return !paths.contains(device.volume.lv_id);
  });
  return devmapper::remove_devices(std::move(devices));
}

}  // namespace lvmd::volumes::worker
