#include "lvmd/lvm/devmapper/write_errors.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/files.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"

namespace lvmd::devmapper {

std::filesystem::path write_error_record(dev_t device) {
  return "/run/lvmd/write-error." +
         first_line(fmt::format("/sys/dev/block/{}:{}/dm/uuid", major(device), minor(device)));
}

Status record_write_error(dev_t device) {
  const std::filesystem::path path = write_error_record(device);
  const UniqueFd record{::open(path.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600)};
  if (!record) return fail_errno(errno, path.string());
  return {};
}

void forget_write_errors_if_unused(int fd, dev_t device) {
  const auto control = DmControl::open();
  const auto info = control ? control->info(device).value_or(std::nullopt) : std::nullopt;
  if (!info || info->state.open_count != 1) return;
  // The kernel keeps an error that nobody has received, even after the last close.
  static_cast<void>(::sync_file_range(fd, 0, 1, SYNC_FILE_RANGE_WAIT_BEFORE));
  static_cast<void>(::unlink(write_error_record(device).c_str()));
}

}  // namespace lvmd::devmapper
