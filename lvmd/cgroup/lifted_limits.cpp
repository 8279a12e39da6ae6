#include "lvmd/cgroup/lifted_limits.hpp"

#include <fcntl.h>
#include <sys/sysmacros.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <utility>

#include "lib/base/files.hpp"
#include "lvmd/cgroup/io_max.hpp"

namespace lvmd::cgroup {
namespace {

constexpr const char* kLockFile = "/run/lvmd/io-limits";
constexpr const char* kCgroupsFile = "/run/lvmd/io-limit-cgroups";

model::DeviceState state_of(dev_t device) {
  return {.major = major(device), .minor = minor(device)};
}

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
  LiftedLimits lifted;
  lifted.lock_ = std::move(file);
  lifted.locked_ = device;
  for (const std::string& cgroup : cgroups) {
    IoMax io_max{std::span{&cgroup, 1}};
    for (const dev_t number : {device, holder_or_self(device)}) {
      const IoLimits limits = io_max.get(state_of(number));
      if (limits.is_unlimited()) continue;
      RETURN_IF_ERROR(io_max.set(state_of(number), {}));
      lifted.removed_[cgroup] = limits;
    }
  }
  return lifted;
}

Status LiftedLimits::restore(dev_t device) {
  if (!lock_byte(lock_, F_OFD_SETLK, F_WRLCK, locked_)) return {};
  for (const auto& [cgroup, limits] : removed_) {
    IoMax io_max{std::span{&cgroup, 1}};
    RETURN_IF_ERROR(io_max.set(state_of(device), limits));
  }
  return {};
}

Status record_cgroups(std::span<const std::string> cgroups) {
  const std::string temporary = fmt::format("{}.{}", kCgroupsFile, ::getpid());
  std::ofstream file{temporary};
  for (const std::string& cgroup : cgroups) file << cgroup << '\n';
  if (!file.flush() || std::rename(temporary.c_str(), kCgroupsFile) != 0)
    return fail_errno(errno, kCgroupsFile);
  return {};
}

std::vector<std::string> recorded_cgroups() {
  std::vector<std::string> cgroups;
  std::ifstream file{kCgroupsFile};
  for (std::string line; std::getline(file, line);) cgroups.push_back(line);
  return cgroups;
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
