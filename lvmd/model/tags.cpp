#include "lvmd/model/tags.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>

#include "lib/base/parse_number.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::model {
namespace {

constexpr std::string_view kClass = "class";
constexpr std::string_view kSize = "size";
constexpr std::string_view kOption = "opt";
constexpr std::string_view kSource = "src";
constexpr std::string_view kAccess = "access";
constexpr std::string_view kRestore = "restore";
constexpr std::string_view kRestored = "restored";
constexpr std::string_view kBackup = "backup";
constexpr std::string_view kClaim = "claim";
constexpr std::string_view kPersistentVolume = "pv";
// LVM does not permit a comma in a tag.
constexpr char kIoSeparator = '/';
constexpr std::array<std::string_view, 5> kIdentity{kClass, kSize, kOption, kSource, kAccess};
constexpr std::size_t kMaxKey = 32;

}  // namespace

std::optional<std::string_view> find_value(std::span<const std::string> tags,
                                           std::string_view key) {
  for (const std::string_view tag : tags)
    if (private_key(tag) == key) return tag.substr(tag.find('=') + 1);
  return std::nullopt;
}

std::string private_tag(std::string_view key, std::string_view value) {
  return fmt::format("{}{}={}", kPrivateTagPrefix, key, value);
}

bool is_private_tag(std::string_view tag) { return tag.starts_with(kPrivateTagPrefix); }

std::vector<std::string> to_tags(const CreationRecord& creation) {
  std::vector<std::string> tags;
  const auto add = [&tags](std::string_view key, std::string_view value) {
    if (!value.empty()) tags.push_back(private_tag(key, value));
  };
  add(kClass, creation.device_class);
  add(kSize, fmt::format("{}", creation.size.value));
  add(kOption, creation.option_class);
  add(kSource, creation.source);
  add(kAccess, creation.access_type);
  return tags;
}

std::optional<CreationRecord> creation_of(std::span<const std::string> tags) {
  const auto device_class = find_value(tags, kClass);
  const auto size = parse_number<std::uint64_t>(find_value(tags, kSize).value_or(""));
  if (!device_class || !size) return std::nullopt;
  return CreationRecord{
      .device_class = std::string{*device_class},
      .size = {*size},
      .option_class = std::string{find_value(tags, kOption).value_or("")},
      .source = std::string{find_value(tags, kSource).value_or("")},
      .access_type = std::string{find_value(tags, kAccess).value_or("")},
  };
}

std::string_view private_key(std::string_view tag) {
  if (!is_private_tag(tag)) return {};
  tag.remove_prefix(kPrivateTagPrefix.size());
  const std::size_t equals = tag.find('=');
  return equals == std::string_view::npos ? std::string_view{} : tag.substr(0, equals);
}

Status check_mutable_tag(std::string_view tag) {
  const std::string_view key = private_key(tag);
  const auto is_small = [](char c) { return c >= 'a' && c <= 'z'; };
  if (key.empty() || key.size() > kMaxKey || !std::ranges::all_of(key, is_small) ||
      tag.size() <= kPrivateTagPrefix.size() + key.size() + 1)
    return fail(Code::kInvalidArgument, "tag \"{}\" is not of the form {}KEY=VALUE", tag,
                kPrivateTagPrefix);
  if (std::ranges::contains(kIdentity, key) ||
      std::ranges::contains(kAttributeKinds, key, &AttributeKind::tag_key))
    return fail(Code::kInvalidArgument,
                "tag \"{}\" records how the volume was created and cannot change", tag);
  return check_lvm_tag("tag", tag);
}

std::string restore_begun_tag(std::string_view id) { return private_tag(kRestore, id); }

std::string restore_completed_tag(std::string_view id) { return private_tag(kRestored, id); }

std::optional<std::string_view> restore_begun(std::span<const std::string> tags) {
  return find_value(tags, kRestore);
}

std::optional<std::string_view> restore_completed(std::span<const std::string> tags) {
  return find_value(tags, kRestored);
}

std::string backup_tag(std::string_view id) { return private_tag(kBackup, id); }

std::optional<std::string_view> backup_of(std::span<const std::string> tags) {
  return find_value(tags, kBackup);
}

std::string source_of(const LogicalVolume& lv) {
  if (const auto source = find_value(lv.tags, kSource)) return std::string{*source};
  // For LVM, a reverted volume is a copy of its snapshot.
  return find_value(lv.tags, kRevertedKey) ? "" : lv.origin;
}

std::string owner_tag(std::string_view owner) { return private_tag(kOwnerKey, owner); }

std::optional<std::string_view> owner_of(std::span<const std::string> tags) {
  return find_value(tags, kOwnerKey);
}

std::string claim_tag(std::string_view claim) { return private_tag(kClaim, claim); }

std::optional<std::string_view> claim_of(std::span<const std::string> tags) {
  return find_value(tags, kClaim);
}

std::string persistent_volume_tag(std::string_view record) {
  return private_tag(kPersistentVolume, record);
}

std::optional<std::string_view> persistent_volume_of(std::span<const std::string> tags) {
  return find_value(tags, kPersistentVolume);
}

std::vector<std::string> content_tags(const ContentRecord& content) {
  std::vector<std::string> tags;
  if (content.mode != VolumeMode::kFilesystem)
    tags.push_back(private_tag(kModeKey, content.mode == VolumeMode::kBlock ? "block" : "unknown"));
  if (!content.fs_type.empty()) tags.push_back(private_tag(kFileSystemKey, content.fs_type));
  return tags;
}

ContentRecord content_of(const LogicalVolume& lv) {
  ContentRecord content{.fs_type = std::string{find_value(lv.tags, kFileSystemKey).value_or("")}};
  const auto mode = find_value(lv.tags, kModeKey);
  // TopoLVM, and an administrator who takes a snapshot, set no tags.
  const bool is_csi =
      is_object_uid(lv.name) || (is_object_uid(lv.origin) && !find_value(lv.tags, kRevertedKey));
  if (mode == "block")
    content.mode = VolumeMode::kBlock;
  else if (content.fs_type.empty() && (mode || is_csi))
    content.mode = VolumeMode::kUnknown;
  return content;
}

std::vector<std::string> attribute_tags(const VolumeAttributes& attributes) {
  std::vector<std::string> tags;
  for (const AttributeKind& kind : kAttributeKinds)
    if (const std::string& value = attributes.*kind.member; !value.empty())
      tags.push_back(private_tag(kind.tag_key, value));
  return tags;
}

VolumeAttributes attributes_of(std::span<const std::string> tags) {
  VolumeAttributes attributes;
  for (const AttributeKind& kind : kAttributeKinds)
    if (const auto value = find_value(tags, kind.tag_key))
      attributes.*kind.member = kind.is_boolean() ? kind.true_value : *value;
  return attributes;
}

Bytes header_size(std::span<const std::string> tags) {
  return {attributes_of(tags).is_encrypted() ? kLuksHeaderBytes : 0};
}

Bytes usable_size(const LogicalVolume& lv) {
  return minus_floor_zero(lv.size, header_size(lv.tags));
}

std::string io_limits_tag(const IoLimits& limits) {
  return private_tag(kIoLimitsKey, to_string(limits, kIoSeparator));
}

IoLimits io_limits_of(const LogicalVolume& lv) {
  // The erasures of a group run one after the other, so a limit would delay all of them.
  if (is_removed(lv)) return {};
  return parse_io_limits("tag", find_value(lv.tags, kIoLimitsKey).value_or(""), kIoSeparator)
      .value_or(IoLimits{});
}

Status check_restored(std::string_view field, const LogicalVolume& lv) {
  const auto restore = restore_begun(lv.tags);
  if (!restore) return {};
  return fail(Code::kUnavailable,
              "{}: volume {} is not fully restored: wait for restore {} to complete, or start it "
              "again if it has failed",
              field, lv.name, *restore)
      .because(reason::kRestoreUnderWay)
      .about(field, lv.name)
      .with(key::kTransfer, *restore);
}

bool is_local_target(std::string_view name, std::span<const std::string> tags) {
  return restore_begun(tags) == name && find_value(tags, kCopyOfKey) && !owner_of(tags);
}

Status check_not_sealed(std::string_view field, const LogicalVolume& lv) {
  const auto move = find_value(lv.tags, kSealedKey);
  if (!move) return {};
  return fail(Code::kFailedPrecondition, "{}: volume {} {}", field, lv.name,
              find_value(lv.tags, kRetiredKey)
                  ? "is the outdated copy of a volume that has moved. If a pod waits for it, "
                    "delete that pod, so that its successor gets the new copy"
                  : "is being moved: wait until the move is done, or cancel it")
      .because(reason::kVolumeSealed)
      .about(field, lv.name)
      .with(key::kTransfer, *move);
}

Status check_spare_copy(const LogicalVolume& lv, std::string_view id) {
  if (find_value(lv.tags, kRetiredKey) == id) return {};
  if (restore_begun(lv.tags) == id && !find_value(lv.tags, kAcceptedKey)) return {};
  return fail(Code::kFailedPrecondition,
              "volume {} may have newer data than the other copy of move {}, so it stays", lv.name,
              id)
      .because(reason::kMarkDiffers);
}

std::vector<std::string> caller_tags(std::span<const std::string> tags) {
  std::vector<std::string> result;
  std::ranges::copy_if(tags, std::back_inserter(result),
                       [](std::string_view tag) { return !is_private_tag(tag); });
  return result;
}

std::string_view lineage_of(const LogicalVolume& lv) {
  return find_value(lv.tags, kLineageKey).value_or(lv.id);
}

}  // namespace lvmd::model
