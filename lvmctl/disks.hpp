// A disk of one of lvmd's volume groups, and the operations that `lvmctl disk` combines. The
// functions need root, block, and are idempotent.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "lvmctl/placement.hpp"
#include "lvmctl/plan.hpp"

namespace lvmd::ctl {

struct Disk {
  std::string volume_group;
  // The UUID of its PV.
  std::string id;
  // As HostConfig::erasure().
  std::string erasure;
  LvmView view;

  // Returns null if the disk is no longer in the group, or the group is missing.
  [[nodiscard]] const LvmPv* pv() const;
  [[nodiscard]] std::string path_of(const std::string& lv) const { return volume_group + "/" + lv; }
  // Updates `view`.
  [[nodiscard]] Status read();
  // Reads the segments of all PVs of the group.
  [[nodiscard]] Result<std::vector<Segment>> segments() const;
};

// Finds a disk by any of its paths, by its serial number or by the beginning of its PV's UUID. Also
// finds a missing or removed disk by the names that it had. Returns NotFound or InvalidArgument.
[[nodiscard]] Result<Disk> find_disk(const HostConfig& config, const std::string& name);

// Returns the PVs other than `source` that may get extents, with the disk `preferred` first.
[[nodiscard]] std::vector<std::string> destinations(const std::vector<LvmPv>& pvs,
                                                    const std::string& source,
                                                    const std::string& preferred);

// Waits for the move that an interrupted lvmctl has left, or aborts it.
[[nodiscard]] Status end_earlier_move(Disk& disk);

// Moves the extents of the disk, except those of the LVs in `staying`, and adds to that set the LVs
// that the disk cannot read. The disk must not be allocatable.
[[nodiscard]] Status move_extents(Disk& disk, const std::string& preferred,
                                  std::set<std::string>& staying);

// Makes lvmd erase those of the extents that are free when the group is complete again, if a class
// demands that.
[[nodiscard]] Status request_erasure(const Disk& disk, const std::vector<Segment>& segments);

// Erases all extents of an attached disk. Returns FailedPrecondition if an LV has any of them.
[[nodiscard]] Status erase_disk(Disk& disk);

}  // namespace lvmd::ctl
