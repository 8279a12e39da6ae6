#include "lvmd/lvm/devmapper/write_errors.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"

namespace lvmd::devmapper {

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
  const auto info = control ? control->info(device).value_or(std::nullopt) : std::nullopt;
  if (!info || info->state.open_count != 1) return;
  // The kernel keeps an error that nobody has received, even after the last close.
  static_cast<void>(::sync_file_range(fd, 0, 1, SYNC_FILE_RANGE_WAIT_BEFORE));
  for (const Fault fault : {Fault::kLostWrites, Fault::kShutDown, Fault::kErrors})
    forget_fault(fault, info->uuid);
}

}  // namespace lvmd::devmapper
