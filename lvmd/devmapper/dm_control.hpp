// Calls device-mapper's ioctls directly: the two queries that lvmd makes for every device at every
// reading, and the calls that resume or remove a device without LVM's flags for udev.
//
// libdevmapper also has these queries, but uses a buffer of 16 KiB for each. In the test VM, 1,000
// devices took 126 ms with libdevmapper, and 15 ms directly. All other calls use libdevmapper.
// Source: linux/dm-ioctl.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lvmd/base/result.hpp"
#include "lvmd/base/unique_fd.hpp"
#include "lvmd/model/logical_volume.hpp"

namespace lvmd::devmapper {

struct ListedDevice {
  // The kernel's device number.
  std::uint64_t number = 0;
  std::string name;
};

struct DeviceInfo {
  // Empty: the device has none.
  std::string uuid;
  model::DeviceState state;
};

// Not thread-safe.
class DmControl {
 public:
  // Errors name /dev/mapper/control and possible causes.
  [[nodiscard]] static Result<DmControl> open();

  // All devices, in no defined order.
  [[nodiscard]] Result<std::vector<ListedDevice>> list();

  // The device with this number; absent if there is none.
  [[nodiscard]] Result<std::optional<DeviceInfo>> info(std::uint64_t number) const;

  // The numbers of the devices in the table in use; empty if the device does not exist.
  [[nodiscard]] Result<std::vector<std::uint64_t>> dependencies(std::uint64_t number);

  // Removes a table that is loaded but not in use. OK if there is none.
  [[nodiscard]] Status clear(std::uint64_t number) const;
  // Activates a loaded table, if there is one, and resumes I/O. Can wait for the devices below.
  // udev receives a change event without LVM's flags, and keeps its data of the device.
  [[nodiscard]] Status resume(std::uint64_t number) const;
  // Removes the device with this UUID. False if it is open; true if there is none. udev receives a
  // remove event without LVM's cookie, so its rules start no program for it.
  [[nodiscard]] Result<bool> remove(std::string_view uuid) const;

 private:
  explicit DmControl(UniqueFd fd) : fd_(std::move(fd)) {}

  // The kernel's result, valid until the next call; empty if the device does not exist.
  [[nodiscard]] Result<std::string_view> query(unsigned long command, std::uint64_t number);

  UniqueFd fd_;
  // The buffer for results. The kernel copies the whole buffer, so it is not larger than needed.
  std::vector<char> buffer_;
};

}  // namespace lvmd::devmapper
