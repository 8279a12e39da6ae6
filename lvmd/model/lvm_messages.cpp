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

}  // namespace lvmd::model
