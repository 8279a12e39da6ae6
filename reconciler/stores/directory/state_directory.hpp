// The directory in which the reconciler saves a record (see record.hpp) and a status file for each
// LogicalVolume object.
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "reconciler/stores/directory/manifest_directory.hpp"
#include "reconciler/stores/directory/record.hpp"
#include "reconciler/stores/directory/status_file.hpp"

namespace lvmd::reconciler::directory {

struct StateContents {
  std::map<Key, Record> records;
  // Unusable records, each with an error that names the file [R-REC-5].
  std::map<Key, Error> broken_records;
  // Omits malformed status files, which the reconciler then writes again.
  std::map<Key, VolumeStatus> statuses;
};

// Every write is synced to disk before it returns. Removing a missing file succeeds.
class StateDirectory {
 public:
  // Creates the directory if necessary, and locks it against other reconcilers [R-REC-6].
  [[nodiscard]] static Result<StateDirectory> open(const std::filesystem::path& path);

  // Fails if the directory or a status file cannot be read [R-STAT-3].
  [[nodiscard]] Result<StateContents> load() const;

  // Returns the saved identity of the manifest directory, or nullopt before the first start.
  [[nodiscard]] Result<std::optional<DirectoryIdentity>> directory_record() const;
  [[nodiscard]] Status save_directory_record(const DirectoryIdentity& identity) const;

  // Returns the id for the owner tag of this reconciler's LVs. Generates a new id if the saved one
  // is missing, invalid or for another node [R-REC-7].
  [[nodiscard]] Result<std::string> owner_id(const std::string& node) const;

  [[nodiscard]] Status save_record(const Record& record) const;
  [[nodiscard]] Status remove_record(const Key& key) const;

  [[nodiscard]] Status save_status(const Key& key, const std::string& uid,
                                   const VolumeStatus& status) const;
  [[nodiscard]] Status remove_status(const Key& key) const;
  [[nodiscard]] Status save_directory_status(const DirectoryStatus& status) const;

 private:
  StateDirectory(std::filesystem::path path, UniqueFd lock)
      : path_(std::move(path)), lock_(std::move(lock)) {}

  [[nodiscard]] Status load_file(const std::string& name, StateContents& contents) const;

  std::filesystem::path path_;
  UniqueFd lock_;
};

// Creates the marker file in the manifest directory, and saves that directory's identity [R-DIR-4].
[[nodiscard]] Result<DirectoryIdentity> register_manifest_directory(
    const std::filesystem::path& directory, const StateDirectory& state);

// Fails with InvalidArgument if both paths refer to the same directory [R-DIR-9].
[[nodiscard]] Status check_distinct(const std::filesystem::path& directory,
                                    const std::filesystem::path& state_directory);

}  // namespace lvmd::reconciler::directory
