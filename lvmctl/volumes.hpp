// What the commands for volumes share with those for backups.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/client/volume_service.hpp"
#include "lvmctl/commands.hpp"

namespace lvmd::ctl {

// `lvmctl backup` tags its temporary snapshot with this prefix and the id of the backup.
inline constexpr std::string_view kTemporaryTag = "lvmctl-backup=";
[[nodiscard]] bool is_temporary(const v1::VolumeStatus& volume);

// Refuses to change a volume behind the back of Kubernetes or of the host's administrator.
// `instead` is what to do with its claim.
[[nodiscard]] Status check_is_ours(const Options& options, const Volume& volume,
                                   std::string_view instead);

// Prints the result of a change: `sentence` for people, or the volume's name, JSON or YAML.
[[nodiscard]] Status report(Daemon& daemon, const Options& options,
                            const client::VolumeName& volume, std::string_view sentence);

// Creates a snapshot ("ro") or a clone ("rw") of a thin volume. A size of 0 is that of the source.
// It gets the `tag`. With the id of a `backup`, the snapshot is temporary, so lvmd removes it
// [P-SNAP-18], and the volume may be thick.
[[nodiscard]] Status copy(Daemon& daemon, const Volume& source, const std::string& name,
                          const client::AccessType& access_type, std::uint64_t size_bytes,
                          const client::LvmTag& tag = {}, const client::BackupId& backup = {});

[[nodiscard]] Status remove(Daemon& daemon, const client::VolumeName& volume);

// Returns InvalidArgument unless `name` is a UUID. udev reads every other volume, and must not read
// what a pod wrote to a raw block volume.
[[nodiscard]] Status check_name_for_raw_block(std::string_view name);

// Returns a random UUID in lower case.
[[nodiscard]] std::string new_uuid();

}  // namespace lvmd::ctl
