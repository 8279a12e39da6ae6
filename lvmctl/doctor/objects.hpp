// Checks before a migration whether lvmd would serve the objects that TopoLVM serves.
#pragma once

#include <vector>

#include "lib/cli/output.hpp"
#include "lvmctl/host/host_config.hpp"

namespace lvmd::cli {

// Returns what lvmd would refuse of TopoLVM's StorageClasses and PersistentVolumes in `list`, a
// list of kubectl. Returns InvalidArgument if it has no such object. Is pure.
[[nodiscard]] Result<std::vector<Mismatch>> problems_of_objects(const Json& list,
                                                                const HostConfig& config);

}  // namespace lvmd::cli
