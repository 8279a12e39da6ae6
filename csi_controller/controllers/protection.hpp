// Copies what PersistentVolumes and VolumeSnapshotContents say to their LogicalVolume objects, so
// that the data outlives the cluster. See the C-KEEP rules in docs/internals/csi.md. Each write has
// a precondition, so every replica of csi-controller does this.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>

#include "csi_controller/service/object_store.hpp"
#include "csi_controller/service/persistent_volumes.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// Protects objects, records their claims, and adds a volume ID that a backup has lost [C-KEEP-1,
// C-KEEP-2]. One thread may call observe() and forget() while another calls run_once().
class Protector final : public PersistentVolumeController {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // `store` must outlive the protector.
  explicit Protector(ObjectStore& store) : store_(store) {}

  // Records a new or changed PersistentVolume in its object. Sends no request if the cache shows
  // that this is done. If it fails, or there is no object yet, run_once() does it later.
  void observe(const PersistentVolumeSpec& volume) override;
  // Call it for a deleted PersistentVolume. Another one with its handle is then recorded.
  void forget(const PersistentVolumeSpec& volume) override;

  // Calls run_once() periodically until a stop is requested.
  void run(const std::stop_token& stop) override;
  // Does what is due at `now`. Logs errors; a later call retries.
  void run_once(Time now);

 private:
  struct Attempts {
    unsigned count = 0;
    Time next{};

    void back_off(Time now);
  };
  struct PendingVolume {
    std::string handle;
    Attempts attempts{};
  };

  void retry_volumes(Time now);
  [[nodiscard]] Status retry_volume(const std::string& name);
  [[nodiscard]] Status protect(const std::string& name);

  ObjectStore& store_;
  // By UID, for the objects that are still unprotected.
  std::map<std::string, Attempts> attempts_;
  std::mutex pending_mutex_;
  // The PersistentVolumes that are not recorded yet, by name.
  std::map<std::string, PendingVolume> pending_;
};

}  // namespace lvmd::controller
