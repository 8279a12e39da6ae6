#include "lvmd/model/lvm_messages.hpp"

#include <algorithm>

namespace lvmd::model {

bool reports_held_lock(std::span<const std::string> errors) {
  const auto has = [errors](std::string_view text) {
    return std::ranges::any_of(errors,
                               [text](const std::string& error) { return error.contains(text); });
  };
  if (has("flock failed: Resource temporarily unavailable")) return true;
  // LVM locks a second file first, and this is its only message when that lock is held. If a file
  // cannot be opened or locked, LVM prints another error too.
  return has("Can't get lock for ") && !has(" failed: ");
}

bool reports_absent_group(std::string_view errors) { return errors.contains("not found"); }

bool reports_unmonitored(std::string_view line) { return line.contains(" not monitored"); }

bool reports_no_devices(std::string_view output) {
  return output.empty() || output.starts_with("No devices");
}

bool is_warning(std::string_view line) { return line.starts_with("WARNING"); }

// "WARNING: Not using device /dev/sdb for PV b3G7...."
std::optional<DuplicatePv> reported_duplicate(std::string_view line) {
  constexpr std::string_view kBeforeDevice = "Not using device ";
  constexpr std::string_view kBeforePv = " for PV ";
  const std::size_t start = line.find(kBeforeDevice);
  if (start == std::string_view::npos) return std::nullopt;
  line.remove_prefix(start + kBeforeDevice.size());
  const std::size_t end = line.find(kBeforePv);
  if (end == std::string_view::npos) return std::nullopt;
  std::string_view pv_id = line.substr(end + kBeforePv.size());
  while (pv_id.ends_with('.') || pv_id.ends_with(' ')) pv_id.remove_suffix(1);
  return DuplicatePv{.device = std::string{line.substr(0, end)}, .pv_id = std::string{pv_id}};
}

}  // namespace lvmd::model
