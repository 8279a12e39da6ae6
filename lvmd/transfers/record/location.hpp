// Validates the location and the options of a restic repository [P-XFER-18]. In each function,
// `field` is the name of the request field, for the error message.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::transfers {

// `roots` are the directories that may contain local repositories (`transfers.local-roots` in
// lvmd.yaml). Returns InvalidArgument for a local path that is not strictly below one of them, and
// accepts any remote location. Call check_location() first, because it rejects ".." in a path.
[[nodiscard]] Status check_below_roots(std::string_view field, std::string_view location,
                                       std::span<const std::string> roots);

// Returns true if the location is an absolute path.
[[nodiscard]] bool is_local(std::string_view location);

// Accepts "s3:…", "rest:http(s)://…/" and absolute paths without empty, `.` or `..` components.
// Rejects URLs with a user, password, space or control character. Rejects restic's other backends,
// which run host programs or need secrets that `Credentials` lacks. Returns InvalidArgument with
// `field`; the message never quotes a location that may contain a password.
[[nodiscard]] Status check_location(std::string_view field, std::string_view location);

// Accepts only those extended options of restic (-o) that name neither a program nor a file.
// Otherwise returns InvalidArgument with `field` and the allowed options.
[[nodiscard]] Status check_option(std::string_view field, std::string_view name,
                                  std::string_view value);

}  // namespace lvmd::transfers
