// Finds the processes, mounts and other devices that use a block device or its file system.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"

namespace lvmd::filesystem {

struct Process {
  pid_t pid = 0;
  // The name that ps(1) shows: at most 15 characters.
  std::string program;

  friend bool operator==(const Process&, const Process&) = default;
};

// Returns, sorted by pid, every process whose working directory, root, executable, open file or
// mapped file is on a file system with one of these device numbers. For btrfs, pass all of its
// numbers: stat(2), the mount table and /proc/PID/maps show different ones.
//
// Skips processes that exit during the call or that the caller may not inspect, so an empty list
// does not prove that the file system is unused. Returns Internal if `proc` cannot be read.
// Thread-safe.
[[nodiscard]] Result<std::vector<Process>> processes_using(std::span<const DeviceNumber> devices,
                                                           const std::string& proc = "/proc");

// Like processes_using(), but returns the processes that have the block device itself open.
[[nodiscard]] Result<std::vector<Process>> processes_with_device(DeviceNumber device,
                                                                 const std::string& proc = "/proc");

// The kernel files to read. Tests pass other paths. A missing file counts as empty.
struct KernelFiles {
  std::string mountinfo = "/proc/self/mountinfo";
  std::string swaps = "/proc/swaps";
  std::string block_devices = "/sys/dev/block";
};

// Describes each use of the device: "mounted at /data", "used as swap", "part of device dm-7", or a
// result of describe_device_node_mounts(). It misses open file descriptors and other mount
// namespaces, so an empty list does not prove that the device is unused. Returns Internal if a file
// of `sources` cannot be read or parsed. Thread-safe.
[[nodiscard]] Result<std::vector<std::string>> describe_device_uses(
    std::uint32_t major, std::uint32_t minor, const KernelFiles& sources = {});

// Describes each bind mount of the device's node in devtmpfs: "device node mounted at /run/volume".
// Pods get raw block volumes through such mounts, which do not keep the device open. Accesses no
// mounted path, so a hung file system cannot block the call. Returns Internal if the mount table
// cannot be read. Thread-safe.
[[nodiscard]] Result<std::vector<std::string>> describe_device_node_mounts(
    std::uint32_t major, std::uint32_t minor, const KernelFiles& sources = {});

// Names the processes that have the device open, that use its file system, or whose mount namespace
// has a mount of it, such as "node_exporter (pid 812)". Empty if the caller can see none.
[[nodiscard]] std::string describe_processes_of(DeviceNumber device);

}  // namespace lvmd::filesystem
