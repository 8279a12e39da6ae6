// Creates file systems.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"

namespace lvmd::filesystem {

// Runs mkfs on a device, which the caller must have checked to be blank. `type` is one of
// fs_types::all(). Without `uuid`, mkfs chooses a random UUID. Blocks until mkfs exits, and mkfs
// continues if the calling process dies. `options` follow lvmd's own, and so override them.
//
// Returns FailedPrecondition, without writing anything, if the device is too small or mkfs is not
// installed. If mkfs fails, wipes the device again and returns Internal with the end of the output
// of mkfs. Error::rollback is set if wiping fails too.
[[nodiscard]] Status make_filesystem(const std::string& device_path, std::string_view type,
                                     const std::optional<std::string>& uuid = std::nullopt,
                                     std::span<const std::string> options = {});

}  // namespace lvmd::filesystem
