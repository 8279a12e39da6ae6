#include "lvmd/probe/blankness.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <string_view>

#include "lvmd/base/files.hpp"
#include "lvmd/base/unique_fd.hpp"
#include "lvmd/probe/signatures.hpp"

namespace lvmd::probe {

Result<std::optional<NotBlank>> why_not_blank(const std::string& device_path,
                                              bool may_hold_old_data) {
  // On a block device O_EXCL fails while a mount or another exclusive opener holds it.
  const UniqueFd fd{::open(device_path.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)};
  if (!fd && errno == EBUSY)
    return NotBlank{.why = "it is mounted, or another program has it open exclusively",
                    .in_use = true};
  if (!fd) return fail_errno(errno, fmt::format("open {}", device_path));
  ASSIGN_OR_RETURN(const auto found, leading_signatures(device_path));
  if (!found.empty())
    return NotBlank{.why = fmt::format("it has the signature {} at {}", found.front().type,
                                       found.front().offset)};
  ASSIGN_OR_RETURN(const auto start, read_at(fd.get(), 0, may_hold_old_data ? 4096 : kBlankStart,
                                             fmt::format("read {}", device_path)));
  if (!std::ranges::all_of(start, [](char c) { return c == '\0'; }))
    return NotBlank{.why = "its first MiB is not all zeros"};
  return std::nullopt;
}

Result<std::string> find_backup_superblock(int fd, const std::string& path) {
  using namespace std::string_view_literals;
  struct Copy {
    std::string_view type;
    std::uint64_t offset;
    std::string_view magic;
  };
  const off_t end = ::lseek(fd, 0, SEEK_END);
  if (end < 0) return fail_errno(errno, fmt::format("size of {}", path));
  const auto size = static_cast<std::uint64_t>(end);
  // ext4: block group 1, with blocks of 1 KiB and 4 KiB; "no limit of mounts" precedes the magic
  // number. XFS has 4, 8, 16 or 32 allocation groups, so one of them begins at a quarter.
  constexpr auto kExt4 = "\xff\xff\x53\xef"sv;
  for (const auto& [type, offset, magic] :
       {Copy{"ext4", (8U << 20U) + 1024 + 0x36, kExt4}, Copy{"ext4", (128U << 20U) + 0x36, kExt4},
        Copy{"btrfs", (64U << 20U) + 0x40, "_BHRfS_M"}, Copy{"xfs", size / 4, "XFSB"}}) {
    ASSIGN_OR_RETURN(const auto found,
                     read_at(fd, offset, magic.size(), fmt::format("read {}", path)));
    if (found == magic) return std::string{type};
  }
  // A small ext4 has no second superblock, and an XFS that was expanded or aligned to stripes has
  // it elsewhere. Near the start are the root directory of ext4 (inode 2, named "."), and the free
  // space and inode trees of XFS.
  constexpr auto kRootDirectory = "\x02\0\0\0\x0c\0\x01\x02.\0\0\0\x02\0\0\0"sv;
  ASSIGN_OR_RETURN(const auto start,
                   read_at(fd, 0, 16 * kBlankStart, fmt::format("read {}", path)));
  for (std::size_t at = 1024; at < start.size(); at += 1024) {
    const std::string_view block = std::string_view{start}.substr(at);
    if (block.starts_with(kRootDirectory)) return "ext4";
    for (const std::string_view magic : {"AB3B", "AB3C", "IAB3", "ABTB", "ABTC", "IABT", "XAGF"})
      if (block.starts_with(magic)) return "xfs";
  }
  return "";
}

}  // namespace lvmd::probe
