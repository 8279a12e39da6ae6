// Tracks which volumes are staged or published, and which CSI calls have failed. Sends each change
// to the streams of MountService.Watch [P-MOUNT-20 to P-MOUNT-22].
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/filesystem/paths/kubelet_target.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/mounts/service/call_failures.hpp"
#include "lvmd/server/broadcast.hpp"
#include "lvmd/v1/mount.pb.h"

namespace lvmd::mounts {

// Returns the volume of a mount, or nullopt if it is not a volume of a configured volume group.
using VolumeOf = std::function<std::optional<model::VolumeName>(const filesystem::MountPoint&)>;

// Builds the message of MountService.Watch. Several mounts at one target, or in one pod, count
// once. Calls `volume_of` only for mounts at kubelet's target paths, and is otherwise pure.
[[nodiscard]] v1::VolumesInUse volumes_in_use(const filesystem::KubeletRoot& kubelet,
                                              const std::vector<filesystem::MountPoint>& table,
                                              const VolumeOf& volume_of,
                                              const std::vector<CallFailures::Failure>& failures);

// Tests override these paths.
struct KernelTables {
  std::string mountinfo = "/proc/self/mountinfo";
  std::filesystem::path sysfs = "/sys";
};

// Runs one thread that sleeps until the mount table changes. The table includes the host's mounts,
// because the server's mount namespace is a slave of the host's. Thread-safe.
class UseWatch {
 public:
  // Returns whether lvmd.yaml lists the volume group. May be called from any thread.
  using IsConfiguredGroup = std::function<bool(std::string_view volume_group)>;

  // Changes within this interval are combined into one message [P-MOUNT-23].
  static constexpr std::chrono::milliseconds kDebounceInterval{100};

  // `kubelet` is nullopt if the CSI driver is disabled; the watch then sends only one empty
  // message. `failures` must outlive the watch.
  UseWatch(std::optional<filesystem::KubeletRoot> kubelet, CallFailures& failures,
           IsConfiguredGroup is_configured_group, KernelTables tables = {});
  UseWatch(const UseWatch&) = delete;
  UseWatch& operator=(const UseWatch&) = delete;
  ~UseWatch() { stop(); }

  // Publishes the first message and starts the thread. Call it once. If the mount table cannot be
  // read, the watch logs that and retries every second, which delays the first message.
  [[nodiscard]] Status start();

  // Every message contains the complete current state.
  [[nodiscard]] server::Broadcast<v1::VolumesInUse>& feed() { return feed_; }

  // Schedules a new message after a change of something other than the mount table.
  void refresh() const;

  // Stops the thread. Idempotent.
  void stop();

 private:
  // The thread's loop. `published` is the result of the last publish().
  void watch(bool published);
  // Returns false if the mount table cannot be read.
  [[nodiscard]] bool publish();
  // Returns the timeout for poll(2), or -1 for none.
  [[nodiscard]] int timeout_milliseconds(bool published) const;

  const std::optional<filesystem::KubeletRoot> kubelet_;
  CallFailures& failures_;
  const IsConfiguredGroup is_configured_group_;
  const KernelTables tables_;
  server::Broadcast<v1::VolumesInUse> feed_;
  UniqueFd mounts_;
  UniqueFd changed_;
  UniqueFd stop_;
  std::thread thread_;
};

}  // namespace lvmd::mounts
