#include "lvmd/cgroup/lifted_limits.hpp"

#include <fcntl.h>
#include <sys/sysmacros.h>

#include <cerrno>

#include "lib/base/files.hpp"
#include "lvmd/cgroup/io_max.hpp"

namespace lvmd::cgroup {
namespace {

constexpr const char* kLockFile = "/run/lvmd/io-limits";

Result<UniqueFd> open_lock_file() {
  // Whoever can read the file can keep limits lifted.
  UniqueFd file{::open(kLockFile, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600)};
  if (!file) return fail_errno(errno, kLockFile);
  return file;
}

// The locks belong to the open file description, so they also conflict within one process.
bool lock_byte(const UniqueFd& file, int command, short type, dev_t device) {
  struct flock range{};
  range.l_type = type;
  range.l_start = static_cast<off_t>(device);
  range.l_len = 1;
  while (::fcntl(file.get(), command, &range) != 0)
    if (errno != EINTR) return false;
  return true;
}

}  // namespace

Result<LiftedLimits> LiftedLimits::lift(std::span<const std::string> cgroups, dev_t device) {
  ASSIGN_OR_RETURN(auto file, open_lock_file());
  if (!lock_byte(file, F_OFD_SETLKW, F_RDLCK, device)) return fail_errno(errno, kLockFile);
  IoMax files{cgroups};
  for (const dev_t number : {device, holder_or_self(device)})
    RETURN_IF_ERROR(files.set({.major = major(number), .minor = minor(number)}, {}));
  return LiftedLimits{std::move(file)};
}

Result<std::optional<UniqueFd>> lock_unless_lifted(std::span<const dev_t> devices) {
  ASSIGN_OR_RETURN(auto file, open_lock_file());
  for (const dev_t device : devices) {
    if (lock_byte(file, F_OFD_SETLK, F_WRLCK, device)) continue;
    if (errno != EAGAIN) return fail_errno(errno, kLockFile);
    return std::nullopt;
  }
  return std::optional{std::move(file)};
}

}  // namespace lvmd::cgroup
