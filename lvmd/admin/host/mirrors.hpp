// Waits for md's copies, and scrubs md's arrays and LVM's RAID volumes. The functions need root,
// block, and show their progress. step.hpp describes the actions.
#pragma once

#include <optional>

#include "lvmd/admin/plan/state.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

// Returns the share of md's current work that is done, from 0 to 1.
[[nodiscard]] std::optional<double> progress_of(const model::Array& array);

// Interrupts a running check.
[[nodiscard]] Status wait_for_array(const model::Array& array);
[[nodiscard]] Status scrub_array(const model::Array& array, bool repairs);
[[nodiscard]] Status scrub_legs(const GroupState& state, const action::ScrubLegs& scrub);
[[nodiscard]] Status record_scrub(const GroupState& state);

}  // namespace lvmd::admin
