// Detects changes of LVM metadata: inotify reports when a process closes a PV opened for writing.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::devmapper {

struct ChangedPaths {
  std::set<std::string> paths;
  // Paths that are no longer watched, for example because the device node is gone. The caller
  // should query LVM for the devices again.
  std::set<std::string> gone;
};

// Needs read access to the device nodes. Not thread-safe.
class PvWatch {
 public:
  [[nodiscard]] static Result<PvWatch> open();

  // Returns a descriptor for poll() that is readable when drain() has results. Do not read from it.
  [[nodiscard]] int fd() const { return inotify_.get(); }

  // Replaces the set of watched paths, without losing events for the paths that stay. If some paths
  // cannot be watched, watches the others and returns the first error.
  [[nodiscard]] Status watch(std::span<const std::string> paths);

  // Returns the paths that changed since the last call, without blocking. If the kernel has dropped
  // events, reports all watched paths as changed.
  [[nodiscard]] Result<ChangedPaths> drain();

 private:
  explicit PvWatch(UniqueFd inotify) : inotify_(std::move(inotify)) {}

  UniqueFd inotify_;
  // Several paths can lead to the same node, which has one inotify watch.
  std::map<std::string, int> watch_by_path_;
};

}  // namespace lvmd::devmapper
