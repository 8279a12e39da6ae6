// An in-memory cache of the newest state of each volume group (VG). It serves all read requests, so
// they never wait for LVM [P-RUN-2]. The states come from two processes per VG: the observer, which
// watches the VG, and the worker, which changes it.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes {

// Caches the serialized responses for one state of a VG. Thread-safe.
class ResponseCache {
 public:
  using Encode = std::function<Result<std::string>()>;

  // Returns the cached response for `key`, or calls `encode` and caches its result. Errors are not
  // cached. Other calls block while `encode` runs.
  [[nodiscard]] Result<grpc::ByteBuffer> find_or_encode(const std::string& key,
                                                        const Encode& encode);

 private:
  std::mutex mutex_;
  std::map<std::string, grpc::ByteBuffer> responses_;
};

// The names of volumes that clients must not see yet, because they are still being created.
using HiddenVolumes = std::set<std::string, std::less<>>;

// Thread-safe. find() and group() return immutable objects, so that each RPC sees a consistent
// state [P-RUN-7].
class ReadModel {
 public:
  explicit ReadModel(const std::vector<std::string>& volume_groups);

  // Sets the configured VGs. Drops the states of removed VGs. New VGs have no state yet.
  void set_volume_groups(const std::vector<std::string>& volume_groups);

  // Sets a callback that runs after a state is stored, on the same thread and with no lock held.
  // Set it before the first state arrives.
  void on_change(std::function<void()> callback) { changed_ = std::move(callback); }

  // Stores a state from the observer, unless the VG is not configured or the cached state was read
  // later. The read time decides, not the metadata seqno, because vgcfgrestore can lower the seqno.
  void apply(model::VgState state);

  // Like apply(), for a state from the worker. Ignores it while the observer reports the VG as
  // unavailable, because the worker cannot see conflicts with devices outside the VG [P-STATE-1].
  void apply_from_worker(model::VgState state);

  // Returns null until the first state of the VG arrives.
  [[nodiscard]] std::shared_ptr<const model::VgState> find(std::string_view volume_group) const;

  // Returns the VG, or Unavailable with the reason why it cannot be used [P-STATE-1].
  [[nodiscard]] Result<std::shared_ptr<const model::VolumeGroup>> group(
      std::string_view volume_group) const;

  // Returns Unavailable while the observer reports that the VG cannot be used.
  [[nodiscard]] Status check_available(std::string_view volume_group) const;

  // Returns the last known usage of a thin pool, if any. A failed pool no longer reports its usage.
  [[nodiscard]] std::optional<model::PoolUsage> last_usage(std::string_view volume_group,
                                                           std::string_view pool) const;

  // Replaces the VG's set of hidden volumes [P-INTENT-1]. Ignores a VG that is not configured.
  void hide(std::string_view volume_group, const std::vector<std::string>& volumes);

  // A consistent view of a VG and its hidden volumes.
  struct View {
    std::shared_ptr<const model::VolumeGroup> group;
    std::shared_ptr<const HiddenVolumes> hidden;
    // A cache for responses that depend only on `group`, `hidden` and the cache key.
    std::shared_ptr<ResponseCache> responses;
  };
  // Returns the same errors as group().
  [[nodiscard]] Result<View> view(std::string_view volume_group) const;

  // Returns whether every VG has a state. A state that reports a missing VG also counts.
  [[nodiscard]] bool is_complete() const;

 private:
  struct Slot {
    std::shared_ptr<const model::VgState> state;
    // True if `state` is an error that the observer reported.
    bool observed_unavailable = false;
    // The last known usage of each thin pool in `state`, by name.
    std::map<std::string, model::PoolUsage, std::less<>> last_usage;
    // Not every state includes the next two lists, so the last reported values are kept.
    std::vector<std::string> damaged_copies;
    std::vector<std::string> unmonitored_pools;
    std::shared_ptr<const HiddenVolumes> hidden = std::make_shared<const HiddenVolumes>();
    // Replaced whenever `state` or `hidden` changes.
    std::shared_ptr<ResponseCache> responses = std::make_shared<ResponseCache>();
  };

  void apply(model::VgState state, bool from_observer);
  // Saves the optional results in `group` to `slot`, and fills in from `slot` what `group` lacks.
  static void remember(Slot& slot, model::VolumeGroup& group);

  mutable std::mutex mutex_;
  std::map<std::string, Slot, std::less<>> slots_;
  std::function<void()> changed_;
};

}  // namespace lvmd::volumes
