#include "lvmd/lvm/devmapper/write_errors.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <thread>

#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"
#include "lvmd/lvm/devmapper/uevent_listener.hpp"

namespace lvmd::devmapper {
namespace {

constexpr std::array kFaultsOfAMount{Fault::kLostWrites, Fault::kShutDown, Fault::kErrors};
constexpr std::chrono::seconds kScanTimeout{5};
constexpr std::chrono::milliseconds kScanInterval{50};

bool has_only_one_user(const DmControl& control, dev_t device) {
  const auto info = control.info(device).value_or(std::nullopt);
  return info && info->state.open_count == 1;
}

}  // namespace

Status record_write_error(dev_t device) {
  return record_fault(Fault::kLostWrites, dm_uuid_of(device));
}

Status record_write_error_if_pool_fails(dev_t device) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  ASSIGN_OR_RETURN(const auto info, control.info(device));
  if (!info || info->state.open_count == 0) return {};
  ASSIGN_OR_RETURN(const auto below, control.dependencies(device));
  for (const std::uint64_t pool : below) {
    ASSIGN_OR_RETURN(const auto status, control.status(pool));
    if (status.contains("out_of_data_space") && status.contains("error_if_no_space"))
      return record_write_error(device);
  }
  return {};
}

void forget_write_errors_if_unused(int fd, dev_t device) {
  const auto control = DmControl::open();
  if (!control) return;
  const std::string uuid = dm_uuid_of(device);
  // udev scans a volume after its unmount. If that counted as a use, a pod that restarts at once
  // would inherit the faults.
  if (std::ranges::any_of(kFaultsOfAMount, [&](Fault fault) { return has_fault(fault, uuid); })) {
    const auto deadline = std::chrono::steady_clock::now() + kScanTimeout;
    while (udev_is_busy() && !has_only_one_user(*control, device) &&
           std::chrono::steady_clock::now() < deadline)
      std::this_thread::sleep_for(kScanInterval);
  }
  if (!has_only_one_user(*control, device)) return;
  // The kernel keeps an error that nobody has received, even after the last close.
  static_cast<void>(::sync_file_range(fd, 0, 1, SYNC_FILE_RANGE_WAIT_BEFORE));
  for (const Fault fault : kFaultsOfAMount) forget_fault(fault, uuid);
}

}  // namespace lvmd::devmapper
