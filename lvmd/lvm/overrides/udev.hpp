// Changes how the LVM library interacts with udev and device-mapper: adds a timeout to its waits
// for udev, and flags to its requests. Linking this file overrides libc's semop() and ioctl().
#pragma once

#include <chrono>

namespace lvmd::lvm {

// The timeout for each wait of an LVM command for udev (P-RUN-23).
inline constexpr std::chrono::seconds kUdevTimeout{30};

// The library waits without a timeout for a semaphore that udev decrements (95-dm-notify.rules). If
// udevd loses the event, the command hangs. The semop() override therefore reports success after
// kUdevTimeout. This function returns how often that has happened in this process. Thread-safe.
[[nodiscard]] unsigned udev_timeout_count();

// While this object exists, devices that the LVM library activates in this process get LVM's NOSCAN
// flag (DM_SUBSYSTEM_UDEV_FLAG0). udev then creates their symlinks but does not probe for
// signatures, so mdadm, bcache and LVM do not claim them. The flag lasts until the device's next
// event (11-dm-lvm.rules, on Debian 56-lvm.rules).
//
// LVM sets the flag only on volumes that it wipes, and has no setting for it. So the ioctl()
// override adds it to each resume request. Not thread-safe. Only one object may exist.
class WithoutUdevScan {
 public:
  WithoutUdevScan();
  WithoutUdevScan(const WithoutUdevScan&) = delete;
  WithoutUdevScan& operator=(const WithoutUdevScan&) = delete;
  ~WithoutUdevScan();
};

// While this object exists, the LVM library suspends devices like `dmsetup suspend --nolockfs
// --noflush`: the kernel writes no cached data, and does not wait for writes that need space in a
// thin pool. LVM has no option for that. Not thread-safe. Only one object may exist.
class WithoutFlush {
 public:
  WithoutFlush();
  WithoutFlush(const WithoutFlush&) = delete;
  WithoutFlush& operator=(const WithoutFlush&) = delete;
  ~WithoutFlush();
};

// Counts the calls of the ioctl() override in this thread, to verify that the library uses it.
struct IoctlCounts {
  unsigned device_mapper_calls = 0;
  unsigned flagged_resumes = 0;
};
[[nodiscard]] IoctlCounts ioctl_counts();

}  // namespace lvmd::lvm
