// Periodically compares lvmd's volumes with the LogicalVolume objects. Finds orphans (volumes that
// have a UUID as their name and no object) and objects whose volume is missing. Rules: R-LEDG-*.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "lib/api/inventory.hpp"
#include "lib/client/volume_service.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler {

class OrphanTracker {
 public:
  using Time = std::chrono::steady_clock::time_point;

  struct Orphan {
    ListedVolume volume;
    // The time since which the volume has continuously been an orphan.
    Time since;
  };

  // `references` must list the volume of every object, and must be read after `inventory`. A volume
  // that is created in between is then never an orphan, and one that is removed in between is an
  // orphan only until the next update.
  void update(const Inventory& inventory, const std::vector<VolumeReference>& references, Time now);

  // The key is the volume's device path.
  [[nodiscard]] const std::map<std::string, Orphan>& orphans() const { return orphans_; }

  // The objects whose volume was created but is no longer listed in its device class [R-LEDG-2].
  [[nodiscard]] const std::vector<VolumeReference>& missing() const { return missing_; }

  // The volume groups of the last inventory.
  [[nodiscard]] const std::map<std::string, GroupCondition>& groups() const { return groups_; }

  // Returns the volumes whose owner tag (the LVM tag that identifies their reconciler) is `owner`
  // and that have been orphans for at least `grace`. Returns none if `owner` is empty, or if there
  // are no objects at all, which suggests that they were lost [R-LEDG-5].
  [[nodiscard]] std::vector<ListedVolume> removable(Time now, std::chrono::milliseconds grace,
                                                    const std::string& owner) const;

 private:
  std::map<std::string, Orphan> orphans_;
  std::vector<VolumeReference> missing_;
  std::map<std::string, GroupCondition> groups_;
  bool has_objects_ = false;
};

struct OrphanOptions {
  // How long a volume must be an orphan before it is removed. If empty, no orphan is removed.
  std::optional<std::chrono::milliseconds> remove_after{};
  // The interval between comparisons. A short `remove_after` reduces it.
  std::chrono::milliseconds interval{30'000};
};

class OrphanDetector {
 public:
  // Starts a thread that runs until stop(). `store` and `service` must outlive the detector. A dry
  // run removes nothing.
  OrphanDetector(VolumeStore& store, client::VolumeService& service, Mode mode,
                 OrphanOptions options);
  OrphanDetector(const OrphanDetector&) = delete;
  OrphanDetector& operator=(const OrphanDetector&) = delete;
  ~OrphanDetector() { stop(); }

  // The result of the last comparison. counts() returns nullopt if there was none or it failed.
  struct Counts {
    std::size_t orphans = 0;
    std::size_t missing = 0;
    std::map<std::string, GroupCondition> groups{};
  };
  [[nodiscard]] std::optional<Counts> counts() const;

  // Returns one line of text for each orphan and each missing volume [R-LEDG-4].
  [[nodiscard]] std::string report() const;

  // Requests a comparison within a second, because the tags of a volume may be outdated.
  void wake();

  // Idempotent. Stop `service` first, or a pending RPC blocks this call.
  void stop();

 private:
  void work(const std::stop_token& stop);
  // Returns nullopt if the objects or the volumes cannot be read.
  [[nodiscard]] std::optional<OrphanTracker> compare(const std::stop_token& stop);
  void remove_orphans(OrphanTracker& orphans, const std::stop_token& stop);

  VolumeStore& store_;
  client::VolumeService& service_;
  const Mode mode_;
  const OrphanOptions options_;
  mutable std::mutex mutex_;
  std::optional<OrphanTracker> orphans_;
  std::condition_variable_any woken_;
  bool is_woken_ = false;
  std::jthread worker_;
};

}  // namespace lvmd::reconciler
