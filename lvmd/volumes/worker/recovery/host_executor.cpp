#include "lvmd/volumes/worker/recovery/host_executor.hpp"

#include <fmt/format.h>

#include "lib/base/log.hpp"
#include "lvmd/lvm/devmapper/group_devices.hpp"
#include "lvmd/volumes/worker/execution/device_checks.hpp"
#include "lvmd/volumes/worker/execution/kernel_state.hpp"
#include "lvmd/volumes/worker/execution/new_volume.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"

namespace lvmd::volumes::worker {
namespace {

// The kernel reads or writes a pool's metadata when its device is resumed or removed.
constexpr std::chrono::seconds kDeviceTimeout{10};

}  // namespace

bool HostExecutor::resume(const std::string& vg_id, const Names& volumes) {
  const StepDeadline resuming{events_, "dmsetup resume " + volume_group(), kDeviceTimeout};
  const auto lock = reader_.try_lock_vg();
  if (lock && !*lock) return false;
  const auto resumed = lock ? devmapper::resume_volumes(volume_group(), vg_id, volumes)
                            : Result<std::vector<std::string>>{std::unexpected(lock.error())};
  if (!resumed) {
    log::warning(fmt::format("cannot resume the devices that an interrupted change of volume "
                             "group {} may have left suspended: {}",
                             volume_group(), resumed.error().message),
                 {{log::kVg, volume_group()}});
    return true;
  }
  for (const std::string& device : *resumed)
    log::notice(fmt::format("{} was left suspended by an interrupted change, which blocked all "
                            "reads and writes: resumed it",
                            device),
                {{log::kVg, volume_group()}});
  return true;
}

bool HostExecutor::is_device_too_small(const model::LogicalVolume& lv) {
  return device_size(*lv.device).value_or(lv.size) < lv.size;
}

Status HostExecutor::check_device_size(const model::LogicalVolume& lv) {
  return worker::check_device_size(lv);
}

Status HostExecutor::check_unused(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  return worker::check_unused(group, lv);
}

Status HostExecutor::make_ready(const model::LogicalVolume& lv, const Intent& intent) {
  return worker::make_ready(lv, intent, lvm_);
}

void HostExecutor::remove_links(const model::LogicalVolume& lv) { worker::remove_links(lv, lvm_); }

Status HostExecutor::remove_stale_devices(const model::VolumeGroup& group, const Intent& intent) {
  const auto step = lvm_.report_step("dmsetup remove", intent.volume, kDeviceTimeout);
  return worker::remove_stale_devices(reader_, group, intent.volume, intent.lv_id);
}

Status HostExecutor::undo_partial_activation(const model::VolumeGroup& group,
                                             const model::LogicalVolume& lv, bool is_new) {
  const auto step = lvm_.report_step("dmsetup remove", lv.name, kDeviceTimeout);
  return worker::undo_partial_activation(reader_, group, lv, is_new);
}

Status HostExecutor::undo_snapshot_message(const model::VolumeGroup& group,
                                           const model::LogicalVolume& lv) {
  const auto step = lvm_.report_step("dmsetup message", lv.name, kDeviceTimeout);
  return worker::undo_snapshot_message(reader_, group, lv);
}

Status HostExecutor::undo_thick_snapshot(const model::VolumeGroup& group, const std::string& name,
                                         const std::string& source) {
  return worker::undo_thick_snapshot(reader_, lvm_, group, name, source);
}

Status HostExecutor::undo_cache_attachment(const model::VolumeGroup& group, const std::string& name,
                                           const model::LogicalVolume& cache) {
  const auto step = lvm_.report_step("dmsetup remove", name, kDeviceTimeout);
  return worker::undo_cache_attachment(reader_, group, name, cache);
}

}  // namespace lvmd::volumes::worker
