// Reads the md arrays below a PV from sysfs and from the superblocks of their members, and keeps a
// record of the members on the root disk [P-COND-7, P-COND-8].
//
// md starts a stale member if it finds no other one, and after both have run alone, it takes the
// first that it sees. Only the record tells which member has the last writes.
#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/array.hpp"

namespace lvmd::state {

// Returns the arrays that are, or lie below, the block device, and updates their records. Reads
// each working member, so it blocks while one hangs. Safe against other processes that call it.
[[nodiscard]] std::vector<model::Array> read_arrays(const std::string& device);

// Records that only this member has the current data.
[[nodiscard]] Status record_current_member(const model::Array& array, const std::string& member_id);

struct Superblock {
  // Both are empty if the device has no superblock of this version.
  std::string array_id{};
  std::string member_id{};
  // The member has been part of a degraded array, so it may have writes that the others lack.
  bool ran_degraded = false;
  // False for a spare, and for a member whose rebuild has not ended.
  bool has_copy = false;
};

// `version` is Array::metadata. Reads the device in any case, and returns the error of that.
[[nodiscard]] Result<Superblock> read_superblock(const std::string& device,
                                                 const std::string& version);

// Returns the kernel's names of the physical disks below a directory of sysfs.
[[nodiscard]] std::set<std::string> drives_below(const std::filesystem::path& directory);

}  // namespace lvmd::state
