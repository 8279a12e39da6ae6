// Sends successive states of one volume group over a channel. The first frame contains the whole
// volume group. Later frames contain only the volumes that changed, so they stay small. Both ends
// keep the last state, and rely on the channel to deliver every frame in order.
#pragma once

#include <optional>

#include "internal/model.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::ipc {

// Use one writer per channel, and send every message that it returns. Not thread-safe.
class StateWriter {
 public:
  [[nodiscard]] internal::VgState write(model::VgState state);

 private:
  std::optional<model::VolumeGroup> last_;
};

// Use one reader per channel. Not thread-safe.
class StateReader {
 public:
  // Returns InvalidArgument if the frame is invalid or does not apply to the last state. Stop
  // reading the channel then, because later frames may depend on this one.
  [[nodiscard]] Result<model::VgState> read(const internal::VgState& frame);

 private:
  [[nodiscard]] Result<model::VolumeGroup> apply(const internal::VolumeGroupChange& change);

  std::optional<model::VolumeGroup> last_;
};

}  // namespace lvmd::ipc
