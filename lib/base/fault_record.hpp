// Faults of volumes that lvmd has observed, and that the kernel does not report a second time. Each
// is a file in /run, which only root can write and any user can test for. The functions are
// thread-safe, and wait for no disk. `dm_uuid` is the device-mapper UUID of an LV.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <filesystem>
#include <string>

#include "lib/base/result.hpp"

namespace lvmd {

enum class Fault : std::uint8_t {
  // The kernel could not write cached data [P-SNAP-14].
  kLostWrites,
  // The mounted file system has shut down or has become read-only.
  kShutDown,
  // The mounted file system counts errors.
  kErrors,
  // The file system does not mount.
  kDamaged,
  // LVM could not activate the thin pool that has this LV as its metadata.
  kNotActivated,
  // The LUKS header cannot be loaded.
  kHeaderDamaged,
};

// Returns "" unless `device` is the number of a device-mapper device.
[[nodiscard]] std::string dm_uuid_of(dev_t device);

[[nodiscard]] std::filesystem::path fault_record(Fault fault, const std::string& dm_uuid);
[[nodiscard]] bool has_fault(Fault fault, const std::string& dm_uuid);

// Both are idempotent.
[[nodiscard]] Status record_fault(Fault fault, const std::string& dm_uuid);
void forget_fault(Fault fault, const std::string& dm_uuid);

// Calls one of those two, and only logs a failure.
void update_fault(Fault fault, const std::string& dm_uuid, bool is_present);

}  // namespace lvmd
