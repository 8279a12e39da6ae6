// Finds the thin pools that dmeventd does not monitor. Only the lvm binary can query dmeventd.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/vg_devices.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::state {

// The timeout for lvs. It is short, because the calling process cannot detect a hung disk while it
// waits for lvs.
inline constexpr std::chrono::seconds kMonitoringTimeout{4};

// Returns true if dmeventd, or systemd for socket activation, is reading dmeventd's client FIFO.
[[nodiscard]] bool dmeventd_listens(const std::string& fifo = "/run/dmeventd-client");

// Returns the sorted names of the active thin pools.
[[nodiscard]] std::vector<std::string> active_pools(const model::VolumeGroup& group);

// Returns the sorted names of the active thin pools that dmeventd does not monitor. Runs lvs on
// `devices` without LVM's lock. `lvm` is the command prefix, such as {"/usr/sbin/lvm"}. Call it
// only if dmeventd_listens(), because lvs would otherwise start dmeventd. Returns Internal if lvs
// fails, and DeadlineExceeded after `limit`. Blocks for at most `limit` plus one second.
[[nodiscard]] Result<std::vector<std::string>> unmonitored_pools(
    const std::vector<std::string>& lvm, const std::string& volume_group,
    const std::vector<std::string>& devices, std::chrono::milliseconds limit = kMonitoringTimeout);

// Returns the unmonitored pools in the output of
// `lvs --noheadings -o lv_active,lv_name,seg_monitor`.
[[nodiscard]] std::vector<std::string> parse_monitoring(std::string_view printed);

}  // namespace lvmd::state
