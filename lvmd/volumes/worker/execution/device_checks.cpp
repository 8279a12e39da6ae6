#include "lvmd/volumes/worker/execution/device_checks.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "lib/base/reason.hpp"
#include "lvmd/filesystem/content/signatures.hpp"
#include "lvmd/filesystem/mount_table/users.hpp"
#include "lvmd/lvm/devmapper/crypt_mapping.hpp"
#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/worker/execution/udev.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"

namespace lvmd::volumes::worker {
namespace {

using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

// udev opens a volume briefly after each change. A volume that stays open for longer is in use.
constexpr auto kCloseTimeout = 1s;
// A scan takes longer on a busy disk. With IO limits, udev may have to catch up on several scans.
constexpr auto kSlowCloseTimeout = 5s;
constexpr auto kInterval = 50ms;

Failure in_use(const model::LogicalVolume& lv, std::vector<std::string> users,
               const model::DeviceState& device) {
  if (users.empty())
    if (const std::string processes =
            filesystem::describe_processes_of({.major = device.major, .minor = device.minor});
        !processes.empty())
      users.push_back("held by " + processes);
  return fail(Code::kFailedPrecondition, "logical volume {} is in use{}: its open count is {}",
              lv.name, users.empty() ? "" : fmt::format(" ({})", fmt::join(users, ", ")),
              device.open_count)
      .because(reason::kVolumeInUse)
      .with(key::kHolder, users.empty() ? "" : users.front());
}

Status remove_unused_mapping(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  if (!model::attributes_of(lv.tags).is_encrypted()) return {};
  ASSIGN_OR_RETURN(const auto mapping, devmapper::CryptMapping::find(group.name, lv.name));
  if (!mapping) return {};
  const model::DeviceState& device = mapping->state();
  ASSIGN_OR_RETURN(const auto users, filesystem::describe_device_uses(device.major, device.minor));
  if (!users.empty()) return in_use(lv, users, device);
  ASSIGN_OR_RETURN(const bool removed, mapping->remove());
  if (!removed) return in_use(lv, users, device);
  return {};
}

}  // namespace

Status check_unused(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  RETURN_IF_ERROR(remove_unused_mapping(group, lv));
  devmapper::DeviceMapper device_mapper;
  const auto start = std::chrono::steady_clock::now();
  bool is_slow = !model::io_limits_of(lv).is_unlimited();
  for (;;) {
    ASSIGN_OR_RETURN(const auto device, device_mapper.device(group.id, lv.id));
    if (!device) return {};
    const model::DeviceState& now = *device;
    if (now.open_count == 0) {
      ASSIGN_OR_RETURN(const auto mounted,
                       filesystem::describe_device_node_mounts(now.major, now.minor));
      if (mounted.empty()) return {};
      return in_use(lv, mounted, now);
    }
    const auto users =
        filesystem::describe_device_uses(now.major, now.minor).value_or(std::vector<std::string>{});
    is_slow = is_slow || devmapper::udev_is_busy();
    if (!users.empty() ||
        std::chrono::steady_clock::now() > start + (is_slow ? kSlowCloseTimeout : kCloseTimeout))
      return in_use(lv, users, now);
    std::this_thread::sleep_for(kInterval);
  }
}

Status check_blank(const model::LogicalVolume& lv) {
  if (!lv.is_active())
    return fail(Code::kFailedPrecondition,
                "volume {} is not active: activate it with `lvchange -ay {}`", lv.name, lv.path)
        .because(reason::kVolumeInactive);
  if (model::content_of(lv).was_used())
    return fail(Code::kFailedPrecondition,
                "volume {} is not blank: its tags show that it has been used", lv.name)
        .because(reason::kVolumeNotBlank);
  ASSIGN_OR_RETURN(const auto node, kernel_node(*lv.device));
  ASSIGN_OR_RETURN(const auto found, filesystem::find_not_blank_reason(node));
  if (!found) return {};
  return fail(Code::kFailedPrecondition, "volume {} is not blank: {}", lv.name, found->reason)
      .because(reason::kVolumeNotBlank);
}

}  // namespace lvmd::volumes::worker
