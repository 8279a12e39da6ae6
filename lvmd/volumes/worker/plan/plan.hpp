// Pure functions that turn a request into LVM commands, given the state of the volume group (VG)
// and the device classes. They make all checks of docs/internals/protocol.md that need the VG's
// state, except those that query a device (P-REMOVE-3, P-MOUNT-7). Their errors go to the client.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_command.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/plan/intent.hpp"

namespace lvmd::volumes::worker {

struct Plan {
  // The commands in execution order. Empty if the volume already matches the request.
  std::vector<lvm::LvmCommand> commands;
  // The record for crash recovery, which the worker writes before the first command.
  Intent intent{};
  // If true, the commands run only if the volume contains no data [P-MOUNT-7].
  bool only_if_blank = false;
  // If true, the commands of a single commit run only if the volume is closed [P-MOVE-2].
  bool only_if_unused = false;
  // If true, the change is one atomic LVM commit. The worker then writes no intent and uses only
  // `intent.volume`.
  bool single_commit = false;
  // An upper bound for the number of bytes that the change adds to the VG's metadata.
  model::Bytes metadata_increase{};
  // A dry run (--test) of the same change with one extent, set if lvmd's space estimate may be
  // inexact. If LVM accepts it but refuses a dry run of the real command, the VG lacks space.
  std::optional<lvm::LvmCommand> min_size_dry_run{};
  // The error to return if the command and its dry run both fail. Set if a new volume is larger
  // than the space that is certain to be available, in which case LVM decides whether it fits.
  std::optional<Error> no_space{};
};

struct CreateRequest {
  std::string name;
  std::string device_class;
  // The name of an lvcreate option class, or empty for none.
  std::string option_class;
  std::vector<std::string> tags;
  model::Bytes size;
  // Tags that lvmd may change later, such as the owner tag. A repeated request succeeds even if the
  // existing volume lacks them [P-TAG-6].
  std::vector<std::string> mutable_tags{};
  VolumeAttributes attributes{};
};

struct SnapshotRequest {
  std::string name;
  std::string device_class;
  std::string source;
  // "ro" or "rw".
  std::string access_type;
  std::vector<std::string> tags;
  // 0 means the size of the source.
  model::Bytes size;
  std::vector<std::string> mutable_tags{};
};

struct ResizeRequest {
  std::string name;
  std::string device_class;
  model::Bytes size;
};

struct RemoveRequest {
  std::string name;
  std::string device_class;
  // If not empty, the volume must be a spare copy of the move with this id [P-MOVE-9].
  std::string spare_of{};
  // For the record of a volume that is kept [P-KEEP-1].
  std::string remover{};
  std::chrono::sys_seconds now{};
};

struct UndeleteRequest {
  // The UUID of the kept LV.
  std::string id;
  std::string name;
};

// Changes mutable tags, which have the form "lvmd.v1:KEY=VALUE".
struct TagsRequest {
  std::string name;
  std::string device_class;
  std::vector<std::string> add{};
  std::vector<std::string> remove{};
  // Tags with these keys are removed unless they are in `add`.
  std::vector<std::string> replace{};
  // If true, the request fails if the volume contains data.
  bool only_if_blank = false;
  // If not empty, the request changes only the name of the volume.
  std::string rename{};
  // The request fails unless each of these keys has this value, or none for "".
  std::map<std::string, std::string> expected{};
  // If true, a rename is only checked.
  bool validate_only = false;
  // If true, the request only deactivates an unfinished copy and its snapshots [P-MOVE-10].
  bool deactivate = false;
};

// Plans a new volume (P-CREATE). The plan is empty if an identical volume exists (P-IDEM).
[[nodiscard]] Result<Plan> plan_create(const model::VolumeGroup& group,
                                       const model::ClassCatalog& catalog,
                                       const CreateRequest& request);
// Plans a snapshot (P-SNAP). The plan is empty if an identical snapshot exists (P-IDEM).
[[nodiscard]] Result<Plan> plan_snapshot(const model::VolumeGroup& group,
                                         const model::ClassCatalog& catalog,
                                         const SnapshotRequest& request);
// Plans the expansion of a volume (P-RESIZE).
[[nodiscard]] Result<Plan> plan_resize(const model::VolumeGroup& group,
                                       const model::ClassCatalog& catalog,
                                       const ResizeRequest& request);
// Plans the next extension of a thin pool [P-GROW-1]. The plan is empty if there is none.
[[nodiscard]] Plan plan_pool_extension(const model::VolumeGroup& group,
                                       const model::ThinPoolTarget& pool);

// Plans a removal (P-REMOVE). The worker checks later that the volume is not in use [P-REMOVE-3].
[[nodiscard]] Result<Plan> plan_remove(const model::VolumeGroup& group,
                                       const model::ClassCatalog& catalog,
                                       const RemoveRequest& request);
// Like plan_remove(), but for any LV and without validation.
[[nodiscard]] Plan plan_remove_unchecked(const model::VolumeGroup& group,
                                         const model::LogicalVolume& lv, model::Erase erase);
// Plans a change of a volume's mutable tags [P-TAG-6, P-TAG-7]. The volume is read-only while it
// has the tag of a seal [P-MOVE-2].
[[nodiscard]] Result<Plan> plan_tags(const model::VolumeGroup& group,
                                     const model::ClassCatalog& catalog,
                                     const TagsRequest& request);

}  // namespace lvmd::volumes::worker
