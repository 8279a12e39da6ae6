// Helpers that read and write files. `what` describes the operation, and starts the message of a
// returned Error.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd {

// Returns the first line without its newline, or an empty string if the file cannot be read.
[[nodiscard]] std::string first_line(const std::filesystem::path& path);

// Returns the whole file, or an empty string if it cannot be read.
[[nodiscard]] std::string read_text(const std::filesystem::path& path);

// Returns /proc/<pid>/comm (at most 15 characters), or an empty string if there is no such process.
[[nodiscard]] std::string program_name(pid_t pid);

// Returns the number of a block device that is stacked on `device`, or `device` if there is none.
[[nodiscard]] dev_t holder_or_self(dev_t device);

// True if `path` refers to the same inode as `fd`.
[[nodiscard]] bool is_same_file(int fd, const std::filesystem::path& path);

// Reads from the current position to the end of the file, or until it has at least `enough` bytes.
[[nodiscard]] Result<std::string> read_all(int fd, std::string_view what,
                                           std::size_t enough = std::string::npos);

// Reads `count` bytes at `offset`, fewer only at the end of the file.
[[nodiscard]] Result<std::string> read_at(int fd, std::uint64_t offset, std::size_t count,
                                          std::string_view what);

[[nodiscard]] Status write_all(int fd, std::string_view bytes, std::string_view what);

[[nodiscard]] Status write_all_at(int fd, std::string_view bytes, off_t offset,
                                  std::string_view what);

// Makes the creation, renaming and removal of the directory's entries durable.
[[nodiscard]] Status sync_directory(const std::filesystem::path& path);

struct DurableFile {
  std::filesystem::path path;
  // In the same directory, and not used by another writer. A crash can leave it behind.
  std::filesystem::path temporary;
  // The umask does not apply.
  mode_t mode = 0600;
  // If false, an existing file stays, and the result is AlreadyExists.
  bool replaces = true;
};

// Writes the file atomically. After a successful return, it survives a power cut.
[[nodiscard]] Status write_durably(const DurableFile& file, std::string_view bytes);

}  // namespace lvmd
