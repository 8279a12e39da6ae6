// Works around a race in dm-thin that keeps a full pool from growing [P-GROW-6, ADR 62].
//
// A write that arrives just as the kernel begins to suspend a volume of a full pool can be left in
// the queue of writes that wait for space. The suspension waits for that write, and the extension
// waits for the suspension, until no_space_timeout fails all queued writes. Only a free chunk makes
// the kernel process the queue again. So each pool that can grow has a few inactive thin devices of
// one chunk each, and the observer, which is not blocked then, deletes one of them.
#pragma once

#include <chrono>
#include <future>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/vg_devices.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::observer {

// The reserved chunks of the pools of one volume group. Logs its failures. Not thread-safe.
class ReservedChunks {
 public:
  using Clock = std::chrono::steady_clock;

  // Call it every few seconds for the pool of each class. `state` is the kernel's present state
  // of the pool, or nullopt if it is inactive. Waits for the pool's disks only to free a chunk.
  void check(const model::VolumeGroup& group, const model::ThinPoolTarget& target,
             const std::optional<model::ThinPoolState>& state, Clock::time_point now);

 private:
  struct Pool {
    // The LV's id, and the size for which it has its reserve or will have it after `adjusting`.
    std::optional<std::pair<std::string, model::Bytes>> adjusted;
    // This runs in a thread, because its writes wait if the pool fills meanwhile.
    std::future<Status> adjusting;
    // The number of consecutive failures of `adjusting`.
    unsigned failures = 0;
    // Since when the pool has been full at `size` without a freed chunk.
    std::optional<Clock::time_point> full_since;
    model::Bytes size;
  };

  // By name.
  std::map<std::string, Pool> pools_;
};

}  // namespace lvmd::volumes::observer
