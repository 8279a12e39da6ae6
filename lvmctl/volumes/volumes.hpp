// The commands for volumes, and what they share with those for backups.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/cli/output.hpp"
#include "lib/client/volume_service.hpp"
#include "lvmctl/volumes/features.hpp"

namespace lvmd::cli {

// Returns null unless `claim` is NAMESPACE/NAME.
[[nodiscard]] Json claim_json(const std::string& claim);

// Lists the volumes, or the removed ones. An empty `only_class` means all classes.
[[nodiscard]] Status list_volumes(const GlobalOptions& global, const std::string& only_class,
                                  bool removed);
[[nodiscard]] Status describe_volume(const GlobalOptions& global, const std::string& name);

struct CreateOptions {
  std::string name;
  std::string size;
  std::string device_class;
  VolumeAttributes attributes;
  IoLimitOptions io_limits;
};
[[nodiscard]] Status create_volume(const GlobalOptions& global, const CreateOptions& options);

struct ResizeOptions {
  std::string volume;
  std::string size;
  bool force = false;
};
[[nodiscard]] Status resize_volume(const GlobalOptions& global, const ResizeOptions& options);

// `volume` is the source, and `name` and `size` are those of the copy.
struct CopyOptions {
  std::string volume;
  std::string name;
  std::string size;
};
[[nodiscard]] Status snapshot_volume(const GlobalOptions& global, const CopyOptions& options);
[[nodiscard]] Status clone_volume(const GlobalOptions& global, const CopyOptions& options);

struct RevertOptions {
  std::string volume;
  std::string snapshot;
  bool yes = false;
  bool force = false;
};
[[nodiscard]] Status revert_volume(const GlobalOptions& global, const RevertOptions& options);

struct RemoveOptions {
  std::string volume;
  bool yes = false;
  bool force = false;
};
[[nodiscard]] Status remove_volume(const GlobalOptions& global, const RemoveOptions& options);

struct MountOptions {
  std::string volume;
  std::string target;
  std::string fs_type;
  std::string key_file;
  std::vector<std::string> mount_options;
  bool read_only = false;
  bool force = false;
};
[[nodiscard]] Status mount_volume(const GlobalOptions& global, const MountOptions& options);
[[nodiscard]] Status unmount_volume(const GlobalOptions& global, const std::string& name);

// `lvmctl backup` tags its temporary snapshot with this prefix and the id of the backup.
inline constexpr std::string_view kTemporaryTag = "lvmctl-backup=";
[[nodiscard]] bool is_temporary(const v1::VolumeStatus& volume);

// Returns FailedPrecondition for a volume that belongs to a claim or an object, or that lvmd did
// not create, unless the user has passed --force. `instead` is the verb for the advice, as in
// "delete the claim instead".
[[nodiscard]] Status check_is_ours(const Volume& volume, bool force, std::string_view instead);

// Prints the result of a change: `sentence` for people, or the volume's name, JSON or YAML.
[[nodiscard]] Status report(Daemon& daemon, const GlobalOptions& global,
                            const client::VolumeName& volume, std::string_view sentence);

// Creates a snapshot ("ro") or a clone ("rw") of a thin volume. A size of 0 is that of the source.
// The copy gets the `tag`. With the id of a `backup`, the snapshot is temporary, so lvmd removes it
// [P-SNAP-18], and the volume may be thick.
[[nodiscard]] Status copy(Daemon& daemon, const Volume& source, const std::string& name,
                          const client::AccessType& access_type, std::uint64_t size_bytes,
                          const client::LvmTag& tag = {}, const client::BackupId& backup = {});

[[nodiscard]] Status remove(Daemon& daemon, const client::VolumeName& volume);

// Returns InvalidArgument unless `name` is a UUID. lvmd's udev rule hides only volumes with such
// names, and udev must not read what a pod wrote to a raw block volume.
[[nodiscard]] Status check_name_for_raw_block(std::string_view name);

}  // namespace lvmd::cli
