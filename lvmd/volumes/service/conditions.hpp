// Joins the state of a volume group with the recorded faults of its volumes [P-COND-1]. The
// functions are thread-safe, and wait for no disk.
#pragma once

#include <optional>
#include <string>

#include "lvmd/model/condition.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes {

[[nodiscard]] model::Condition current_condition(const model::VolumeGroup& group,
                                                 const model::LogicalVolume& lv);

// Like current_condition(), for lists and totals. Returns nullopt for pools and their parts, and
// for volumes that are being erased or may be inactive on purpose. While the group `is_changing`,
// any volume may be.
[[nodiscard]] std::optional<model::Condition> reported_condition(const model::VolumeGroup& group,
                                                                 const model::LogicalVolume& lv,
                                                                 bool is_changing);

}  // namespace lvmd::volumes
