// Finds out whether a mount without recovery would show all data of a file system.
#pragma once

#include <string_view>

namespace lvmd::probe {

// True if the journal of the ext4, xfs or btrfs on the device `fd` holds no unapplied changes: the
// file system was unmounted or frozen. False also if the journal cannot be read or understood.
// Only reads, a few MiB at most, and trusts nothing that it reads.
[[nodiscard]] bool is_journal_clean(int fd, std::string_view fs_type);

}  // namespace lvmd::probe
