// Makes the calls of the tenants, which are written in Python and have no gRPC library.
#pragma once

#include <iosfwd>

namespace lvmd::torture {

// Reads JSON lines {socket, method, request} until the input ends, makes each call, and writes a
// line {code, message, response}. `method` is the full name of a unary method, such as
// "csi.v1.Node.NodeStageVolume". Returns false after a line that describes no such call.
[[nodiscard]] bool relay(std::istream& calls, std::ostream& answers);

}  // namespace lvmd::torture
