// Stores the intents of one volume group on disk. An intent is the record of a change in progress
// (see intent.hpp); it is "open" until the change is complete. Writes are atomic and durable.
//
// Intents of incomplete new volumes have their own directory. The supervisor lists that directory
// to tell a restarted server which volumes to hide from clients.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/volumes/worker/plan/intent.hpp"

namespace lvmd::volumes::worker {

// Replaces a file atomically and durably, and creates its directory if necessary. Only one process
// at a time may write to that directory.
[[nodiscard]] Status write_record(const std::filesystem::path& file, std::string_view text);

// Only the process that holds the volume group's lock file may use this class. Not thread-safe.
class IntentLog {
 public:
  // Creates the directories and reads the intents of earlier workers. An unreadable intent stays
  // open as an Error, and its volume stays hidden until an administrator deletes the file.
  [[nodiscard]] static Result<IntentLog> open(const std::filesystem::path& state_directory,
                                              std::string_view volume_group);

  // Writes the intent and replaces any earlier intent for the same volume.
  [[nodiscard]] Status begin(const Intent& intent);
  // Deletes the volume's intent. Idempotent.
  [[nodiscard]] Status end(std::string_view volume);

  // Returns the open intents by volume name, except those that an administrator has deleted.
  [[nodiscard]] const std::map<std::string, Result<Intent>, std::less<>>& open_intents();
  [[nodiscard]] bool empty() const { return open_.empty(); }
  // Returns the sorted names of the volumes that clients must not see.
  [[nodiscard]] std::vector<std::string> hidden() const;
  // Returns the file of the volume's intent, or an empty path if it has none.
  [[nodiscard]] std::filesystem::path path_of(std::string_view volume) const;
  // Returns the directory for the progress files of erasures. It may not exist.
  [[nodiscard]] const std::filesystem::path& erasures() const { return erasures_; }

 private:
  IntentLog(const std::filesystem::path& state_directory, std::string_view volume_group);
  [[nodiscard]] Status read(const std::filesystem::path& directory);

  std::filesystem::path new_;
  std::filesystem::path existing_;
  std::filesystem::path erasures_;
  std::map<std::string, Result<Intent>, std::less<>> open_;
};

}  // namespace lvmd::volumes::worker
