// What only the kernel knows about a volume: where it is mounted, and how full it is.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/cli/output.hpp"
#include "lvmctl/host/daemon.hpp"
#include "lvmd/v1/status.pb.h"

namespace lvmd::cli {

struct Mount {
  std::string target;
  // Empty for a device node that kubelet has published to a pod.
  std::string fs_type;
  // The file system is read-only, although the mount is not.
  bool is_forced_read_only = false;
  // The first field of /proc/self/mountinfo.
  std::uint64_t id = 0;
};

// The mounts of this process's mount namespace by device number, in the order of their creation.
using Mounts = std::map<dev_t, std::vector<Mount>>;

[[nodiscard]] Result<Mounts> read_mounts();

// Returns the mounts of the volume, or of its plaintext if it is encrypted.
[[nodiscard]] std::vector<Mount> mounts_in(const Mounts& mounts, const v1::VolumeStatus& volume);

// Reads the mount table, and returns the mounts of one volume.
[[nodiscard]] Result<std::vector<Mount>> mounts_of(const v1::VolumeStatus& volume);

// True if /etc/fstab has an entry that can mount the active volume's device as ext4.
[[nodiscard]] bool is_ext4_in_fstab(const v1::VolumeStatus& volume);

struct Usage {
  std::vector<Mount> mounts;
  // The used bytes of the file system. Unset unless this user can reach a mount of it.
  std::optional<std::uint64_t> file_system_bytes;
  // The bytes of the pool that a thin volume occupies, including those that it shares with its
  // snapshots. Only root can read them.
  std::optional<std::uint64_t> allocated_bytes;
  // The state of its thin pool, as in ThinPoolStatus. Empty for a thick volume.
  std::string pool_state;
};

// Determines no byte counts unless the volume group is healthy, because those queries wait for a
// disk that hangs.
[[nodiscard]] Usage usage_of(const v1::VolumeGroupStatus& group, const v1::VolumeStatus& volume,
                             const Mounts& mounts);

// Returns the status with its volumes. lvmd learns of a stopped file system only when it is asked
// for its usage, so this asks it for each one that has stopped or has errors.
[[nodiscard]] Result<v1::NodeStatus> examined_status(Daemon& daemon);

// Returns the volumes that are not healthy, as "NAME" or "NAMESPACE/CLAIM", by their state and
// message.
[[nodiscard]] std::map<std::pair<std::string, std::string>, std::vector<std::string>> problems_of(
    const v1::VolumeGroupStatus& group);

[[nodiscard]] Json condition_json(const v1::Condition& condition);

}  // namespace lvmd::cli
