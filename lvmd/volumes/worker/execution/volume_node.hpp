// Finds the device node of an active volume and manages the volume's symlinks in /dev.
#pragma once

#include <array>
#include <filesystem>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/model/logical_volume.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"

namespace lvmd::volumes::worker {

// Returns "/dev/dm-N", which exists without udev. Returns Internal if it is not this device's node.
[[nodiscard]] Result<std::string> kernel_node(const model::DeviceState& device);

// Reads the device's size from sysfs. Returns Internal on failure.
[[nodiscard]] Result<model::Bytes> device_size(const model::DeviceState& device);

// Returns true if `path` is the device's node or a symlink to it.
[[nodiscard]] bool resolves_to(const std::string& path, const model::DeviceState& device);

// The two symlinks of a volume: "/dev/<vg>/<lv>" and the one in /dev/mapper.
using VolumeLinks = std::array<std::filesystem::path, 2>;
[[nodiscard]] VolumeLinks links_of(std::string_view volume_group, std::string_view volume,
                                   const std::filesystem::path& dev = "/dev");

// Creates or replaces the symlinks without waiting for udev. Idempotent.
[[nodiscard]] Status make_links(const VolumeLinks& links, const model::DeviceState& device);

// Removes the symlinks if they are dangling or point to the removed device.
void remove_links(const VolumeLinks& links, const model::DeviceState& removed);

// Removes the symlinks of a removed volume. udev may recreate them for an earlier event, but it
// deletes them again when it handles the remove event. See await_removals().
void remove_links(const model::LogicalVolume& removed, LvmExecutor& executor);

// Delays a change of `volume` while udev has more pending events than UdevBacklog::limit(), so that
// udev and systemd can keep up. Gives up after 15 s, or after 3 s without progress.
void limit_backlog(std::string_view volume, LvmExecutor& executor);

// Waits at most 15 s until udev has handled the removal of earlier devices that had the device
// number or the name of `lv`. Otherwise udev could delete the new volume's symlinks.
void await_removals(const model::LogicalVolume& lv, LvmExecutor& executor);

}  // namespace lvmd::volumes::worker
