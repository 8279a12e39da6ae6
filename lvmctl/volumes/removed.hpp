// The commands for removed volumes that lvmd still keeps [P-KEEP-2, P-KEEP-6, P-KEEP-7].
#pragma once

#include <string>
#include <vector>

#include "lvmctl/host/daemon.hpp"

namespace lvmd::cli {

struct RemovedVolume {
  std::string volume_group;
  v1::RemovedVolume status;
};

// Finds a removed volume by its ID, its former NAME or VG/NAME, or NAMESPACE/CLAIM. Returns
// NotFound, or InvalidArgument if several match. Is pure.
[[nodiscard]] Result<RemovedVolume> find_removed(const v1::NodeStatus& node,
                                                 const std::string& name);

// Returns a sentence that says how to undo the removal of `volume`, or "" if it is not kept.
[[nodiscard]] std::string how_to_undo(const v1::NodeStatus& node, const Volume& volume);

// Prints those of the class, or all if it is empty.
void print_removed(const v1::NodeStatus& node, const std::string& device_class, Format format);

struct RemovedOptions {
  std::vector<std::string> volumes;
  std::string new_name;
  bool all = false;
  bool yes = false;
};
[[nodiscard]] Status undelete_volumes(const GlobalOptions& global, const RemovedOptions& options);
[[nodiscard]] Status release_volumes(const GlobalOptions& global, const RemovedOptions& options);

}  // namespace lvmd::cli
