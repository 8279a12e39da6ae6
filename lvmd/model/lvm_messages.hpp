// Classifies the English text of LVM and dmsetup, where neither an exit code nor a field of a
// report tells a case from the others. No other file looks into that text. All functions are pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace lvmd::model {

// True if a command has failed only because another process held the lock of its volume group.
[[nodiscard]] bool reports_held_lock(std::span<const std::string> errors);

// True if `vgs NAME` has failed because no device has that volume group.
[[nodiscard]] bool reports_absent_group(std::string_view errors);

// True if a line of `lvs -o seg_monitor` says that dmeventd does not monitor the volume.
[[nodiscard]] bool reports_unmonitored(std::string_view line);

// True if the output of `dmsetup info --columns` lists no device.
[[nodiscard]] bool reports_no_devices(std::string_view output);

// True if a line of LVM's standard error is a warning, and not an error.
[[nodiscard]] bool is_warning(std::string_view line);

// A device that LVM ignores, because another one has the same PV UUID.
struct DuplicatePv {
  std::string device;
  std::string pv_id;
};
// Returns nullopt unless the line is LVM's warning about such a device.
[[nodiscard]] std::optional<DuplicatePv> reported_duplicate(std::string_view line);

}  // namespace lvmd::model
