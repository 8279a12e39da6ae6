// The YAML status files of the directory store, and the logging of manifest problems. Users and
// scripts read these files. Rules: R-STAT-*.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"
#include "reconciler/stores/directory/manifest.hpp"
#include "reconciler/stores/directory/manifest_directory.hpp"

namespace lvmd::reconciler::directory {

// Returns a name such as "data.status.yaml" [R-STAT-1].
[[nodiscard]] std::string status_file_name(const Key& key);

// The inverse of status_file_name(). Returns nullopt for any other file name.
[[nodiscard]] std::optional<Key> key_of_status_file(std::string_view name);

// The file has the form of a LogicalVolume object without a spec [R-STAT-2].
[[nodiscard]] std::string format_status(const Key& key, const std::string& uid,
                                        const VolumeStatus& status);
[[nodiscard]] Result<VolumeStatus> parse_status(const std::string& text);

inline constexpr const char* kDirectoryStatusFile = "_folder.status.yaml";

// The problems of the manifest directory. Any problem blocks the removal of volumes whose manifest
// is missing [R-STAT-4].
struct DirectoryStatus {
  std::string untrusted_reason{};  // why the directory is not trusted, or empty
  std::vector<FileProblem> problems{};

  friend bool operator==(const DirectoryStatus&, const DirectoryStatus&) = default;
};

[[nodiscard]] std::string format_directory_status(const DirectoryStatus& status);

class ProblemLog {
 public:
  // Logs the problems that are new since the last call [R-DEL-6, R-DOC-1].
  void report(const DirectoryScan& reading, const DirectoryStatus& status);

 private:
  DirectoryStatus reported_;
  std::set<std::string> reported_skipped_;
};

}  // namespace lvmd::reconciler::directory
