// Parses one segment of a logical volume: a range of extents with the same mapping.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/metadata/config_tree.hpp"
#include "lvmd/lvm/metadata/pv_table.hpp"
#include "lvmd/lvm/metadata/volume_group_metadata.hpp"

namespace lvmd::metadata {

// A reference from a segment to another LV.
struct Reference {
  std::string name;
  // The role that the referenced LV gets, if any, such as kRaidImage.
  std::optional<LvTrait> assigned_trait;
  // True if a missing PV of the referenced LV also makes the segment's LV partial (incomplete).
  bool needed = true;
};

struct Segment {
  LvKind kind = LvKind::kPlain;
  // The type as lvs shows it, for example "linear" for a striped segment with one stripe.
  std::string type;
  std::uint64_t start = 0;
  std::uint64_t extents = 0;
  // The part of `extents` that is reserved for a RAID reshape. The volume's size excludes it.
  std::uint64_t reshape_extents = 0;
  // The traits that this segment gives to its own LV.
  LvTraits traits;
  // The LVs that the segment refers to, in the order in which LVM checks them for missing PVs.
  std::vector<Reference> references;
  // LvMetadata documents the following fields.
  std::uint32_t stripes = 1;
  std::string pool;
  std::string origin;
  std::vector<std::string> images;
  std::vector<std::string> raid_metadata;
  bool zeroes_blocks = false;
  std::uint64_t transaction_id = 0;
  bool has_messages = false;
  // The number of extents by the index of the PV.
  std::map<std::uint32_t, std::uint64_t> pv_extents;
  // Only for kSnapshotPair: the copy-on-write snapshot, and whether it is merging into its origin.
  std::string cow;
  bool merging = false;
};

// Parses a segment and records its extents as used in `pvs`. Does not resolve references to other
// LVs. Returns Unimplemented for the types vdo, vdo-pool and integrity, for an unknown type or
// flag, and for extents beyond the end of a PV.
[[nodiscard]] Result<Segment> parse_segment(const ConfigSection& section, PvTable& pvs);

}  // namespace lvmd::metadata
