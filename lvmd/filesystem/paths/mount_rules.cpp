#include "lvmd/filesystem/paths/mount_rules.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"

namespace lvmd::filesystem {
namespace {

Failure wrong_target(std::string_view field, std::string_view target, std::string_view rule) {
  return fail(Code::kInvalidArgument, "{} \"{}\" {}", field, target, rule)
      .because(reason::kInvalidTarget)
      .about(field, target);
}

}  // namespace

std::string path_of(const MountTarget& mount_target) {
  return fmt::format("{}/{}", mount_target.root, fmt::join(mount_target.parts, "/"));
}

std::vector<std::string> path_parts(std::string_view path) {
  std::vector<std::string> parts;
  while (!path.empty()) {
    path.remove_prefix(1);
    const std::size_t end = std::min(path.find('/'), path.size());
    parts.emplace_back(path.substr(0, end));
    path.remove_prefix(end);
  }
  return parts;
}

bool is_plain_path(std::string_view path) {
  if (path.size() < 2 || !path.starts_with('/')) return false;
  return std::ranges::none_of(path_parts(path), [](const std::string& part) {
    return part.empty() || part == "." || part == ".." || part.contains('\0');
  });
}

bool is_below(std::string_view path, std::string_view directory) {
  return path.size() > directory.size() + 1 && path.starts_with(directory) &&
         path[directory.size()] == '/';
}

Result<MountTarget> check_mount_target(std::string_view field, std::string_view target,
                                       std::span<const std::string> roots) {
  RETURN_IF_ERROR(check_target_length(field, target));
  if (!is_plain_path(target))
    return wrong_target(field, target,
                        "must be an absolute path without empty, \".\" and \"..\" parts");
  const auto root = std::ranges::find_if(
      roots, [target](const auto& directory) { return is_below(target, directory); });
  if (root == roots.end())
    return wrong_target(
        field, target,
        fmt::format("must be below one of lvmd.yaml's mount-roots: {}", fmt::join(roots, ", ")));
  return MountTarget{.root = *root, .parts = path_parts(target.substr(root->size()))};
}

Status check_target_length(std::string_view field, std::string_view target) {
  if (target.size() <= kMaxTargetLength) return {};
  return fail(Code::kInvalidArgument, "{} has {} bytes, at most {} are allowed", field,
              target.size(), kMaxTargetLength)
      .because(reason::kInvalidTarget)
      .with(key::kField, field)
      .with(key::kLimit, kMaxTargetLength);
}

Status check_file_system(std::string_view field, std::string_view type) {
  if (fs_types::find(type) != nullptr) return {};
  return fail(Code::kInvalidArgument, "{} is \"{}\", it must be one of {}", field, type,
              fs_types::names())
      .because(reason::kInvalidFileSystem)
      .about(field, type);
}

Status check_mount_option(std::string_view field, std::string_view option) {
  if (std::ranges::contains(kPerMountOptions, option) ||
      std::ranges::contains(kFileSystemOptions, option))
    return {};
  return fail(Code::kInvalidArgument, "{}: \"{}\" is not one of {}, {}", field, option,
              fmt::join(kPerMountOptions, ", "), fmt::join(kFileSystemOptions, ", "))
      .because(reason::kInvalidMountOption)
      .about(field, option);
}

}  // namespace lvmd::filesystem
