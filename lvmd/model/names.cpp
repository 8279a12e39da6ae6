#include "lvmd/model/names.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::model {
namespace {

// No longer than the suffixes for which LVM reserves room. packaging/udev/lvmd.rules has it too.
constexpr std::string_view kMappingSuffix = "-lvmdcrypt";

void append_doubled(std::string& name, std::string_view part) {
  for (const char c : part) {
    name += c;
    if (c == '-') name += c;
  }
}

}  // namespace

std::string dm_device_name(std::string_view volume_group, std::string_view volume) {
  std::string name;
  append_doubled(name, volume_group);
  name += '-';
  append_doubled(name, volume);
  return name;
}

std::string mapping_name(std::string_view volume_group, std::string_view volume) {
  return dm_device_name(volume_group, volume).append(kMappingSuffix);
}

std::optional<VolumeName> parse_mapping_name(std::string_view name) {
  if (!name.ends_with(kMappingSuffix)) return std::nullopt;
  return parse_dm_device_name(name.substr(0, name.size() - kMappingSuffix.size()));
}

bool is_lv_or_mapping(std::string_view dm_uuid, std::string_view dm_name) {
  return dm_uuid.starts_with("LVM-") || dm_name.starts_with(kReservedChunkPrefix) ||
         parse_mapping_name(dm_name).has_value();
}

std::string dm_device_uuid(std::string_view vg_id, std::string_view lv_id) {
  std::string uuid{"LVM-"};
  uuid += vg_id;
  uuid += lv_id;
  return uuid;
}

std::optional<VolumeName> parse_dm_device_name(std::string_view name) {
  std::array<std::string, 2> parts;
  std::size_t part = 0;
  for (std::size_t i = 0; i < name.size(); ++i) {
    if (name[i] != '-') {
      parts[part] += name[i];
    } else if (i + 1 < name.size() && name[i + 1] == '-') {
      parts[part] += '-';
      ++i;
    } else if (++part == parts.size()) {
      return std::nullopt;
    }
  }
  if (parts[0].empty() || parts[1].empty()) return std::nullopt;
  return VolumeName{.volume_group = std::move(parts[0]), .volume = std::move(parts[1])};
}

namespace {

// LVM's NAME_LEN is 128, including the terminating zero.
constexpr std::size_t kMaxNameLength = 127;
// DM_NAME_LEN is 128, including the terminating zero. LVM reserves 10 characters for the longest
// suffix that it appends ("-real", "_tdata", ...).
constexpr std::size_t kMaxDeviceNameLength = 127 - 10;
constexpr std::size_t kMaxTagLength = 1024;
constexpr std::size_t kMaxTransferIdLength = 64;

constexpr std::array<std::string_view, 2> kReservedPrefixes{"snapshot", "pvmove"};
constexpr std::array<std::string_view, 17> kReservedParts{
    "_cdata",  "_cmeta", "_corig", "_cpool", "_cvol",  "_wcorig",  "_mimage", "_mlog", "_pmspare",
    "_rimage", "_rmeta", "_tdata", "_tmeta", "_vdata", "_vorigin", "_imeta",  "_iorig"};

bool is_alphanumeric(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

bool is_name_character(char c) {
  return is_alphanumeric(c) || c == '_' || c == '.' || c == '+' || c == '-';
}

bool is_tag_character(char c) {
  return is_name_character(c) || std::string_view{"/=!:&#"}.contains(c);
}

Status check_stored_name(std::string_view field, std::string_view name) {
  if (name.empty()) return fail(Code::kInvalidArgument, "{} is empty", field);
  if (name.size() > kMaxNameLength)
    return fail(Code::kInvalidArgument, "{} has {} characters, at most {} are allowed: \"{}\"",
                field, name.size(), kMaxNameLength, name);
  if (name.front() == '-' || name == "." || name == "..")
    return fail(Code::kInvalidArgument, "{} \"{}\" must not start with '-' or be \".\" or \"..\"",
                field, name);
  if (!std::ranges::all_of(name, is_name_character))
    return fail(Code::kInvalidArgument,
                "{} \"{}\" has a character other than letters, digits, '_', '.', '+' and '-'",
                field, name);
  if (name.starts_with(kErasurePrefix))
    return fail(Code::kInvalidArgument,
                "{} \"{}\" starts with \"{}\", which lvmd reserves for removed volumes", field,
                name, kErasurePrefix);
  return {};
}

Status check_new_name(std::string_view field, std::string_view name,
                      std::string_view volume_group) {
  RETURN_IF_ERROR(check_stored_name(field, name));
  for (const std::string_view prefix : kReservedPrefixes)
    if (name.starts_with(prefix))
      return fail(Code::kInvalidArgument, "{} \"{}\" starts with \"{}\", which LVM reserves", field,
                  name, prefix);
  for (const std::string_view part : kReservedParts)
    if (name.contains(part))
      return fail(Code::kInvalidArgument, "{} \"{}\" contains \"{}\", which LVM reserves", field,
                  name, part);
  if (const std::size_t length = dm_device_name(volume_group, name).size();
      length > kMaxDeviceNameLength)
    return fail(Code::kInvalidArgument,
                "{} \"{}\" is too long: its device name would have {} characters, at most {} are "
                "allowed",
                field, name, length, kMaxDeviceNameLength);
  return {};
}

Status check_stored_tag(std::string_view field, std::string_view tag) {
  if (tag.empty()) return fail(Code::kInvalidArgument, "{} has an empty tag", field);
  if (tag.size() > kMaxTagLength)
    return fail(Code::kInvalidArgument, "{} has a tag of {} characters, at most {} are allowed",
                field, tag.size(), kMaxTagLength);
  if (tag.front() == '-' || !std::ranges::all_of(tag, is_tag_character))
    return fail(Code::kInvalidArgument,
                "{}: tag \"{}\" starts with '-' or has a character other than letters, digits and "
                "_+.-/=!:&#",
                field, tag);
  return {};
}

Status check_tag(std::string_view field, std::string_view tag) {
  RETURN_IF_ERROR(check_stored_tag(field, tag));
  if (is_private_tag(tag))
    return fail(Code::kInvalidArgument, "{}: tag \"{}\" begins with \"{}\", which lvmd reserves",
                field, tag, kPrivateTagPrefix);
  return {};
}

Status explain(Status checked, std::string_view reason, std::string_view field,
               std::string_view value) {
  if (checked) return checked;
  return std::unexpected(
      std::move(checked.error()).because(reason).with(key::kField, field).with(key::kValue, value));
}

}  // namespace

Status check_lv_name(std::string_view field, std::string_view name) {
  return explain(check_stored_name(field, name), reason::kInvalidName, field, name);
}

Status check_new_lv_name(std::string_view field, std::string_view name,
                         std::string_view volume_group) {
  return explain(check_new_name(field, name, volume_group), reason::kInvalidName, field, name);
}

Status check_lvm_tag(std::string_view field, std::string_view tag) {
  return explain(check_stored_tag(field, tag), reason::kInvalidTag, field, tag);
}

Status check_caller_tag(std::string_view field, std::string_view tag) {
  return explain(check_tag(field, tag), reason::kInvalidTag, field, tag);
}

Status check_transfer_id(std::string_view field, std::string_view id) {
  const auto is_valid = [](char c) {
    return is_alphanumeric(c) || c == '.' || c == '_' || c == '-';
  };
  if (!id.empty() && id.size() <= kMaxTransferIdLength && id.front() != '.' && id.front() != '-' &&
      std::ranges::all_of(id, is_valid))
    return {};
  const std::string_view shown = id.substr(0, kMaxTransferIdLength);
  return fail(Code::kInvalidArgument,
              "{} \"{}\" is not valid: it must have 1 to {} letters, digits, '.', '_' and '-', and "
              "must not begin with '.' or '-'",
              field, shown, kMaxTransferIdLength)
      .because(reason::kInvalidName)
      .about(field, shown);
}

}  // namespace lvmd::model
