// Detects changes in the manifest directory with inotify [R-DIR-3].
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::reconciler::directory {

// An inotify watch on the directory. Not thread-safe.
class DirectoryWatch {
 public:
  [[nodiscard]] static Result<DirectoryWatch> open(std::string path);

  // Becomes readable when events are pending.
  [[nodiscard]] int fd() const { return inotify_.get(); }

  // Reads all pending events. Returns true if the manifests may have changed.
  [[nodiscard]] bool read_events();

  // Watches the directory that is now at the path. Returns true if it was replaced or is missing.
  [[nodiscard]] bool refresh();

  // Returns true if refresh() found a directory.
  [[nodiscard]] bool has_directory() const { return watch_ >= 0; }

 private:
  DirectoryWatch(std::string path, UniqueFd inotify)
      : path_(std::move(path)), inotify_(std::move(inotify)) {}

  // Returns true for a new link. Other new files may still be incomplete until they are closed.
  [[nodiscard]] bool appears_complete(const char* name) const;

  std::string path_;
  UniqueFd inotify_;
  int watch_ = -1;
};

class DirectoryMonitor {
 public:
  using Read = std::function<void()>;
  using NextDue = std::function<std::chrono::steady_clock::time_point()>;

  // Calls `read` on a separate thread: immediately, after every change in the directory, once a
  // second while the directory is missing, and at the time that `next_due` returns.
  [[nodiscard]] static Result<std::unique_ptr<DirectoryMonitor>> start(
      const std::filesystem::path& directory, Read read, NextDue next_due);

  DirectoryMonitor(DirectoryWatch watch, UniqueFd stop, Read read, NextDue next_due);
  DirectoryMonitor(const DirectoryMonitor&) = delete;
  DirectoryMonitor& operator=(const DirectoryMonitor&) = delete;
  // Stops the thread, and waits for a `read` call in progress to return.
  ~DirectoryMonitor();

 private:
  enum class WakeReason { kStop, kChanged, kTime };

  void run();
  [[nodiscard]] WakeReason wait(std::chrono::milliseconds timeout, bool for_changes) const;
  [[nodiscard]] std::chrono::milliseconds timeout(bool has_directory) const;

  DirectoryWatch watch_;
  UniqueFd stop_;
  Read read_;
  NextDue next_due_;
  std::jthread thread_;
};

}  // namespace lvmd::reconciler::directory
