// The steps that reconcile the volume of a LogicalVolume object. A step calls lvmd or the store,
// which holds the objects (the API server or a directory of manifests).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "lib/api/logical_volume.hpp"
#include "lib/api/quantity.hpp"
#include "lib/base/error.hpp"

namespace lvmd::reconciler {

// Determines where the reconciler reports the failure of a step.
enum class FailureDomain : std::uint8_t {
  kStore,     // only in the log
  kVolume,    // in status.code and the conditions Ready and Resized
  kTransfer,  // in the condition of the backup or the restore
};

struct StepTraits {
  // The name in the log, such as "create" or "write status".
  std::string_view name;
  FailureDomain failure = FailureDomain::kStore;
  // The step changes nothing, so a dry run executes it too.
  bool is_read_only = false;
  // The step repeats every few seconds, so its success is logged at debug level.
  bool is_periodic = false;

  [[nodiscard]] constexpr StepTraits read_only() const {
    return {name, failure, true, is_periodic};
  }
  [[nodiscard]] constexpr StepTraits periodic() const {
    return {name, failure, is_read_only, true};
  }
};

constexpr StepTraits store_step(std::string_view name) {
  return {.name = name, .failure = FailureDomain::kStore};
}
constexpr StepTraits volume_step(std::string_view name) {
  return {.name = name, .failure = FailureDomain::kVolume};
}
constexpr StepTraits transfer_step(std::string_view name) {
  return {.name = name, .failure = FailureDomain::kTransfer};
}

struct NoArguments {
  friend bool operator==(const NoArguments&, const NoArguments&) = default;
};

// The object needs nothing until it changes.
struct Nothing : NoArguments {
  static constexpr StepTraits kTraits = store_step("nothing").read_only();
};

// The volume needs nothing now. The snapshot controller plans the next step.
struct Yield : NoArguments {
  static constexpr StepTraits kTraits = store_step("nothing").read_only();
};

// Adds the finalizer, label and annotations. The directory store writes a state file instead.
struct AddFinalizer {
  static constexpr StepTraits kTraits = store_step("add finalizer");
  // The id of the backup that the volume is restored from, or empty [R-ONLINE-2].
  std::string restore_from{};
  friend bool operator==(const AddFinalizer&, const AddFinalizer&) = default;
};

// Calls GetLVList to check whether the object's volume exists.
struct LookUp : NoArguments {
  static constexpr StepTraits kTraits = volume_step("look up").read_only();
};

// Looks for the volume of an imported object in all classes, and checks it [R-IMPORT-2].
struct FindImport : NoArguments {
  static constexpr StepTraits kTraits = volume_step("find imported volume").read_only().periodic();
};

// Fails unless an LV has the object's UID as its name. A failure writes no status, because only its
// absence shows that the object was restored [R-IMPORT-4].
struct RequireOwnVolume : NoArguments {
  static constexpr StepTraits kTraits = store_step("look for the volume ID");
};

// Reads the device classes of spec.vgName, or the default class, from lvmd.
struct FindClasses : NoArguments {
  static constexpr StepTraits kTraits = volume_step("find classes").read_only();
};

// Reads the object that spec.source names.
struct FindSource : NoArguments {
  static constexpr StepTraits kTraits = store_step("find source").read_only();
};

// Reports an unmet precondition. The reconciler retries as it does after a failed call to lvmd.
struct UnmetPrecondition {
  static constexpr StepTraits kTraits = volume_step("check").read_only();
  Error error;
  friend bool operator==(const UnmetPrecondition&, const UnmetPrecondition&) = default;
};

struct Create {
  static constexpr StepTraits kTraits = volume_step("create");
  Quantity size;
  // The id of the restore that will fill the volume, or empty [R-ONLINE-3].
  std::string restore{};
  friend bool operator==(const Create&, const Create&) = default;
};

struct CreateSnapshot {
  static constexpr StepTraits kTraits = volume_step("create snapshot");
  // The name of the source LV.
  std::string source;
  // 0 for the size that the source has when lvmd takes the snapshot [P-SIZE-2].
  Quantity size;
  // The id of the backup for which the snapshot is made, or empty [R-ONLINE-17].
  std::string backup{};
  friend bool operator==(const CreateSnapshot&, const CreateSnapshot&) = default;
};

struct Resize {
  static constexpr StepTraits kTraits = volume_step("resize");
  Quantity size;
  friend bool operator==(const Resize&, const Resize&) = default;
};

struct SetIoLimits : NoArguments {
  static constexpr StepTraits kTraits = volume_step("set IO limits").periodic();
};

// Asks lvmd for the revert that the annotations request. A refusal is a result, and no failure.
struct Revert : NoArguments {
  static constexpr StepTraits kTraits = store_step("revert");
};

// Persists the decision to remove the volume. From then on, the removal cannot be cancelled.
struct BeginRemoval : NoArguments {
  static constexpr StepTraits kTraits = store_step("begin removal");
};

struct Remove : NoArguments {
  static constexpr StepTraits kTraits = volume_step("remove");
};

// Reverts AddFinalizer after the volume was removed.
struct RemoveFinalizer : NoArguments {
  static constexpr StepTraits kTraits = store_step("remove finalizer");
};

// Removes the LVM tag that names this reconciler as the owner, so that the reconciler never removes
// the volume for lack of an object [R-DELETE-5].
struct ClearOwner : NoArguments {
  static constexpr StepTraits kTraits = volume_step("clear owner");
};

// Removes the finalizer and keeps the volume.
struct Abandon : NoArguments {
  static constexpr StepTraits kTraits = store_step("abandon");
};

// Writes the status fields that describe the volume, but not status.snapshot.
struct WriteStatus {
  static constexpr StepTraits kTraits = store_step("write status");
  VolumeStatus status;
  friend bool operator==(const WriteStatus&, const WriteStatus&) = default;
};

using VolumeStep =
    std::variant<Nothing, Yield, AddFinalizer, LookUp, FindImport, RequireOwnVolume, FindClasses,
                 FindSource, UnmetPrecondition, Create, CreateSnapshot, Resize, SetIoLimits, Revert,
                 BeginRemoval, Remove, RemoveFinalizer, ClearOwner, Abandon, WriteStatus>;

template <typename... Kinds>
[[nodiscard]] const StepTraits& traits_of(const std::variant<Kinds...>& step) {
  return std::visit([]<typename Kind>(const Kind&) -> const StepTraits& { return Kind::kTraits; },
                    step);
}

}  // namespace lvmd::reconciler
