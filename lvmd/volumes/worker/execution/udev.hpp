// Triggers udev scans of new volumes, and tracks the uevents that udev has not handled yet.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "lvmd/lvm/devmapper/uevent_listener.hpp"
#include "lvmd/model/logical_volume.hpp"

namespace lvmd::volumes::worker {

// Triggers a udev scan of each new volume after it is wiped [P-CREATE-9]. A scan slows down the
// next change (docs/internals/adr/0008), so it waits until the worker has been idle for kIdleDelay,
// but at most for kMaxDelay. Not thread-safe.
class UdevScans {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds kIdleDelay{1};
  static constexpr std::chrono::seconds kMaxDelay{10};

  // Tests can replace the clock, the sysfs directory of the block devices, and udev's database.
  explicit UdevScans(std::function<Clock::time_point()> now = &Clock::now,
                     std::filesystem::path devices = "/sys/dev/block",
                     std::filesystem::path database = "/run/udev/data")
      : now_(std::move(now)), devices_(std::move(devices)), database_(std::move(database)) {}

  // Queues a wiped volume for a scan. `link` is its symlink, "/dev/<vg>/<lv>".
  void add(const model::DeviceState& device, std::string link);
  // Restarts the idle timer. Call it when a change begins or ends.
  void postpone();

  // Returns the time until the next scan is due, or nullopt if the queue is empty.
  [[nodiscard]] std::optional<std::chrono::milliseconds> due() const;
  // Triggers the scan of one volume, unless udev has already scanned it. Errors are only logged,
  // because udev also scans a volume after a process has written to it.
  void work();
  // Triggers all remaining scans. Call it before the worker exits.
  void finish();

 private:
  struct Volume {
    model::DeviceState device;
    std::string link;
    // The latest time for the scan.
    Clock::time_point limit;
  };

  std::function<Clock::time_point()> now_;
  std::filesystem::path devices_;
  std::filesystem::path database_;
  std::deque<Volume> volumes_;
  Clock::time_point idle_at_;
};

// Tracks the device-mapper uevents that udev has not handled yet (docs/internals/adr/0034). After
// construction or a loss of events, it assumes that any device may have a pending remove event,
// until udev is idle or kUncertainPeriod has passed. Not thread-safe.
class UdevBacklog {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::seconds kUncertainPeriod{10};
  // A larger backlog counts as a loss of events. This bounds memory use on a host without udevd.
  static constexpr std::size_t kMaxEvents = 10'000;
  // For this long after a loss, udevd may appear idle because it has not received the events yet.
  static constexpr std::chrono::milliseconds kDeliveryDelay{50};
  // This allows a short burst of changes, which udev handles within seconds.
  static constexpr std::size_t kBurstEvents = 16;
  static constexpr std::chrono::seconds kBurstTime{10};
  // The events of other devices can keep udev busy for ever, so a change waits only this long for
  // it to become idle.
  static constexpr std::chrono::seconds kIdleTimeout{3};

  // `receive` returns the events that the kernel and udev have sent since its last call.
  explicit UdevBacklog(std::function<devmapper::BlockEvents()> receive,
                       std::function<bool()> is_busy = &devmapper::udev_is_busy,
                       std::function<Clock::time_point()> now = &Clock::now);

  // Receives new events. Also call it between changes, because the socket buffer is small.
  void update();

  // Returns the number of known events, of all volume groups, that udev has not handled.
  [[nodiscard]] std::size_t size();
  // Returns the size() at which a change may begin: kBurstEvents, or 0 for kBurstTime after udev
  // has worked for kBurstTime without a pause. systemd starts units only when it has no event to
  // handle, so it needs such pauses (docs/internals/adr/0036). For a change that has `waited` for
  // kIdleTimeout, it is always kBurstEvents.
  [[nodiscard]] std::size_t limit(Clock::duration waited = {}) const;
  // Resets size() to 0, for example because udevd is stopped.
  void forget_events();

  // Records that LVM has removed the device of a volume.
  void add_removed(const std::string& volume, const model::DeviceState& device);

  // Returns true if udev may still have to handle the removal of an earlier device that had the
  // device number or the name of `lv`. `lv` must be active.
  [[nodiscard]] bool has_pending_removal(const model::LogicalVolume& lv);

 private:
  // A major and a minor device number.
  using Number = std::pair<std::uint32_t, std::uint32_t>;

  void set_unknown();
  [[nodiscard]] bool is_unknown();

  std::function<devmapper::BlockEvents()> receive_;
  std::function<bool()> is_busy_;
  std::function<Clock::time_point()> now_;
  Clock::time_point unknown_since_;
  Clock::time_point unknown_until_;
  // Since this time, events_ has not been empty.
  Clock::time_point working_since_;
  Clock::time_point no_burst_until_;
  std::set<std::pair<Number, std::uint64_t>> events_;
  // The sequence number of each device's last remove event, if udev has not handled it.
  std::map<Number, std::uint64_t> removals_;
  // The volumes whose devices are in removals_.
  std::map<std::string, Number, std::less<>> removed_;
};

}  // namespace lvmd::volumes::worker
