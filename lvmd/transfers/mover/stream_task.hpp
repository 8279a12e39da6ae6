// Connects the stream of a move (move_stream.hpp) to a volume and to the client's socket.
#pragma once

#include "internal/transfer.pb.h"
#include "lvmd/transfers/mover/program.hpp"
#include "lvmd/transfers/mover/step_result.hpp"

namespace lvmd::transfers::mover {

// Sends or receives one round of a move [P-MOVE-4]. Enters the sandbox itself.
[[nodiscard]] StepResult<void> run_stream(const internal::MoverJob& job, Supervision& supervision);

}  // namespace lvmd::transfers::mover
