// Reads the directory that contains the LogicalVolume manifests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "reconciler/stores/directory/manifest.hpp"

namespace lvmd::reconciler::directory {

// The reconciler creates this file in the manifest directory at its first start. If the file is
// missing later, the file system with the manifests may not be mounted [R-DIR-5].
inline constexpr const char* kMarkerFile = ".lvmd-reconciler";

struct DirectoryIdentity {
  std::uint64_t device = 0;
  std::uint64_t inode = 0;
  // The birth time in nanoseconds since the epoch, or 0 if the file system does not report it.
  std::uint64_t birth_time = 0;

  friend bool operator==(const DirectoryIdentity&, const DirectoryIdentity&) = default;
};

// Compares the birth times, which survive reboots and remounts but differ for a copy. If one is
// unknown, compares inode and device. Ignores anonymous device numbers (btrfs, overlay, NFS),
// because they change with each mount [R-DIR-5].
[[nodiscard]] bool is_same_directory(const DirectoryIdentity& a, const DirectoryIdentity& b);

// The result of read_directory().
struct DirectoryScan {
  // Set if the directory itself cannot be read. The other fields are then empty.
  std::optional<Error> unreadable;
  DirectoryIdentity identity;
  bool has_marker = false;
  // The number of manifest files, readable or not [R-DIR-1].
  std::size_t file_count = 0;
  std::vector<Manifest> manifests;
  std::vector<FileProblem> problems;
  // The files that contain documents whose kind is not LogicalVolume.
  std::vector<std::string> skipped_in;
};

// Reads all files through one directory descriptor, so a concurrent rename or mount cannot mix the
// files of two directories.
[[nodiscard]] DirectoryScan read_directory(const std::string& path);

// Creates kMarkerFile in the directory unless it exists.
[[nodiscard]] Status create_marker_file(const std::string& path);

}  // namespace lvmd::reconciler::directory
