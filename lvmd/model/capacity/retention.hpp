// Decides which removed volumes lvmd keeps, and which one it releases next [P-KEEP-1 to P-KEEP-4].
// To release a kept volume means to remove it as any other. Nothing here does IO or reads a clock.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

inline constexpr std::string_view kRemovedKey = "removed";
// The tag with which a confirmed plan of `lvmctl disk` asks lvmd to release a kept LV.
inline constexpr std::string_view kReleaseKey = "release";
// Each kept volume makes every LVM command of its group a little slower.
inline constexpr std::ptrdiff_t kMaxKeptVolumes = 200;

// The value of the tag removed=, which is "AT/UNTIL/REMOVER/NAME".
struct RemovalRecord {
  std::chrono::sys_seconds at{};
  std::chrono::sys_seconds until = at + std::chrono::days{1};
  // "UID:PROGRAM" of the caller.
  std::string remover{};
  std::string name{};
};

[[nodiscard]] std::string removal_tag(const RemovalRecord& record);
// Without a valid tag, the result has the LV's present name and times in the past.
[[nodiscard]] RemovalRecord removal_of(const LogicalVolume& lv);

// False for snapshots, unfinished copies, cached volumes, and volumes that LVM cannot rename.
[[nodiscard]] bool is_worth_keeping(const VolumeGroup& group, const LogicalVolume& lv);

// True for a kept LV, and for one that is being erased after its release.
[[nodiscard]] bool is_kept_or_released(const LogicalVolume& lv);

[[nodiscard]] bool is_marked_for_release(const LogicalVolume& lv);

// Returns the class that uses the pool of `lv`, or the group's thick class, or null.
[[nodiscard]] const DeviceClass* class_at(const ClassCatalog& catalog, const VolumeGroup& group,
                                          const LogicalVolume& lv);

// Return the group as it will be when its erasures have ended, and when its kept volumes are gone
// too. The results only tell whether something fits: the positions of their free extents are wrong,
// and their pools have the present usage, because the space of a thin volume may be shared.
[[nodiscard]] VolumeGroup after_erasures(VolumeGroup group);
[[nodiscard]] VolumeGroup after_releases(VolumeGroup group);

// True if there are removed volumes whose space the class offers to new ones [P-KEEP-3].
[[nodiscard]] bool offers_removed_space(const VolumeGroup& group, const DeviceClass& device_class);
// The capacity that clients are told: available(), with that space.
[[nodiscard]] Result<Bytes> offered(const VolumeGroup& group, const DeviceClass& device_class);

// What next_release() cannot read from the group. The sets have the UUIDs of LVs.
struct Circumstances {
  std::set<std::string> expired{};
  // The release of these has failed a short time ago.
  std::set<std::string> blocked{};
  // The pool in which a request needs space, or "" for a thick volume.
  std::optional<std::string> requested{};
};

struct Release {
  // Points into the group.
  const LogicalVolume* lv = nullptr;
  // Completes "because ...".
  std::string_view cause;
};

// Returns the oldest kept volume whose release helps against the most urgent cause [P-KEEP-4].
[[nodiscard]] std::optional<Release> next_release(const VolumeGroup& group,
                                                  const ClassCatalog& catalog,
                                                  const Circumstances& circumstances);

// Decides which kept volumes have expired. It also uses the steady clock, because the wall clock
// can jump [P-KEEP-5].
class Expiry {
 public:
  struct Now {
    std::chrono::sys_seconds wall;
    std::chrono::steady_clock::time_point steady;
  };

  // Takes note of new kept volumes, and forgets those that are gone.
  void observe(const VolumeGroup& group, Now now);
  // Returns the UUIDs of LVs.
  [[nodiscard]] std::set<std::string> expired(Now now) const;

 private:
  struct Deadline {
    std::chrono::sys_seconds until;
    // Between these two times, the wall clock decides.
    std::chrono::steady_clock::time_point earliest;
    std::chrono::steady_clock::time_point latest;
  };
  std::map<std::string, Deadline> deadlines_;
};

}  // namespace lvmd::model
