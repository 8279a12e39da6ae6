// Repairs the file system of a volume for `lvmctl repair` [P-DISK-7].
#pragma once

#include <span>

namespace lvmd::mounts::mounter {

// The main() of lvmd-fsck, which only lvmd-admin starts:
//
//   lvmd-fsck VG NAME MAJOR MINOR RECORDED_FS_TYPE discard|keep|unlock
//
// With `discard`, the repair may drop what it cannot recover, such as a damaged log. With `keep`,
// it may not. `unlock` only tests the passphrase.
//
// Standard input has the passphrase if the volume is encrypted, and is otherwise empty. Mount
// operations of the volume return Aborted while it runs.
[[nodiscard]] int run_fsck(std::span<char* const> arguments);

}  // namespace lvmd::mounts::mounter
