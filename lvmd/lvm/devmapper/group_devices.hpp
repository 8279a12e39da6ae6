// Lists, resumes and removes the device-mapper devices of a volume group (VG). lvmd uses this to
// recover from interrupted LVM commands when no LVM command can repair the devices.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/devmapper/device_name.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"

namespace lvmd::devmapper {

// Resumes devices that a killed process left suspended, and returns their names. This covers the
// LVs named in `volumes` and the VG's devices below them, such as a thin pool, even if they are
// open, and their dm-crypt mappings. Lower devices are resumed first. Can block on the underlying
// disks. Idempotent.
//
// Each device keeps its live table. An inactive table is discarded, because only LVM knows whether
// it matches the metadata. Devices without a live table are skipped.
//
// The caller must hold LVM's lock on the VG, because a running LVM command also suspends devices.
// After an error from DmControl, the devices that were already resumed stay resumed.
[[nodiscard]] Result<std::vector<std::string>> resume_volumes(
    std::string_view vg_name, std::string_view vg_id,
    const std::set<std::string, std::less<>>& volumes);

struct GroupDevice {
  ListedDevice listed;
  DeviceInfo info;
  LvLayer volume;
  // The device numbers of the devices directly below it, according to its live table.
  std::vector<std::uint64_t> below;
};

// Returns all devices of the VG, including hidden layers and devices without a table.
[[nodiscard]] Result<std::vector<GroupDevice>> list_group_devices(std::string_view vg_id);

// Removes the devices from the top of the stack down. Returns FailedPrecondition if something else
// holds one open; if that is already so at the start, removes nothing. The caller must hold LVM's
// lock on the VG. Idempotent.
[[nodiscard]] Status remove_devices(std::vector<GroupDevice> devices);

// Removes the device of a thin volume, and then deletes the volume and its data from the pool.
// LVM's metadata does not change. Returns FailedPrecondition if the device is open. The caller must
// hold LVM's lock on the VG.
[[nodiscard]] Status delete_from_pool(const GroupDevice& thin);

// Returns true if nothing has the volume open, apart from its dm-crypt mapping if that is unused.
[[nodiscard]] Result<bool> is_closed(dev_t volume);

// Returns true if the device and all devices below it refer only to devices that the host has.
[[nodiscard]] Result<bool> is_connected(dev_t volume);

// Returns true if a thin pool below the device is full or read-only, or has failed.
[[nodiscard]] Result<bool> is_in_unwritable_pool(dev_t volume);

}  // namespace lvmd::devmapper
