// The archive of `lvmctl doctor --bundle`.
#pragma once

#include <string>

#include "lib/base/result.hpp"
#include "lib/cli/options.hpp"

namespace lvmd::cli {

// Writes `path`, a .tar.gz that only its owner can read, with `findings`, lvmd.yaml, the journal
// and the state of LVM and device-mapper. Returns AlreadyExists instead of overwriting.
[[nodiscard]] Status write_bundle(const GlobalOptions& global, const std::string& path,
                                  const std::string& findings);

// Returns the YAML document without comments, and without the values of keys that lvmd.yaml(5) does
// not have. People keep secrets in both, although lvmd needs none there.
[[nodiscard]] std::string redact_config(const std::string& text);

}  // namespace lvmd::cli
