#include "lvmd/transfers/mover/file_node.hpp"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/timestamp.hpp"

namespace lvmd::transfers::mover {
namespace {

using Json = nlohmann::json;

constexpr std::array<std::pair<std::string_view, mode_t>, 6> kTypes{{{"file", S_IFREG},
                                                                     {"dir", S_IFDIR},
                                                                     {"symlink", S_IFLNK},
                                                                     {"dev", S_IFBLK},
                                                                     {"chardev", S_IFCHR},
                                                                     {"fifo", S_IFIFO}}};
// Bits of Go's fs.FileMode.
constexpr std::uint64_t kGoSetuid = 1U << 23U;
constexpr std::uint64_t kGoSetgid = 1U << 22U;
constexpr std::uint64_t kGoSticky = 1U << 20U;

template <typename Number>
Number number_in_node(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_number_integer() ? found->get<Number>() : Number{};
}

std::string text_in_node(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string{};
}

mode_t mode_of(std::uint64_t go) {
  auto mode = static_cast<mode_t>(go & 0777U);
  if ((go & kGoSetuid) != 0) mode |= S_ISUID;
  if ((go & kGoSetgid) != 0) mode |= S_ISGID;
  if ((go & kGoSticky) != 0) mode |= S_ISVTX;
  return mode;
}

}  // namespace

std::optional<FileNode> parse_node(std::string_view line) {
  const Json object = Json::parse(line, nullptr, /*allow_exceptions=*/false);
  if (!object.is_object()) return std::nullopt;
  // Newer versions of restic also write "message_type".
  if (text_in_node(object, "struct_type") != "node" &&
      text_in_node(object, "message_type") != "node")
    return std::nullopt;
  FileNode node{.path = text_in_node(object, "path"),
                .mode = mode_of(number_in_node<std::uint64_t>(object, "mode")),
                .uid = number_in_node<std::uint32_t>(object, "uid"),
                .gid = number_in_node<std::uint32_t>(object, "gid")};
  const std::string type = text_in_node(object, "type");
  for (const auto& [name, bits] : kTypes)
    if (type == name) node.type = bits;
  if (node.type == S_IFREG) node.size = number_in_node<std::uint64_t>(object, "size");
  const auto time = parse_time(text_in_node(object, "mtime"));
  if (node.path.empty() || !time) return std::nullopt;
  node.mtime_seconds = time->seconds;
  node.mtime_nanoseconds = time->nanoseconds;
  return node;
}

std::optional<std::string> difference(const FileNode& node, const struct stat& found) {
  if ((found.st_mode & S_IFMT) != node.type)
    return fmt::format("file type {:o} instead of {:o}", found.st_mode & S_IFMT, node.type);
  const mode_t mode = found.st_mode & 07777U;
  if (node.type != S_IFLNK && mode != node.mode)
    return fmt::format("mode {:04o} instead of {:04o}", mode, node.mode);
  if (found.st_uid != node.uid || found.st_gid != node.gid)
    return fmt::format("owner {}:{} instead of {}:{}", found.st_uid, found.st_gid, node.uid,
                       node.gid);
  if (node.size && static_cast<std::uint64_t>(found.st_size) != *node.size)
    return fmt::format("size {} instead of {}", found.st_size, *node.size);
  if (can_restore_time(node.mtime_seconds) && (found.st_mtim.tv_sec != node.mtime_seconds ||
                                               found.st_mtim.tv_nsec != node.mtime_nanoseconds))
    return fmt::format("modification time {}.{:09} instead of {}.{:09}", found.st_mtim.tv_sec,
                       found.st_mtim.tv_nsec, node.mtime_seconds, node.mtime_nanoseconds);
  return std::nullopt;
}

bool can_restore_time(std::int64_t seconds) {
  constexpr std::int64_t kLimit = INT64_MAX / 1'000'000'000;
  return seconds > -kLimit && seconds < kLimit;
}

bool had_invalid_utf8(std::string_view path) { return path.contains("\xEF\xBF\xBD"); }

}  // namespace lvmd::transfers::mover
