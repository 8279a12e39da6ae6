#include "lvmd/volumes/worker/udev_sync.hpp"

#include <algorithm>
#include <string_view>

namespace lvmd::volumes::worker {
namespace {

bool is_in_use(const model::VolumeGroup& group, std::string_view pool,
               std::string_view except = {}) {
  return std::ranges::any_of(group.logical_volumes, [&](const model::LogicalVolume& lv) {
    return lv.role == model::LvRole::kThin && lv.pool == pool && lv.is_active() &&
           lv.name != except;
  });
}

}  // namespace

bool needs_udev_sync(const model::VolumeGroup& group, const model::DeviceClass& device_class,
                     const model::OptionClass* option_class) {
  if (option_class != nullptr || !device_class.lvcreate_options.empty()) return true;
  return device_class.thin_pool && !is_in_use(group, device_class.thin_pool->name);
}

bool needs_udev_sync(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  if (!lv.pool.empty()) {
    // A pool that only this volume keeps active goes down with it. lvremove then activates the pool
    // again to delete the volume's blocks.
    const model::LogicalVolume* const pool = group.find(lv.pool);
    return !is_in_use(group, lv.pool,
                      pool != nullptr && pool->is_active() ? std::string_view{} : lv.name);
  }
  return lv.segment_type != "linear" && lv.segment_type != "striped";
}

}  // namespace lvmd::volumes::worker
