// Derives one condition for each disk, thin pool and volume [P-COND-1]. Health, capacity, errors,
// CSI, metrics and lvmctl all report this one. All functions are pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "lib/base/fault_record.hpp"
#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

struct Condition {
  enum class State : std::uint8_t { kHealthy, kDegraded, kUnusable };

  State state = State::kHealthy;
  // A fixed name in CamelCase. Both texts are empty while the state is healthy.
  std::string_view reason{};
  // The cause and the remedy. Volumes that have the same cause and remedy have the same message.
  std::string message{};

  [[nodiscard]] bool is_healthy() const { return state == State::kHealthy; }
  [[nodiscard]] bool is_unusable() const { return state == State::kUnusable; }
};

// The reasons that callers distinguish.
inline constexpr std::string_view kCopiesDiffer = "CopiesDiffer";
inline constexpr std::string_view kThinPoolDamaged = "ThinPoolDamaged";
inline constexpr std::string_view kThinPoolDegraded = "ThinPoolDegraded";
inline constexpr std::string_view kDiskReconnected = "DiskReconnected";
inline constexpr std::string_view kVolumeInactive = "VolumeInactive";

// "healthy", "degraded" or "unusable".
[[nodiscard]] std::string_view to_string(Condition::State state);

[[nodiscard]] Condition condition_of(const VolumeGroup& group, const PhysicalVolume& pv);

// Returns only whether the volume has lost data that nobody has accepted [P-DISK-11].
[[nodiscard]] Condition condition_of_damage(const VolumeGroup& group, const LogicalVolume& lv);

// Returns the worst problem of a thin pool or a volume, and of several the one that is nearest to
// the disks. Without `faults`, the result describes only the block device.
[[nodiscard]] Condition condition_of(const VolumeGroup& group, const LogicalVolume& lv,
                                     const std::set<Fault>& faults = {});

// Returns an error with the condition's message if the block device is unusable. It is
// FailedPrecondition if the volume is merely inactive, and otherwise Unavailable.
[[nodiscard]] Status check_accessible(const VolumeGroup& group, const LogicalVolume& lv);

// Returns Unavailable if an array below the group runs on a stale member [P-COND-8].
[[nodiscard]] Status check_current(const VolumeGroup& group);

// Returns Unavailable while a leg of this RAID volume or pool has failed. The kernel can forget the
// writes to space that is added then, and would not copy them to the leg when it returns (ADR 56).
[[nodiscard]] Status check_legs_can_grow(const VolumeGroup& group, const LogicalVolume& lv);

}  // namespace lvmd::model
