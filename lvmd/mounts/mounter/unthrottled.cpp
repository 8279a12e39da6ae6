#include "lvmd/mounts/mounter/unthrottled.hpp"

#include <utility>

#include "lib/base/log.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/lvm/devmapper/crypt_mapping.hpp"

namespace lvmd::mounts::mounter {
namespace {

Result<std::optional<std::uint64_t>> number_of(const model::VolumeName& volume) {
  ASSIGN_OR_RETURN(const auto control, devmapper::DmControl::open());
  return control.number_of(model::dm_device_name(volume.volume_group, volume.volume));
}

void log_failure(const Status& done, std::string_view action, const model::VolumeName& volume) {
  if (!done)
    log::warning(fmt::format("cannot {} the IO limits of volume {}/{}: {}", action,
                             volume.volume_group, volume.volume, done.error().message));
}

}  // namespace

Unthrottled::Unthrottled(std::optional<model::VolumeName> volume)
    : volume_(std::move(volume).value_or(model::VolumeName{})) {
  if (!volume_.volume.empty()) log_failure(lift(), "lift", volume_);
}

Unthrottled::~Unthrottled() {
  if (lifted_.has_removed_limits()) log_failure(restore(), "restore", volume_);
}

Status Unthrottled::lift() {
  ASSIGN_OR_RETURN(const auto lv, number_of(volume_));
  if (!lv) return {};
  ASSIGN_OR_RETURN(lifted_, cgroup::LiftedLimits::lift(cgroup::recorded_cgroups(), *lv));
  return {};
}

Status Unthrottled::restore() {
  ASSIGN_OR_RETURN(const auto mapping,
                   devmapper::CryptMapping::find(volume_.volume_group, volume_.volume));
  if (mapping && mapping->state().live_table)
    return lifted_.restore(
        filesystem::to_dev_t({.major = mapping->state().major, .minor = mapping->state().minor}));
  // The volume may be gone, and its number may belong to another one.
  ASSIGN_OR_RETURN(const auto lv, number_of(volume_));
  return lv ? lifted_.restore(*lv) : Status{};
}

}  // namespace lvmd::mounts::mounter
