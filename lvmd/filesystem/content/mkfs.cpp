#include "lvmd/filesystem/content/mkfs.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <vector>

#include "lib/base/run_program.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/content/signatures.hpp"

namespace lvmd::filesystem {
namespace {

constexpr off_t kMiB = off_t{1} << 20;

std::vector<std::string> command(const std::string& device, const fs_types::FsType& type,
                                 const std::optional<std::string>& uuid,
                                 std::span<const std::string> options) {
  std::string words = fmt::format("mkfs.{} -q {}", type.name, type.mkfs_options);
  if (uuid) words += fmt::format(" {}", type.mkfs_uuid_option);
  std::vector<std::string> arguments;
  for (const auto word : std::views::split(words, ' '))
    arguments.emplace_back(word.begin(), word.end());
  if (uuid) arguments.back() += *uuid;
  arguments.insert(arguments.end(), options.begin(), options.end());
  arguments.push_back(device);
  return arguments;
}

Status zero(int fd, const std::string& path, off_t begin, off_t end) {
  const std::vector<char> zeros(static_cast<std::size_t>(end - begin));
  const ssize_t written = ::pwrite(fd, zeros.data(), zeros.size(), begin);
  if (written != end - begin)
    return fail_errno(written < 0 ? errno : EIO, fmt::format("write to {}", path));
  return {};
}

// A failed mkfs can leave the volume neither blank nor formatted.
Status clear(const std::string& path, off_t size) {
  {
    const UniqueFd fd{::open(path.c_str(), O_RDWR | O_EXCL | O_CLOEXEC)};
    if (!fd) return fail_errno(errno, fmt::format("open {} for writing", path));
    RETURN_IF_ERROR(zero(fd.get(), path, 0, std::min(size, kMiB)));
    RETURN_IF_ERROR(zero(fd.get(), path, std::max(size - kMiB, off_t{0}), size));
  }
  return make_blank(path);
}

Result<off_t> size_of(const std::string& path) {
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, fmt::format("open {}", path));
  const off_t size = ::lseek(fd.get(), 0, SEEK_END);
  if (size < 0) return fail_errno(errno, fmt::format("get the size of {}", path));
  return size;
}

}  // namespace

Status make_filesystem(const std::string& device_path, std::string_view type,
                       const std::optional<std::string>& uuid,
                       std::span<const std::string> options) {
  const auto* const kind = fs_types::find(type);
  if (kind == nullptr)
    return fail(Code::kInvalidArgument, "lvmd cannot create a file system of type \"{}\"", type);
  ASSIGN_OR_RETURN(const auto size, size_of(device_path));
  // Checked here, so that mkfs has not written anything.
  if (size < kind->min_mkfs_mib * kMiB)
    return fail(Code::kFailedPrecondition,
                "{} has {} MiB, but {} needs at least {} MiB: expand the volume", device_path,
                size / kMiB, type, kind->min_mkfs_mib);

  const std::vector<std::string> program = command(device_path, *kind, uuid, options);
  ASSIGN_OR_RETURN(const auto done, run_to_completion(program));
  if (done.status.succeeded()) return {};
  Error failed = make_error(Code::kInternal, "{} on {} {}: {}", program.front(), device_path,
                            describe(done.status), done.output);
  if (auto cleared = clear(device_path, size); !cleared) failed.rollback = cleared.error().message;
  return std::unexpected(std::move(failed));
}

}  // namespace lvmd::filesystem
