// Calls device-mapper's ioctls (linux/dm-ioctl.h) directly, without libdevmapper.
//
// lvmd queries every device whenever it reads a volume group. libdevmapper uses a 16 KiB buffer for
// each query, which made 1,000 devices take 126 ms instead of 15 ms. Direct calls can also resume
// or remove a device without LVM's udev flags.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/model/logical_volume.hpp"

namespace lvmd::devmapper {

struct ListedDevice {
  // The kernel's device number.
  std::uint64_t number = 0;
  std::string name;
};

struct DeviceInfo {
  // Empty if the device has no UUID.
  std::string uuid;
  model::DeviceState state;
};

// Not thread-safe.
class DmControl {
 public:
  // Opens /dev/mapper/control.
  [[nodiscard]] static Result<DmControl> open();

  // Returns all device-mapper devices, in no particular order.
  [[nodiscard]] Result<std::vector<ListedDevice>> list();

  // Returns nullopt if no device has this number.
  [[nodiscard]] Result<std::optional<DeviceInfo>> info(std::uint64_t number) const;

  // Returns the number of the device with this name, or nullopt if there is none.
  [[nodiscard]] Result<std::optional<std::uint64_t>> number_of(std::string_view name) const;

  // Returns the devices that the live table refers to, or nothing if the device does not exist.
  [[nodiscard]] Result<std::vector<std::uint64_t>> dependencies(std::uint64_t number);

  // Returns the parameters of the first target of the live table, or "" if there is none.
  [[nodiscard]] Result<std::string> table(std::uint64_t number);
  // Like table(), for the status of that target. Does not make a thin pool commit its metadata.
  [[nodiscard]] Result<std::string> status(std::uint64_t number);

  // Sends a message to the first target, as `dmsetup message` does. Can block on underlying
  // devices.
  [[nodiscard]] Status send_message(std::uint64_t number, const std::string& text) const;

  // Discards the inactive table. Succeeds if there is none.
  [[nodiscard]] Status clear(std::uint64_t number) const;
  // Makes the inactive table live, if there is one, and resumes I/O. Can block on underlying
  // devices. udev receives a change event without LVM's flags and keeps its data for the device.
  [[nodiscard]] Status resume(std::uint64_t number) const;
  // Freezes the file system on the device, waits for its I/O, and queues further I/O.
  [[nodiscard]] Status suspend(std::uint64_t number) const;

  // Queues further I/O, and I/O that waits for space in a thin pool. Freezes no file system.
  [[nodiscard]] Status pause(std::uint64_t number) const;

  // Replaces the table with one that fails all I/O, which releases the devices below. The device
  // may be open.
  [[nodiscard]] Status disconnect(std::uint64_t number, model::Bytes size, bool read_only) const;

  // Changes the length of the device's only target. Does not freeze the file system, resumes a
  // suspended device, and leaves no copy of the table in memory. Can block on underlying devices.
  [[nodiscard]] Status resize(std::uint64_t number, model::Bytes size, bool read_only) const;

  // Activates a thin device of a pool with `name` as its name and UUID, and opens it for direct
  // writes. The kernel removes the device when it is closed. udev does not read it.
  [[nodiscard]] Result<UniqueFd> open_temporary_thin(const std::string& name, std::uint64_t pool,
                                                     std::uint64_t thin_id,
                                                     model::Bytes size) const;

  // Removes the device. Returns false if it is open, and true if it is removed or does not exist.
  // The remove event has no LVM cookie, so udev's rules start no process for it.
  [[nodiscard]] Result<bool> remove(std::string_view uuid) const;

 private:
  explicit DmControl(UniqueFd fd) : fd_(std::move(fd)) {}

  // Returns the ioctl's payload, valid until the next call. Empty if the device does not exist.
  [[nodiscard]] Result<std::string_view> query(unsigned long command, std::uint64_t number,
                                               std::uint32_t flags = 0);

  UniqueFd fd_;
  // The kernel copies the whole buffer on each call, so it grows only when needed.
  std::vector<char> buffer_;
};

// Returns true if the block device has been removed, although a table may still refer to it.
[[nodiscard]] bool has_left(std::uint64_t number);

}  // namespace lvmd::devmapper
