#include "lvmd/filesystem/content/signatures.hpp"

#include <blkid/blkid.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <new>
#include <string_view>

#include "lib/base/files.hpp"
#include "lib/base/unique_c.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/fs_types/fs_type.hpp"

namespace lvmd::filesystem {

Result<std::optional<NotBlank>> find_not_blank_reason(const std::string& device_path,
                                                      bool may_hold_old_data) {
  // On a block device O_EXCL fails while a mount or another exclusive opener holds it.
  const UniqueFd fd{::open(device_path.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)};
  if (!fd && errno == EBUSY)
    return NotBlank{.reason = "it is mounted, or another process has it open exclusively",
                    .in_use = true};
  if (!fd) return fail_errno(errno, fmt::format("open {}", device_path));
  ASSIGN_OR_RETURN(const auto found, leading_signatures(device_path));
  if (!found.empty())
    return NotBlank{.reason = fmt::format("it has the signature {} at offset {}",
                                          found.front().type, found.front().offset)};
  ASSIGN_OR_RETURN(const auto start,
                   read_at(fd.get(), 0, may_hold_old_data ? 4096 : kBlankPrefixBytes,
                           fmt::format("read {}", device_path)));
  if (!std::ranges::all_of(start, [](char c) { return c == '\0'; }))
    return NotBlank{.reason = "its first MiB is not all zeros"};
  return std::nullopt;
}

Result<std::string> find_backup_superblock(int fd, const std::string& path) {
  const off_t end = ::lseek(fd, 0, SEEK_END);
  if (end < 0) return fail_errno(errno, fmt::format("get the size of {}", path));
  const auto size = static_cast<std::uint64_t>(end);
  const std::string what = fmt::format("read {}", path);
  for (const fs_types::FsType* type : fs_types::all())
    for (const auto& [offset, magic] : type->backup_superblocks(size)) {
      ASSIGN_OR_RETURN(const auto found, read_at(fd, offset, magic.size(), what));
      if (found == magic) return std::string{type->name};
    }
  ASSIGN_OR_RETURN(const auto start, read_at(fd, 0, 16 * kBlankPrefixBytes, what));
  for (std::size_t at = 1024; at < start.size(); at += 1024)
    for (const fs_types::FsType* type : fs_types::all())
      for (const std::string_view magic : type->block_magics)
        if (start.compare(at, magic.size(), magic) == 0) return std::string{type->name};
  return "";
}

namespace {

using Probe = UniqueC<std::remove_pointer_t<blkid_probe>, &blkid_free_probe>;

// ZFS has 512 signatures, other formats a few. More mean that another process is writing.
constexpr int kMaxSignatures = 1024;

// libblkid's return values.
constexpr int kFound = 0;
constexpr int kNothingFound = 1;

Result<Probe> make_probe(int fd, const std::string& path) {
  Probe probe{blkid_new_probe()};
  if (!probe) throw std::bad_alloc{};
  if (blkid_probe_set_device(probe.get(), fd, 0, 0) != 0)
    return fail(Code::kInternal, "{}: libblkid cannot probe the device", path);
  blkid_probe_enable_superblocks(probe.get(), 1);
  blkid_probe_set_superblocks_flags(probe.get(), BLKID_SUBLKS_TYPE | BLKID_SUBLKS_USAGE |
                                                     BLKID_SUBLKS_UUID | BLKID_SUBLKS_MAGIC |
                                                     BLKID_SUBLKS_BADCSUM);
  blkid_probe_enable_partitions(probe.get(), 1);
  // Finds a GPT whose protective MBR is missing.
  blkid_probe_set_partitions_flags(probe.get(), BLKID_PARTS_MAGIC | BLKID_PARTS_FORCE_GPT);
  return probe;
}

std::optional<std::string> value_of(blkid_probe probe, const char* name) {
  const char* data = nullptr;
  // The returned length would include the terminating NUL.
  if (blkid_probe_lookup_value(probe, name, &data, nullptr) != 0) return std::nullopt;
  return std::string{data};
}

Signature found_signature(blkid_probe probe) {
  Signature signature;
  std::optional<std::string> offset;
  if (auto type = value_of(probe, "TYPE")) {
    signature.type = *std::move(type);
    signature.usage = value_of(probe, "USAGE").value_or("other");
    signature.uuid = value_of(probe, "UUID").value_or("");
    offset = value_of(probe, "SBMAGIC_OFFSET");
  } else if (auto table = value_of(probe, "PTTYPE")) {
    signature.type = *std::move(table);
    signature.usage = "partition table";
    offset = value_of(probe, "PTMAGIC_OFFSET");
  }
  if (offset) std::from_chars(offset->data(), offset->data() + offset->size(), signature.offset);
  return signature;
}

template <typename Visit>
Status for_each_signature(blkid_probe probe, const std::string& path, Visit visit) {
  for (int count = 0; count < kMaxSignatures; ++count) {
    const int found = blkid_do_probe(probe);
    if (found == kNothingFound) return {};
    if (found != kFound) return fail(Code::kInternal, "{}: libblkid cannot read the device", path);
    RETURN_IF_ERROR(visit(found_signature(probe)));
  }
  return fail(Code::kInternal,
              "{} has at least {} signatures: another process may be writing to it", path,
              kMaxSignatures);
}

Result<std::vector<Signature>> find_all(int fd, const std::string& path) {
  ASSIGN_OR_RETURN(auto probe, make_probe(fd, path));
  std::vector<Signature> result;
  auto done = for_each_signature(probe.get(), path, [&result](Signature signature) -> Status {
    result.push_back(std::move(signature));
    return {};
  });
  RETURN_IF_ERROR(done);
  return result;
}

Status zero_start(int fd, const std::string& path) {
  const off_t size = ::lseek(fd, 0, SEEK_END);
  if (size < 0) return fail_errno(errno, fmt::format("get the size of {}", path));
  const std::string zeros(std::min(static_cast<std::size_t>(size), kBlankPrefixBytes), '\0');
  return write_all_at(fd, zeros, 0, fmt::format("write to {}", path));
}

}  // namespace

Result<std::vector<Signature>> signatures(const std::string& device_path) {
  const UniqueFd fd{::open(device_path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, fmt::format("open {}", device_path));
  return find_all(fd.get(), device_path);
}

Result<std::vector<Signature>> leading_signatures(const std::string& device_path) {
  auto found = signatures(device_path);
  if (found)
    std::erase_if(*found, [](const Signature& one) { return one.offset >= kBlankPrefixBytes; });
  return found;
}

Status make_blank(const std::string& device_path) {
  const UniqueFd fd{::open(device_path.c_str(), O_RDWR | O_EXCL | O_CLOEXEC)};
  if (!fd && errno == EBUSY)
    return fail(Code::kFailedPrecondition, "{} is in use, so its signatures cannot be wiped",
                device_path);
  if (!fd) return fail_errno(errno, fmt::format("open {} for writing", device_path));
  RETURN_IF_ERROR(zero_start(fd.get(), device_path));
  ASSIGN_OR_RETURN(auto probe, make_probe(fd.get(), device_path));

  bool found = false;
  const auto wipe = [&](const Signature& signature) -> Status {
    found = true;
    // Overwrites the magic number. The next step looks for the same format again.
    if (blkid_do_wipe(probe.get(), 0) == 0) return {};
    return fail(Code::kInternal, "{}: cannot overwrite the signature {} at offset {}", device_path,
                signature.type, signature.offset);
  };
  RETURN_IF_ERROR(for_each_signature(probe.get(), device_path, wipe));
  if (::fsync(fd.get()) != 0) return fail_errno(errno, fmt::format("flush {}", device_path));

  if (!found) return {};
  ASSIGN_OR_RETURN(const auto left, find_all(fd.get(), device_path));
  if (!left.empty())
    return fail(Code::kInternal, "{} still has the signature {} at offset {} after wiping",
                device_path, left.front().type, left.front().offset);
  return {};
}

}  // namespace lvmd::filesystem
