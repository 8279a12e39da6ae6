// A full copy is a clone on another node or in another class. It is the target of a move whose
// source is a temporary clone [C-COPY-1].
#pragma once

#include <string>

#include "csi_controller/service/waiter.hpp"

namespace lvmd::controller {

// Turns the object of a clone into that of a full copy.
[[nodiscard]] NewObject as_full_copy(NewObject clone);

[[nodiscard]] inline bool is_full_copy(const api::LogicalVolume& object) {
  return object.annotations.contains(api::kCopyOfAnnotation);
}

// Creates the temporary clone for `copy`, whose volume must exist, or removes it when the copy is
// complete. The outcome is nullopt until then, and an error if the copy cannot succeed. The outer
// errors are those of the store.
[[nodiscard]] Result<RequestOutcome> continue_full_copy(ObjectStore& store,
                                                        const api::LogicalVolume& copy);

}  // namespace lvmd::controller
