// Pure functions that build the LVM commands to create, change and remove a volume.
//
// `udev_sync` makes LVM wait for udev. `path` is "<vg>/<volume>". These functions do not validate
// their arguments; LvmCommand::line() fails later if one is invalid.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/command/lvm_command.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::worker {

// The volume that a create or snapshot request asks for.
struct VolumeSpec {
  const model::DeviceClass& device_class;
  // The requested properties that lvmd stores in the volume's tags. A size of 0 matches an existing
  // volume of any size (P-IDEM-5).
  model::CreationRecord creation;
  std::vector<std::string> caller_tags;
  // Tags from the lvcreate options of the device class. An existing volume need not have them,
  // because the configuration may have changed since its creation (P-IDEM-3).
  std::vector<std::string> configured_tags{};
  // Tags that lvmd may change later, which check_identical() does not compare [P-TAG-6].
  std::vector<std::string> mutable_tags{};
  VolumeAttributes attributes{};
  // Only for snapshots: no boot activates the volume.
  bool skips_activation = false;
};

// Returns AlreadyExists, with the first field that differs, unless `existing` matches `spec`. This
// check makes repeated requests idempotent (P-IDEM).
[[nodiscard]] Status check_identical(const model::LogicalVolume& existing, const VolumeSpec& spec);

// Returns true if LVM must wait for udev because it opens sub-LVs through udev's symlinks. LVM does
// so when it activates a thin pool, and may do so for configured lvcreate options. Otherwise lvmd
// wipes the new volume and creates its symlinks itself
// (docs/internals/adr/0008-udev-and-new-volumes.md).
[[nodiscard]] bool needs_udev_sync(const model::VolumeGroup& group,
                                   const model::DeviceClass& device_class,
                                   const model::OptionClass* option_class);
[[nodiscard]] bool needs_udev_sync(const model::VolumeGroup& group, const model::LogicalVolume& lv);

struct NewVolume {
  std::string name;
  // Both fields hold the same size. Thin volumes are created with `size`, others with `extents`.
  model::Bytes size;
  model::Extents extents;
  // The lvcreate options of the device class and of the lvcreate option class.
  std::span<const std::string> arguments;
  bool udev_sync;
};

[[nodiscard]] lvm::LvmCommand create_command(const VolumeSpec& spec, const NewVolume& volume);
// Like create_command(), but a dry run (--test) with a size of one extent.
[[nodiscard]] lvm::LvmCommand min_size_create_dry_run(const VolumeSpec& spec, NewVolume volume,
                                                      model::Bytes extent_size);

// Creates an active thin snapshot of the source in `spec`, read-only if the access type is "ro".
[[nodiscard]] lvm::LvmCommand snapshot_command(const VolumeSpec& spec, const std::string& name,
                                               bool udev_sync);

// Smaller chunks slow down sequential IO. With larger ones, a database fills the reserve sooner.
inline constexpr std::uint64_t kThickChunkBytes = 32U << 10U;
// Creates a read-only thick snapshot that can hold `reserve` of overwritten data.
[[nodiscard]] lvm::LvmCommand thick_snapshot_command(const VolumeSpec& spec,
                                                     const std::string& name,
                                                     model::Extents reserve);

[[nodiscard]] lvm::LvmCommand resize_command(const std::string& group, const std::string& name,
                                             model::Extents extents, bool udev_sync);
// A dry run (--test) of an expansion by one extent.
[[nodiscard]] lvm::LvmCommand min_size_resize_dry_run(const std::string& group,
                                                      const std::string& name);

// Removes only this volume. If other volumes depend on it, LVM succeeds and removes nothing.
[[nodiscard]] lvm::LvmCommand remove_command(const std::string& group, const std::string& name,
                                             bool udev_sync);

// Changes the tags in one metadata commit.
[[nodiscard]] lvm::LvmCommand tags_command(const std::string& group, const std::string& name,
                                           std::span<const std::string> add,
                                           std::span<const std::string> remove);

// True for an unfinished copy, or a snapshot of one, that has the activation skip flag [P-MOVE-10].
[[nodiscard]] bool is_hidden_copy(const model::LogicalVolume& lv);
// LVM silently does nothing for a volume with that flag, unless it is such a copy or
// `ignores_skip`.
[[nodiscard]] lvm::LvmCommand activate_command(const std::string& path,
                                               const model::LogicalVolume& lv,
                                               bool ignores_skip = false);
[[nodiscard]] lvm::LvmCommand deactivate_command(const std::string& path);

// Reloads the volume's device-mapper table from the metadata and resumes I/O.
[[nodiscard]] lvm::LvmCommand refresh_command(const std::string& path,
                                              const model::LogicalVolume& lv);

// Deactivates the volume and renames it, so that it can be erased in the background. The
// deactivation fails if the volume is open. It also clears any read-only flag that the kernel has
// on the device.
[[nodiscard]] std::vector<lvm::LvmCommand> rename_for_erasure_commands(const std::string& group,
                                                                       const std::string& name,
                                                                       const std::string& new_name,
                                                                       bool udev_sync);

// Creates an inactive linear LV on specific extents, to reserve them for erasure. The PV ranges
// ("/dev/sdb:0-9") add up to `extents`.
[[nodiscard]] lvm::LvmCommand reserve_command(const std::string& group, const std::string& name,
                                              model::Extents extents,
                                              std::span<const std::string> pv_ranges);

// Frees the end of an inactive LV under erasure, which keeps `extents`. LVM 2.03.17 and later
// refuse that without `ignore_file_system`, and earlier versions lack the option.
[[nodiscard]] lvm::LvmCommand reduce_command(const std::string& path, model::Extents extents,
                                             bool ignore_file_system);

// Returns the commands that are still needed to make `lv` active and writable, if any.
[[nodiscard]] std::vector<lvm::LvmCommand> make_writable_commands(const std::string& group,
                                                                  const model::LogicalVolume& lv,
                                                                  bool udev_sync);

}  // namespace lvmd::volumes::worker
