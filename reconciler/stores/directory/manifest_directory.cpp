#include "reconciler/stores/directory/manifest_directory.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

#include "lib/base/unique_c.hpp"
#include "lib/base/unique_fd.hpp"
#include "reconciler/stores/directory/files.hpp"

namespace lvmd::reconciler::directory {
namespace {

constexpr std::size_t kMaxFileSize = std::size_t{1} << 20U;  // [R-DOC-2]

bool is_manifest_name(std::string_view name) {
  return !name.starts_with('.') && (name.ends_with(".yaml") || name.ends_with(".yml"));
}

// Sorted, so that messages do not depend on the file system's order.
Result<std::vector<std::string>> list_manifest_files(int directory) {
  // fdopendir takes over its descriptor, and the caller's descriptor is still needed.
  UniqueFd copy{::fcntl(directory, F_DUPFD_CLOEXEC, 0)};
  const UniqueC<DIR, &::closedir> stream{copy ? ::fdopendir(copy.get()) : nullptr};
  if (!stream) return fail_errno(errno, "listing the directory");
  static_cast<void>(copy.release());
  std::vector<std::string> names;
  while (true) {
    errno = 0;
    // No other thread uses this stream, so readdir is safe.
    const dirent* entry = ::readdir(stream.get());  // NOLINT(concurrency-mt-unsafe)
    if (entry == nullptr) break;
    if (is_manifest_name(entry->d_name) && entry->d_type != DT_DIR)
      names.emplace_back(entry->d_name);
  }
  if (errno != 0) return fail_errno(errno, "listing the directory");
  std::ranges::sort(names);
  return names;
}

// A file can be removed between listing and reading.
bool is_gone(int directory, const std::string& name) {
  struct stat status{};
  return ::fstatat(directory, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
}

void read_manifest_file(int directory, const std::string& name, DirectoryScan& reading) {
  const auto text = read_file(directory, name, kMaxFileSize);
  if (!text && is_gone(directory, name)) return;
  ++reading.file_count;
  if (!text) {
    reading.problems.push_back({.name = name, .message = text.error().message});
    return;
  }
  auto parsed = parse_manifest_file(name, *text);
  if (!parsed) {
    reading.problems.push_back(std::move(parsed.error()));
    return;
  }
  std::ranges::move(parsed->manifests, std::back_inserter(reading.manifests));
  if (parsed->skipped > 0) reading.skipped_in.push_back(name);
}

// Returns nullopt and sets errno on failure.
std::optional<DirectoryIdentity> identify(int directory) {
  struct statx status{};
  if (::statx(directory, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, &status) != 0)
    return std::nullopt;
  DirectoryIdentity identity{.device = ::makedev(status.stx_dev_major, status.stx_dev_minor),
                             .inode = status.stx_ino};
  constexpr std::uint64_t kNanoseconds = 1'000'000'000;
  if ((status.stx_mask & STATX_BTIME) != 0 && status.stx_btime.tv_sec > 0)
    identity.birth_time = static_cast<std::uint64_t>(status.stx_btime.tv_sec) * kNanoseconds +
                          status.stx_btime.tv_nsec;
  return identity;
}

UniqueFd open_directory(const std::string& path) {
  return UniqueFd{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
}

}  // namespace

bool is_same_directory(const DirectoryIdentity& a, const DirectoryIdentity& b) {
  if (a.birth_time != 0 && b.birth_time != 0) return a.birth_time == b.birth_time;
  const bool are_anonymous = ::gnu_dev_major(a.device) == 0 && ::gnu_dev_major(b.device) == 0;
  return a.inode == b.inode && (a.device == b.device || are_anonymous);
}

DirectoryScan read_directory(const std::string& path) {
  DirectoryScan reading;
  const UniqueFd directory = open_directory(path);
  const auto identity = directory ? identify(directory.get()) : std::nullopt;
  if (!identity) {
    reading.unreadable =
        errno_error(errno, fmt::format("manifest directory {} cannot be read", path));
    return reading;
  }
  const auto names = list_manifest_files(directory.get());
  if (!names) {
    reading.unreadable = make_error(names.error().code, "manifest directory {} cannot be read: {}",
                                    path, names.error().message);
    return reading;
  }
  reading.identity = *identity;
  reading.has_marker = ::faccessat(directory.get(), kMarkerFile, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
  for (const std::string& name : *names) read_manifest_file(directory.get(), name, reading);
  return reading;
}

Status create_marker_file(const std::string& path) {
  const UniqueFd directory = open_directory(path);
  if (!directory) return fail_errno(errno, fmt::format("opening directory {}", path));
  const UniqueFd marker{
      ::openat(directory.get(), kMarkerFile, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644)};
  // A read-only directory may already contain the marker file.
  if (!marker && ::faccessat(directory.get(), kMarkerFile, F_OK, AT_SYMLINK_NOFOLLOW) != 0)
    return fail_errno(errno, fmt::format("creating the marker file {}/{}", path, kMarkerFile));
  if (::fsync(directory.get()) != 0)
    return fail_errno(errno, fmt::format("syncing directory {}", path));
  return {};
}

}  // namespace lvmd::reconciler::directory
