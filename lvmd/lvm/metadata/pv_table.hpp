// Tracks which extents of each PV are in use while the metadata text of a volume group is parsed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/metadata/config_tree.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::metadata {

class PvTable {
 public:
  // Adds a PV that has `extents` extents. PVs get indexes in the order of the calls, from 0. `key`
  // is the PV's name in the metadata, such as "pv0". Returns false if the key already exists.
  [[nodiscard]] bool add(const std::string& key, std::uint64_t extents);

  [[nodiscard]] bool has(std::string_view key) const { return index_by_key_.contains(key); }

  // Records that `segment` uses `count` extents from `start` on the PV `key`. Returns the index of
  // the PV, or Unimplemented (unsupported metadata) if the PV does not exist or is too small.
  [[nodiscard]] Result<std::size_t> record_used(const ConfigSection& segment, std::string_view key,
                                                std::uint64_t start, std::uint64_t count);

  // Sets the free extents of each PV in `volumes`, which must be in the order of the add() calls.
  // Returns Unimplemented if two segments use the same extent.
  [[nodiscard]] Status compute_free_extents(std::vector<model::PhysicalVolume>& volumes) const;

 private:
  struct Area {
    std::uint64_t start = 0;
    std::uint64_t count = 0;
  };
  struct Usage {
    std::uint64_t extents = 0;
    std::vector<Area> used;
  };

  std::map<std::string, std::size_t, std::less<>> index_by_key_;
  std::vector<Usage> usage_;
};

}  // namespace lvmd::metadata
