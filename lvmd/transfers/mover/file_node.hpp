// Parses the file metadata that `restic ls` reports, and compares it with a restored file.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lvmd::transfers::mover {

struct FileNode {
  std::string path;
  // The file type bits (S_IFMT) of st_mode. 0 for a type that is not restored (a socket).
  mode_t type = 0;
  // The other bits of st_mode.
  mode_t mode = 0;
  std::uint32_t uid = 0;
  std::uint32_t gid = 0;
  // Set for a regular file.
  std::optional<std::uint64_t> size{};
  std::int64_t mtime_seconds = 0;
  std::int64_t mtime_nanoseconds = 0;

  friend bool operator==(const FileNode&, const FileNode&) = default;
};

// Parses a line of `restic ls --json`. Returns nullopt if the line does not describe a file.
[[nodiscard]] std::optional<FileNode> parse_node(std::string_view line);

// Describes the first difference, such as "mode 0644 instead of 0600", or returns nullopt if there
// is none. Ignores the modes of symbolic links.
[[nodiscard]] std::optional<std::string> difference(const FileNode& node, const struct stat& found);

// Returns true if restic replaced invalid UTF-8 in the path, so the file cannot be looked up.
[[nodiscard]] bool had_invalid_utf8(std::string_view path);

// restic sets times in nanoseconds since 1970, which cover the years 1678 to 2261.
[[nodiscard]] bool can_restore_time(std::int64_t seconds);

}  // namespace lvmd::transfers::mover
