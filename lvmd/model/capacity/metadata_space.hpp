// Checks the free space in the metadata areas of a volume group [P-CREATE-10]. LVM stores the
// metadata of all volumes as one text, which must fit into the smallest area.
#pragma once

#include <span>
#include <string>

#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// The minimum number of bytes that a new volume without tags adds to the metadata.
inline constexpr Bytes kMinVolumeMetadataBytes{240};

// Lower and upper bound for the bytes that a new volume with these tags adds to the metadata.
// `areas` is the number of its stripes or RAID images.
[[nodiscard]] Bytes min_metadata_bytes(std::span<const std::string> tags);
[[nodiscard]] Bytes max_metadata_bytes(std::span<const std::string> tags, std::uint32_t areas);

// Returns ResourceExhausted if the metadata cannot grow by `added`. OK if the free space is
// unknown.
[[nodiscard]] Status check_metadata_space(const VolumeGroup& group, Bytes added);

// True if less than 10 % of the metadata space is free.
[[nodiscard]] bool is_metadata_nearly_full(const VolumeGroup& group);

}  // namespace lvmd::model
