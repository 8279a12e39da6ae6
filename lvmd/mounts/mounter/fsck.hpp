// Repairs the file system of a volume for `lvmctl repair` [P-DISK-7].
#pragma once

#include <span>

namespace lvmd::mounts::mounter {

// The main() of lvmd-fsck, which only lvmctl starts:
//
//   lvmd-fsck VG NAME MAJOR MINOR RECORDED_FS_TYPE discard|keep|unlock
//
// Standard input has the passphrase if the volume is encrypted, and is otherwise empty. Mount
// operations of the volume return Aborted while it runs.
[[nodiscard]] int run_fsck(std::span<char* const> arguments);

}  // namespace lvmd::mounts::mounter
