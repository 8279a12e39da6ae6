// Plans how a removed volume is kept, undeleted and released [P-KEEP-1, P-KEEP-6, P-KEEP-7]. All
// functions are pure.
#pragma once

#include <string>
#include <vector>

#include "lvmd/volumes/worker/plan/plan.hpp"

namespace lvmd::volumes::worker {

// Returns the commands that give `lv` a reserved name and `tag`, which records its removal. They
// can be repeated.
[[nodiscard]] std::vector<lvm::LvmCommand> keep_commands(const model::VolumeGroup& group,
                                                         const model::LogicalVolume& lv,
                                                         const std::string& tag);

// Returns the commands that undo a half-finished removal, or complete an undelete. In both cases
// the LV has its ordinary name, but also the tag of a removal. Returns none for any other LV.
[[nodiscard]] std::vector<lvm::LvmCommand> reinstate_commands(const std::string& group,
                                                              const model::LogicalVolume& lv);

// Returns NotFound unless the group has a kept LV with this UUID.
[[nodiscard]] Result<const model::LogicalVolume*> find_kept(const model::VolumeGroup& group,
                                                            const std::string& id);

// The plan is empty if the volume has already been undeleted under this name.
[[nodiscard]] Result<Plan> plan_undelete(const model::VolumeGroup& group,
                                         const model::ClassCatalog& catalog,
                                         const UndeleteRequest& request);

// Plans the removal of a kept LV, with the erasure that its class demands now.
[[nodiscard]] Result<Plan> plan_release(const model::VolumeGroup& group,
                                        const model::ClassCatalog& catalog,
                                        const model::LogicalVolume& lv);

}  // namespace lvmd::volumes::worker
