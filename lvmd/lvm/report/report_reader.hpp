// Reads the state of a volume group (VG) from the JSON output of `lvm fullreport`. This is the slow
// fallback for LV layouts that MetadataReader cannot read directly from the disks.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::report {

// Returns the arguments for lvm that print the report. `devices` is the device filter from
// model::only_devices(), or empty to let LVM select the devices.
[[nodiscard]] std::vector<std::string> report_arguments(std::string_view vg_name,
                                                        const std::string& devices = {});

// Parses the report, including device state and thin pool usage. Returns Unavailable if the VG is
// missing or exported, and Internal if the report is malformed.
[[nodiscard]] Result<model::VolumeGroup> parse_report(std::string_view text,
                                                      std::string_view vg_name);

// Runs lvm and returns the report of one VG. The command waits for LVM's locks, but ends after
// `time_limit`. Returns the errors of run_program().
[[nodiscard]] Result<std::string> run_report(const std::string& lvm_path,
                                             const std::string& vg_name,
                                             std::chrono::milliseconds time_limit,
                                             const std::string& devices = {});

}  // namespace lvmd::report
