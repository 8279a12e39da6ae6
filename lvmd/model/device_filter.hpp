// Settings for the option --config of LVM commands.
#pragma once

#include <optional>
#include <span>
#include <string>

namespace lvmd::model {

// LVM's defaults for everything in lvm.conf(5) that changes the form of a report. Only for the lvm
// program, because the text contains blanks.
inline constexpr const char* kDefaultReportFormat =
    R"(log{prefix="  " command_names=0 indent=1 silent=0 report_command_log=0})"
    R"(report{output_format="basic" separator=" " list_item_separator="," aligned=1 buffered=1 )"
    R"(prefixes=0 columns_as_rows=0 compact_output=0 compact_output_cols="" )"
    R"(binary_values_as_numeric=0 mark_hidden_devices=1 two_word_unknown_device=0})";

// Settings for the value of --config, to be appended without a blank. With them, LVM uses only the
// devices `paths` of the host. The settings replace the host's filters and devices file, so `paths`
// must be devices that these accept. Absent if a path contains a character that a
// filter cannot express; device nodes have none. Pure.
[[nodiscard]] std::optional<std::string> only_devices(std::span<const std::string> paths);

}  // namespace lvmd::model
