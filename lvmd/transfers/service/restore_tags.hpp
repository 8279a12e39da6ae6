// Manages the LVM tags that show whether a restore to a volume has begun or completed [P-TAG-7].
// The VG's worker process makes each change, because no other process may modify its volumes.
#pragma once

#include <functional>
#include <mutex>
#include <set>
#include <string>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/volumes/service/backend.hpp"

namespace lvmd::transfers {

// Thread-safe. Calls each callback exactly once, on the caller's thread or on the thread that
// receives the worker's replies.
class RestoreTags {
 public:
  using BeginCallback = std::function<void(const Result<internal::RestoreState>&)>;

  // `backend` must outlive this object. Call backend.detach() before destroying this object, so
  // that no callback uses it afterwards.
  explicit RestoreTags(volumes::Backend& backend) : backend_(backend) {}

  // Adds the "begun" tag to the job's volume if the volume is blank or already has that tag. This
  // must precede any write. `done` receives the volume's restore state [P-XFER-21, P-XFER-22], or
  // an Error if another restore has begun on the volume or the worker is unavailable.
  void begin(const internal::MoverJob& job, BeginCallback done);

  // Returns true if the volume is known to lack this restore's "begun" tag or to be deleted.
  [[nodiscard]] bool is_begun_tag_gone(const v1::Transfer& restore) const;

  // Replaces the "begun" tag with the "completed" tag. Calls `done` after success or failure. Logs
  // only the first error for each restore.
  void complete(const v1::Transfer& restore, std::function<void()> done);

 private:
  volumes::Backend& backend_;
  std::mutex mutex_;
  // The ids of restores for which an error has been logged.
  std::set<std::string> logged_;
};

}  // namespace lvmd::transfers
