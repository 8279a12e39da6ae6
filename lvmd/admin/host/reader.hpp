// Reads the host for the planners, with lvmd's device filter and parser, so that nothing stems from
// the content of a volume [P-STATE-13]. The functions need root, block, and work while lvmd is
// down. They change nothing but the records of arrays.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "lib/base/run_program.hpp"
#include "lvmd/admin/plan/disk_plan.hpp"
#include "lvmd/admin/plan/state.hpp"

namespace lvmd::admin {

struct Query {
  std::string volume_group;
  // All classes of lvmd.yaml.
  std::vector<model::DeviceClass> classes{};
  // The paths for GroupState::disks.
  std::vector<std::string> disks{};
  // Also read the segments and the geometry.
  bool with_layout = false;
  // Selects the LVs whose users are read.
  std::function<bool(const model::LogicalVolume&)> with_users{};
};

// Returns FailedPrecondition if a volume group of this name exists, but lvmd would not use it, for
// example because lvmd has recorded another UUID.
[[nodiscard]] Result<GroupState> read_state(const Query& query);

// Reads the records of all PVs that the group has ever had.
[[nodiscard]] std::vector<RecordedPv> read_recorded_pvs(const std::string& volume_group);

// The file that exists while a former member of an array is erased.
[[nodiscard]] std::filesystem::path erasure_marker(const std::string& member_id);

// The file that exists after `disk choose` has chosen another member instead of this one. It no
// longer applies after md has copied the whole array to the disk, which then has a new id.
[[nodiscard]] std::filesystem::path divergence_marker(const std::string& member_id);

// Names the mounts and the processes that use an LV or its dm-crypt mapping. Empty if there are
// none.
[[nodiscard]] std::string describe_users(dev_t volume);

// Describes the devices of tenants that LVM reads when it runs without lvmd's filter.
[[nodiscard]] Result<std::vector<std::string>> read_exposed_devices();

// Runs an LVM command that changes nothing on all devices of the host, without LVM's locks.
[[nodiscard]] Result<ProgramOutput> query_lvm(const std::vector<std::string>& command);

// Returns a warning if the file system of kLoopFile has no room for the file's holes, or "".
[[nodiscard]] std::string loop_file_shortage();

}  // namespace lvmd::admin
