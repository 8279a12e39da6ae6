#include "lvmctl/volumes/trim.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include <algorithm>
#include <limits>

#include "lib/cli/plan.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/volumes/usage.hpp"

namespace lvmd::cli {
namespace {

// fstrim(8) takes a path, and would trim the host's file system if kubelet unmounted the volume
// meanwhile. So this makes its ioctl on a descriptor. Returns the outcome, for the user.
Result<std::string> trim_file_system(const std::vector<Mount>& mounts) {
  for (const Mount& mount : mounts) {
    const UniqueFd root{::open(mount.target.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!root && errno != ENOENT) return fail_errno(errno, mount.target);
    struct statx status{};
    if (!root || ::statx(root.get(), "", AT_EMPTY_PATH, STATX_MNT_ID, &status) != 0 ||
        status.stx_mnt_id != mount.id)
      continue;
    fstrim_range range{.start = 0, .len = std::numeric_limits<std::uint64_t>::max(), .minlen = 0};
    if (::ioctl(root.get(), FITRIM, &range) == 0) return "trimmed";
    // The pool ignores discards, or the file system is read-only.
    if (errno == EOPNOTSUPP || errno == EROFS) return "skipped, because it accepts no discards";
    return fail_errno(errno, mount.target);
  }
  return "skipped, because it is unmounted or another mount covers it";
}

// Reads the state again, because the volumes before this one may have taken minutes.
Status trim_volume(Daemon& daemon, const std::string& path) {
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    for (const v1::VolumeStatus& volume : group.volumes()) {
      if (group.name() + "/" + volume.name() != path) continue;
      if (const std::string obstacle = obstacle_to_trim(group, volume); !obstacle.empty()) {
        print(fmt::format("{}: skipped, because {}\n", path, obstacle));
        return {};
      }
      ASSIGN_OR_RETURN(const auto mounts, mounts_of(volume));
      ASSIGN_OR_RETURN(const std::string outcome, trim_file_system(mounts));
      print(fmt::format("{}: {}\n", path, outcome));
    }
  return {};
}

}  // namespace

std::string obstacle_to_trim(const v1::VolumeGroupStatus& group, const v1::VolumeStatus& volume) {
  const auto& pools = group.thin_pools();
  const auto pool = std::ranges::find(pools, volume.thin_pool(), &v1::ThinPoolStatus::name);
  // A file system writes its journal before it discards, and an error of that write stops it.
  if (pool == pools.end() || pool->state() != "ok" || pool->data_percent() >= 100)
    return "its pool is full or does not work";
  // A damaged file system can take used blocks for free ones.
  if (!volume.condition().reason().empty())
    return "it has the condition " + volume.condition().reason();
  return {};
}

Status trim(const GlobalOptions& global) {
  ASSIGN_OR_RETURN(const auto lock, lock_host("trim"));
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, examined_status(daemon));
  ASSIGN_OR_RETURN(const auto mounts, read_mounts());
  int failures = 0;
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    for (const v1::VolumeStatus& volume : group.volumes()) {
      const std::vector<Mount> own = mounts_in(mounts, volume);
      const bool is_writable_thin = !volume.thin_pool().empty() && !volume.read_only();
      const bool has_mounted_fs =
          !volume.raw_block() && !own.empty() && !own.front().fs_type.empty();
      if (!volume.managed() || !is_writable_thin || !has_mounted_fs) continue;
      const std::string path = group.name() + "/" + volume.name();
      if (const Status done = trim_volume(daemon, path); !done) {
        note(fmt::format("{}: {}", path, done.error().message));
        ++failures;
      }
    }
  if (failures == 0) return {};
  return fail(Code::kFailedPrecondition, "{} of the volumes could not be trimmed", failures);
}

}  // namespace lvmd::cli
