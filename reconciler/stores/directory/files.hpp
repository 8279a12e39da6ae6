// Crash-safe file operations, and the check whether the manifest directory can be trusted.
#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "reconciler/stores/directory/manifest_directory.hpp"

namespace lvmd::reconciler::directory {

// A missing manifest removes its volume only while the directory is trusted: it is readable, is the
// original directory, has its marker file, and did not suddenly become empty [R-DIR-5, R-DIR-6].
class DirectoryTrust {
 public:
  // `recorded` is the directory's identity at the first start. `objects` is the number of known
  // objects that are not being removed.
  DirectoryTrust(std::string path, DirectoryIdentity recorded, std::size_t objects)
      : path_(std::move(path)), recorded_(recorded), last_objects_(objects) {}

  // Returns why the directory is not trusted and how to fix that, or "" if it is trusted. Call it
  // after every read, with the current number of objects, so that it detects a sudden drop to 0.
  [[nodiscard]] std::string evaluate(const DirectoryScan& reading, std::size_t objects);

  // Returns true if `reading` has a birth time and the saved identity, from an older version, does
  // not. If the directory is trusted, the caller then saves the identity and calls set_identity().
  [[nodiscard]] bool can_add_birth_time(const DirectoryScan& reading) const {
    return recorded_.birth_time == 0 && reading.identity.birth_time != 0;
  }
  void set_identity(DirectoryIdentity identity) { recorded_ = identity; }

 private:
  std::string path_;
  DirectoryIdentity recorded_;
  std::size_t last_objects_;
};

// Reads a file relative to the descriptor `directory` (or AT_FDCWD), following symlinks. Fails with
// OutOfRange if it exceeds `limit` bytes, and with InvalidArgument if it is not a regular file.
[[nodiscard]] Result<std::string> read_file(int directory, const std::string& name,
                                            std::size_t limit);

// Replaces the file atomically and syncs it to disk. The file gets mode 0644 [R-STAT-3].
[[nodiscard]] Status replace_file(const std::filesystem::path& path, std::string_view content);

// Removes the file and syncs its directory. Succeeds if the file does not exist.
[[nodiscard]] Status remove_file(const std::filesystem::path& path);

}  // namespace lvmd::reconciler::directory
