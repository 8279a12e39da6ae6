// Parses the metadata text of a volume group (VG). Does no I/O.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/lvm/metadata/config_tree.hpp"
#include "lvmd/lvm/metadata/volume_group_metadata.hpp"

namespace lvmd::metadata {

// Returns true if `text` is metadata of the VG `name`. A metadata text begins with the VG's name.
[[nodiscard]] bool is_metadata_of(std::string_view text, std::string_view name);

// The VG's UUID and sequence number, which identify the newest of several metadata texts.
struct TextSummary {
  std::string id;
  std::uint64_t seqno = 0;
};
[[nodiscard]] Result<TextSummary> summarize(const ConfigTree& tree, const std::string& name);

// Parses the VG `name`. The PVs in the result have no device paths yet. `accepted_system_id` is the
// system ID (lvmsystemid(7)) that LVM on this host accepts for the VG, or empty if there is none.
// Errors:
//   Unavailable    This host may not use the VG: it is exported, clustered or shared (lvmlockd),
//                  or it has the system ID of another host.
//   Unimplemented  The text has an unknown segment type, status or flag, or is malformed. The
//                  caller must read the VG from `lvm fullreport` instead.
[[nodiscard]] Result<VolumeGroupMetadata> parse_group(const ConfigTree& tree,
                                                      const std::string& name,
                                                      std::string_view accepted_system_id);

}  // namespace lvmd::metadata
