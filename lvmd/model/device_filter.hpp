// Settings for the option --config of LVM commands.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

namespace lvmd::model {

// Resets all settings of lvm.conf(5) that affect the report format to LVM's defaults. It contains
// spaces, so it works only with the lvm executable and not with liblvm2cmd.
inline constexpr const char* kDefaultReportFormat =
    R"(log{prefix="  " command_names=0 indent=1 silent=0 report_command_log=0})"
    R"(report{output_format="basic" separator=" " list_item_separator="," aligned=1 buffered=1 )"
    R"(prefixes=0 columns_as_rows=0 compact_output=0 compact_output_cols="" )"
    R"(binary_values_as_numeric=0 mark_hidden_devices=1 two_word_unknown_device=0})";

// LVM's hints file lists the PVs of the host. A command that adds a PV needs kAsConfigured, because
// it does not invalidate that file otherwise.
enum class Hints : std::uint8_t { kOff, kAsConfigured };

// Returns --config settings that restrict LVM to the devices `paths`. Append them to other settings
// without a space. They override the host's filters and devices file, so pass only devices that the
// host accepts. Returns nullopt if a path contains a character that a filter cannot express.
[[nodiscard]] std::optional<std::string> only_devices(std::span<const std::string> paths,
                                                      Hints hints = Hints::kOff);

}  // namespace lvmd::model
