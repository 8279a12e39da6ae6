#include "lib/fs_types/repair.hpp"

#include <fmt/format.h>
#include <linux/mount.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/process.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::fs_types {

bool has_shut_down(const std::string& path) {
  // Unlike stat(2), this fails on ext4 too.
  return ::getxattr(path.c_str(), "user.lvmd", nullptr, 0) < 0 && errno == EIO;
}

Result<bool> replay_in_kernel(const Device& volume, const char* type, const std::string& option) {
  const UniqueFd context{static_cast<int>(::syscall(SYS_fsopen, type, FSOPEN_CLOEXEC))};
  const auto configure = [&](const char* key, const char* value) {
    return ::syscall(SYS_fsconfig, context.get(),
                     value == nullptr ? FSCONFIG_SET_FLAG : FSCONFIG_SET_STRING, key, value,
                     0) == 0;
  };
  const std::vector<std::string> parts = split(option, '=');
  if (!context || !configure("source", volume.path.c_str()) || !configure("ro", nullptr) ||
      !configure(parts.front().c_str(), parts.size() > 1 ? parts[1].c_str() : nullptr))
    return fail_errno(errno, "cannot replay the journal of " + volume.path);
  return ::syscall(SYS_fsconfig, context.get(), FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) == 0;
}

Result<int> run_tool(const Device& volume, std::vector<std::string> command) {
  command.push_back(volume.path);
  ASSIGN_OR_RETURN(auto process, Process::start({.arguments = command}));
  ASSIGN_OR_RETURN(const auto status, process.wait());
  if (status.signal != 0) return fail(Code::kAborted, "{} {}", command.front(), describe(status));
  return status.code;
}

Status repair_with(const Device& volume, const std::vector<std::string>& command, int last_good) {
  ASSIGN_OR_RETURN(const int code, run_tool(volume, command));
  if (code <= last_good) return {};
  return fail(Code::kFailedPrecondition,
              "`{}` cannot repair volume {} (exit code {}): restore a backup",
              fmt::join(command, " "), volume.name, code);
}

Status last_resort(const Device& volume, const std::vector<std::string>& command,
                   bool may_discard) {
  if (may_discard) return repair_with(volume, command);
  return fail(Code::kFailedPrecondition,
              "volume {} needs `{}`, which can lose data, and has no snapshot: copy the device, "
              "and pass --force",
              volume.name, fmt::join(command, " "));
}

}  // namespace lvmd::fs_types
