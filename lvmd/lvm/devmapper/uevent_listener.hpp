// Receives and parses the uevents that the kernel and udev send for block devices.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::devmapper {

struct BlockEvent {
  // "add", "change", "remove", ...
  std::string action;
  // Without "/dev/": "dm-3", "vda1".
  std::string devname;
  // Only for device-mapper devices. Empty if the event does not contain them.
  std::string dm_name;
  std::string dm_uuid;
  // 0:0 if the event does not contain them.
  std::uint32_t major = 0;
  std::uint32_t minor = 0;
  // The sequence number, or 0 if the event has none. The kernel uses one counter for all devices,
  // and udev processes the events of each device in this order.
  std::uint64_t seqnum = 0;
  // True if udev sent this message after it processed the kernel's event.
  bool handled = false;

  [[nodiscard]] bool is_device_mapper() const { return devname.starts_with("dm-"); }

  friend bool operator==(const BlockEvent&, const BlockEvent&) = default;
};

// Parses a netlink message, or returns nullopt if it is not a block device event. The kernel sends
// "action@path" and "KEY=value" strings, each NUL-terminated. udev sends a binary header (see
// monitor_netlink_header in systemd's device-monitor.c) and the "KEY=value" strings.
[[nodiscard]] std::optional<BlockEvent> parse_uevent(std::string_view message);

struct BlockEvents {
  std::vector<BlockEvent> events;
  // True if the kernel has dropped events. Any device may then have changed.
  bool lost = false;
};

enum class EventSource : std::uint8_t {
  kKernel,
  // Also receives each event a second time, after udev has processed it.
  kKernelAndUdev,
};

// Receives uevents only in the host's network namespace. Needs no privileges. Not thread-safe.
class UeventListener {
 public:
  // The kernel queues all later events until drain() reads them.
  [[nodiscard]] static Result<UeventListener> open(EventSource source = EventSource::kKernel);

  // Returns a descriptor for poll() that is readable when drain() has results. Do not read from it.
  [[nodiscard]] int fd() const { return socket_.get(); }

  // Returns the events since the last call, in order, without blocking. With EventSource::kKernel,
  // fills in a missing dm_name and dm_uuid from sysfs if the device still exists.
  [[nodiscard]] Result<BlockEvents> drain();

 private:
  UeventListener(UniqueFd socket, EventSource source)
      : socket_(std::move(socket)), source_(source) {}

  UniqueFd socket_;
  EventSource source_;
};

// Returns true while udevd has queued events. Based on libudev's udev_queue_get_queue_is_empty().
[[nodiscard]] bool udev_is_busy();

}  // namespace lvmd::devmapper
