// Moves and erases the data of a disk. The functions need root, block, show their progress, and can
// be repeated after any interruption. step.hpp describes the actions.
#pragma once

#include "lvmd/admin/host/reader.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

[[nodiscard]] Status end_move(const GroupState& state);

// Moves all that the disk can read, and then returns FailedPrecondition if anything is left.
[[nodiscard]] Status move_extents(const Query& query, const action::MoveExtents& move);

// Both need a state with the layout.
[[nodiscard]] Status request_erasure(const GroupState& state,
                                     const action::RequestErasure& request);
[[nodiscard]] Status erase_pv(const GroupState& state, const action::ErasePv& erasure);

[[nodiscard]] Status erase_member(const GroupState& state, const action::EraseMember& erasure);
[[nodiscard]] Status clear_disk(const action::ClearDisk& disk);

}  // namespace lvmd::admin
