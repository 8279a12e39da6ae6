// The LVM commands that create, change and remove a volume. Pure.
//
// `udev_sync`: LVM itself waits for udev (needs_udev_sync()). An argument that cannot be part of a
// command makes LvmCommand::line() fail.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "lvmd/lvm/lvm_command.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/identity.hpp"

namespace lvmd::volumes::worker {

struct NewVolume {
  std::string name;
  // The same size in bytes and in extents. Thin volumes are created with bytes, others with
  // extents.
  model::Bytes size;
  model::Extents extents;
  // The configured lvcreate arguments of the class and the option class.
  std::span<const std::string> arguments;
  bool udev_sync;
};

[[nodiscard]] lvm::LvmCommand create_command(const VolumeSpec& spec, const NewVolume& volume);
// create_command() with one extent and --test.
[[nodiscard]] lvm::LvmCommand smallest_create_command(const VolumeSpec& spec, NewVolume volume,
                                                      model::Bytes extent_size);

// Creates a thin snapshot of the source of `spec`: active, of the source's size, and, for access
// type "ro", read-only from its creation on.
[[nodiscard]] lvm::LvmCommand snapshot_command(const VolumeSpec& spec, const std::string& name,
                                               bool udev_sync);

[[nodiscard]] lvm::LvmCommand resize_command(const std::string& group, const std::string& name,
                                             model::Extents extents, bool udev_sync);
// Grows the volume by one extent, with --test.
[[nodiscard]] lvm::LvmCommand smallest_resize_command(const std::string& group,
                                                      const std::string& name);

// Removes the volume, and no other: if others depend on it, LVM succeeds and removes nothing.
[[nodiscard]] lvm::LvmCommand remove_command(const std::string& group, const std::string& name,
                                             bool udev_sync);

// Changes the tags in one commit. Does not change devices.
[[nodiscard]] lvm::LvmCommand tags_command(const std::string& group, const std::string& name,
                                           std::span<const std::string> add,
                                           std::span<const std::string> remove);

// Activate or deactivate the volume. `path`: "<vg>/<volume>".
[[nodiscard]] lvm::LvmCommand activate_command(const std::string& path);
[[nodiscard]] lvm::LvmCommand deactivate_command(const std::string& path);

// Loads the table from the metadata into the kernel and resumes I/O. `path`: "<vg>/<volume>".
[[nodiscard]] lvm::LvmCommand refresh_command(const std::string& path);

// Deactivate the volume and rename it. The deactivation fails if the volume is open, and it drops
// the device together with a read-only flag that the kernel may have on it.
[[nodiscard]] std::vector<lvm::LvmCommand> retire_commands(const std::string& group,
                                                           const std::string& name,
                                                           const std::string& new_name,
                                                           bool udev_sync);

// Creates an inactive linear LV in one commit. `places` ("/dev/sdb:0-9") have exactly `extents`.
[[nodiscard]] lvm::LvmCommand reserve_command(const std::string& group, const std::string& name,
                                              model::Extents extents,
                                              std::span<const std::string> places);

// Make `lv` active and writable, also after one of them was interrupted. Empty if it is both.
[[nodiscard]] std::vector<lvm::LvmCommand> make_writable_commands(const std::string& group,
                                                                  const model::LogicalVolume& lv,
                                                                  bool udev_sync);

}  // namespace lvmd::volumes::worker
