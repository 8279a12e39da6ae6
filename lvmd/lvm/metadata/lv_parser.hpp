// Parses the section of one logical volume (LV) in LVM's metadata text.
#pragma once

#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/metadata/config_tree.hpp"
#include "lvmd/lvm/metadata/pv_table.hpp"
#include "lvmd/lvm/metadata/segment_parser.hpp"
#include "lvmd/lvm/metadata/volume_group_metadata.hpp"

namespace lvmd::metadata {

// An LV with its segments. parse_group() later resolves the segments' references to other LVs.
struct ParsedLv {
  LvMetadata lv;
  std::vector<Segment> segments;
};

// Parses the LV and records its extents as used in `pvs`. Returns Unimplemented for an unsupported
// or malformed section.
[[nodiscard]] Result<ParsedLv> parse_lv(std::string_view name, const ConfigSection& section,
                                        PvTable& pvs);

}  // namespace lvmd::metadata
