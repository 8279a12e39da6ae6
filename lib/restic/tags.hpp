// The tags of the snapshots that lvmd stores in restic's repositories. They are a stored format, so
// their meaning must not change. All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/v1/transfer.pb.h"

namespace lvmd::restic {

// Each backup has the first tag. The second one begins that of SnapshotTags::origin_id.
inline constexpr std::string_view kTag = "lvmd.v1";
inline constexpr std::string_view kOriginTag = "lvmd.v1.origin=";
// The path of the repository that lists the others of a location. No namespace begins with a dot.
inline constexpr std::string_view kIndexPath = ".lvmd-index";
// These begin the tags of a snapshot of the index: a repository's path, and its entry [P-XFER-33].
inline constexpr std::string_view kPathTag = "lvmd.v1.path=";
inline constexpr std::string_view kEntryTag = "lvmd.v1.entry=";

// The properties of a volume that lvmd stores as tags of the restic snapshot [P-XFER-8].
struct SnapshotTags {
  std::string backup_id;
  v1::Mode mode = v1::MODE_FILES;
  // May be empty in mode BLOCKS, if the type is unknown.
  std::string fs_type;
  std::uint64_t size_bytes = 0;
  bool block_volume = false;
  // The backup has the LUKS header and ciphertext, and `size_bytes` includes the header.
  bool encrypted = false;
  // The bytes that a backup of blocks has read, for the progress of a restore. 0 if unknown.
  std::uint64_t allocated_bytes = 0;
  // As in the request.
  std::string schedule{};
  std::string source{};
  std::int64_t data_time = 0;
  // VolumeDevice.origin_id. Only a backup of files has it.
  std::string origin_id{};

  friend bool operator==(const SnapshotTags&, const SnapshotTags&) = default;
};

// Returns "lvmd.v1.backup=<id>".
[[nodiscard]] std::string backup_tag(std::string_view backup_id);
[[nodiscard]] std::vector<std::string> to_tags(const SnapshotTags& tags);
// Ignores unknown tags. A property without a tag keeps its default, but the mode becomes AUTO.
[[nodiscard]] SnapshotTags parse_tags(const std::vector<std::string>& strings);

// Describes the backup in the snapshot with this ID, time and tags.
[[nodiscard]] v1::Backup to_backup(const std::string& id, const std::string& time,
                                   const std::vector<std::string>& strings);

// Returns the rest of the tag that begins with `key`, or "".
[[nodiscard]] std::string tag_value(const std::vector<std::string>& strings, std::string_view key);

}  // namespace lvmd::restic
