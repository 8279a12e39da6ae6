#include "lib/restic/tags.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "lib/base/parse_number.hpp"

namespace lvmd::restic {
namespace {

constexpr std::string_view kBackupTag = "lvmd.v1.backup=";
constexpr std::string_view kModeTag = "lvmd.v1.mode=";
constexpr std::string_view kFsTag = "lvmd.v1.fs=";
constexpr std::string_view kSizeTag = "lvmd.v1.size=";
constexpr std::string_view kAllocatedTag = "lvmd.v1.allocated=";
constexpr std::string_view kScheduleTag = "lvmd.v1.schedule=";
constexpr std::string_view kSourceTag = "lvmd.v1.source=";
constexpr std::string_view kTimeTag = "lvmd.v1.time=";
constexpr std::string_view kEncryptedTag = "lvmd.v1.encryption=luks2";
constexpr std::string_view kBlockVolumeTag = "lvmd.v1.volume-mode=block";
constexpr std::string_view kFiles = "files";
constexpr std::string_view kBlocks = "blocks";

}  // namespace

std::string backup_tag(std::string_view backup_id) {
  return fmt::format("{}{}", kBackupTag, backup_id);
}

std::vector<std::string> to_tags(const SnapshotTags& tags) {
  std::vector<std::string> strings{
      std::string{kTag}, backup_tag(tags.backup_id),
      fmt::format("{}{}", kModeTag, tags.mode == v1::MODE_BLOCKS ? kBlocks : kFiles),
      fmt::format("{}{}", kSizeTag, tags.size_bytes)};
  if (!tags.fs_type.empty()) strings.push_back(fmt::format("{}{}", kFsTag, tags.fs_type));
  if (tags.allocated_bytes != 0)
    strings.push_back(fmt::format("{}{}", kAllocatedTag, tags.allocated_bytes));
  if (!tags.schedule.empty()) strings.push_back(fmt::format("{}{}", kScheduleTag, tags.schedule));
  if (!tags.source.empty()) strings.push_back(fmt::format("{}{}", kSourceTag, tags.source));
  if (tags.data_time > 0) strings.push_back(fmt::format("{}{}", kTimeTag, tags.data_time));
  if (!tags.origin_id.empty()) strings.push_back(fmt::format("{}{}", kOriginTag, tags.origin_id));
  if (tags.block_volume) strings.emplace_back(kBlockVolumeTag);
  if (tags.encrypted) strings.emplace_back(kEncryptedTag);
  return strings;
}

SnapshotTags parse_tags(const std::vector<std::string>& strings) {
  SnapshotTags tags;
  tags.mode = v1::MODE_AUTO;
  for (const std::string& string : strings) {
    const auto value = [&string](std::string_view tag) {
      return std::string_view{string}.substr(tag.size());
    };
    if (string.starts_with(kBackupTag)) tags.backup_id = value(kBackupTag);
    if (string == fmt::format("{}{}", kModeTag, kFiles)) tags.mode = v1::MODE_FILES;
    if (string == fmt::format("{}{}", kModeTag, kBlocks)) tags.mode = v1::MODE_BLOCKS;
    if (string.starts_with(kFsTag)) tags.fs_type = value(kFsTag);
    if (string.starts_with(kScheduleTag)) tags.schedule = value(kScheduleTag);
    if (string.starts_with(kSourceTag)) tags.source = value(kSourceTag);
    if (string.starts_with(kOriginTag)) tags.origin_id = value(kOriginTag);
    if (string == kBlockVolumeTag) tags.block_volume = true;
    if (string == kEncryptedTag) tags.encrypted = true;
    if (string.starts_with(kAllocatedTag))
      tags.allocated_bytes = parse_number<std::uint64_t>(value(kAllocatedTag)).value_or(0);
    if (string.starts_with(kTimeTag))
      tags.data_time = parse_number<std::uint32_t>(value(kTimeTag)).value_or(0);
    if (string.starts_with(kSizeTag))
      tags.size_bytes = parse_number<std::uint64_t>(value(kSizeTag)).value_or(0);
  }
  return tags;
}

v1::Backup to_backup(const std::string& id, const std::string& time,
                     const std::vector<std::string>& strings) {
  const SnapshotTags tags = parse_tags(strings);
  v1::Backup backup;
  backup.set_id(tags.backup_id);
  backup.set_snapshot_id(id);
  backup.set_time(tags.data_time == 0 ? time
                                      : fmt::format("{:%FT%TZ}", fmt::gmtime(tags.data_time)));
  backup.set_size_bytes(tags.size_bytes);
  backup.set_mode(tags.mode);
  backup.set_fs_type(tags.fs_type);
  backup.set_block_volume(tags.block_volume);
  backup.set_encrypted(tags.encrypted);
  backup.set_schedule(tags.schedule);
  backup.set_source(tags.source);
  return backup;
}

std::string tag_value(const std::vector<std::string>& strings, std::string_view key) {
  for (const std::string& string : strings)
    if (string.starts_with(key)) return string.substr(key.size());
  return {};
}

}  // namespace lvmd::restic
