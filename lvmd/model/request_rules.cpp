#include "lvmd/model/request_rules.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "lib/base/reason.hpp"
#include "lib/base/timestamp.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::model {
namespace {

// An LVM command has at most 63 arguments. The code that builds the command checks the exact limit,
// which depends on the class's options. This bound keeps a request within one IPC frame.
constexpr std::size_t kMaxTags = 63;
// TopoLVM's unit for sizes of thick volumes.
constexpr std::int64_t kThickSizeUnit = 4096;

Failure wrong_size(std::int64_t size, Failure failure) {
  return std::move(failure).because(reason::kInvalidSize).about("size_bytes", size);
}

}  // namespace

Status check_snapshot_class(const DeviceClass& device_class) {
  if (device_class.is_thin()) return {};
  // The message begins like TopoLVM's, which clients may match.
  return fail(Code::kUnimplemented,
              "device class is not thin. Thick snapshots are not implemented yet: {}. A thick "
              "volume can be backed up to a repository",
              device_class.name)
      .because(reason::kThickSnapshot)
      .with(key::kDeviceClass, device_class.name);
}

Status check_revert(const std::string& snapshot, const std::string& request_time) {
  constexpr std::size_t kLongestTime = 35;
  RETURN_IF_ERROR(check_lv_name("snapshot", snapshot));
  if (request_time.size() <= kLongestTime && parse_time(request_time)) return {};
  const std::string shown = request_time.substr(0, kLongestTime);
  return fail(Code::kInvalidArgument,
              "request_time \"{}\" is not a time such as 2026-01-31T12:00:00Z", shown)
      .about("request_time", shown);
}

Result<std::vector<std::string>> distinct_tags(const std::vector<std::string>& tags) {
  std::vector<std::string> distinct;
  for (const std::string& tag : tags) {
    RETURN_IF_ERROR(check_caller_tag("tags", tag));
    if (!std::ranges::contains(distinct, tag)) distinct.push_back(tag);
    if (distinct.size() > kMaxTags)
      return fail(Code::kInvalidArgument,
                  "tags has {} entries, at most {} fit into one LVM command", tags.size(), kMaxTags)
          .because(reason::kTooManyTags)
          .with(key::kField, "tags")
          .with(key::kLimit, kMaxTags);
  }
  return distinct;
}

Status check_option_class(const ClassCatalog& catalog, const std::string& name) {
  if (name.empty() || catalog.find_option_class(name) != nullptr) return {};
  return fail(Code::kInvalidArgument,
              "lvcreate_option_class \"{}\" is not one of lvmd.yaml's lvcreate-option-classes",
              name)
      .because(reason::kUnknownOptionClass)
      .about("lvcreate_option_class", name);
}

Status check_attributes(const ClassCatalog& catalog, const VolumeAttributes& attributes) {
  const std::string& name = attributes.mkfs_option_class;
  if (name.empty() ||
      std::ranges::contains(catalog.mkfs_option_classes, name, &MkfsOptionClass::name))
    return {};
  return fail(Code::kInvalidArgument,
              "mkfs_option_class \"{}\" is not one of lvmd.yaml's mkfs-option-classes", name)
      .because(reason::kUnknownOptionClass)
      .about("mkfs_option_class", name);
}

Status check_access_type(const std::string& access_type) {
  if (access_type == "ro" || access_type == "rw") return {};
  return fail(Code::kInvalidArgument, "access_type is \"{}\", it must be \"ro\" or \"rw\"",
              access_type)
      .because(reason::kInvalidAccessType)
      .about("access_type", access_type);
}

Status check_size(std::int64_t size) {
  if (size >= 0) return {};
  return wrong_size(
      size, fail(Code::kInvalidArgument, "size_bytes is {}, it must not be negative", size));
}

Status check_create_size(const DeviceClass& device_class, std::int64_t size) {
  RETURN_IF_ERROR(check_size(size));
  if (size == 0)
    return wrong_size(
        size, fail(Code::kInvalidArgument, "size_bytes is 0, but a new volume needs a size"));
  if (!device_class.is_thin() && size % kThickSizeUnit != 0)
    return wrong_size(
        size, fail(Code::kInvalidArgument,
                   "size_bytes is {}, but in the thick device class {} it must be a multiple of {}",
                   size, device_class.name, kThickSizeUnit));
  return {};
}

}  // namespace lvmd::model
