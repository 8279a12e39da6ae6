// Searches a device for a volume group's metadata. Uses a child process, because reads may hang.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <string>
#include <vector>

namespace lvmd::volumes::observer {

// Not thread-safe.
class GroupSearch {
 public:
  explicit GroupSearch(std::string volume_group) : volume_group_(std::move(volume_group)) {}

  static constexpr std::chrono::milliseconds kTimeout{500};
  // Returns true if the device has the metadata or cannot be read within kTimeout. A workload
  // controls the contents of its volume, so a device on top of such a volume is not read and
  // returns false. A device on top of an LV with an unknown owner is not read either, and returns
  // true.
  [[nodiscard]] bool may_have_metadata(const std::string& path);

 private:
  void reap();

  std::string volume_group_;
  // Child processes that were killed but are still blocked in a read.
  std::vector<pid_t> hanging_;
};

}  // namespace lvmd::volumes::observer
