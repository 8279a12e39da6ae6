#include "lvmd/mounts/mounter/directory.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <string_view>
#include <system_error>
#include <utility>

#include "lib/base/reason.hpp"

namespace lvmd::mounts::mounter {
namespace {

namespace fs = std::filesystem;

struct CloseListing {
  void operator()(DIR* listing) const { ::closedir(listing); }
};

constexpr mode_t kMode = 0755;
constexpr mode_t kFileMode = 0600;
constexpr int kFlags = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;

Failure unusable(const std::string& path, std::string_view problem) {
  return fail(Code::kFailedPrecondition, "{} {}: lvmd cannot use it for a mount", path, problem)
      .because(reason::kTargetUnusable)
      .with(key::kTarget, path);
}

Result<UniqueFd> open_part(int parent, const std::string& name, const std::string& path,
                           Missing missing) {
  UniqueFd fd{::openat(parent, name.c_str(), kFlags)};
  if (!fd && errno == ENOENT && missing != Missing::kLeave) {
    if (::mkdirat(parent, name.c_str(), kMode) != 0 && errno != EEXIST)
      return unusable(path,
                      fmt::format("cannot be created: {}", std::generic_category().message(errno)));
    fd.reset(::openat(parent, name.c_str(), kFlags));
  }
  if (fd) return fd;
  if (errno != ENOTDIR && errno != ELOOP) return fail_errno(errno, path);
  struct stat status{};
  const bool is_link =
      ::fstatat(parent, name.c_str(), &status, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(status.st_mode);
  return unusable(path, is_link ? "is a symbolic link" : "is not a directory");
}

// Checks the descriptor, not the mount table, so that a concurrent mount cannot evade the check.
Status check_not_mounted(int directory, const std::string& path) {
  struct statx status{};
  if (::statx(directory, "", AT_EMPTY_PATH, 0, &status) != 0) return fail_errno(errno, path);
  if ((status.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0) return {};
  return unusable(path, "is a mount point, and a target must not lie inside another mount");
}

// True if only root can replace the entry `path` of its directory.
bool only_root_changes(const fs::path& path) {
  struct stat parent{};
  struct stat entry{};
  if (::stat(path.parent_path().c_str(), &parent) != 0 || ::lstat(path.c_str(), &entry) != 0)
    return false;
  // The group permission bits are also the ACL mask.
  const bool others_write = (parent.st_mode & (S_IWGRP | S_IWOTH)) != 0;
  return parent.st_uid == 0 &&
         (!others_write || ((parent.st_mode & S_ISVTX) != 0 && entry.st_uid == 0));
}

// Follows the link as the kernel does, and checks each step.
Status check_link(const fs::path& link, int depth = 0) {
  constexpr int kMaxDepth = 8;
  std::error_code error;
  const fs::path target = fs::read_symlink(link, error);
  if (error || depth > kMaxDepth || !fs::exists(link, error))
    return unusable(link, "is a dangling symbolic link");
  if (!only_root_changes(link))
    return unusable(link, "is a symbolic link that a user other than root can change");
  fs::path path = target.is_absolute() ? target.root_path() : link.parent_path();
  for (const fs::path& part : target.relative_path()) {
    if (part.empty() || part == ".") continue;
    path /= part;
    if (fs::is_symlink(path, error)) {
      RETURN_IF_ERROR(check_link(path, depth + 1));
    } else if (part != ".." && !only_root_changes(path)) {
      return unusable(
          link,
          fmt::format("is a symbolic link through {}, which a user other than root can replace",
                      path.string()));
    }
  }
  return {};
}

}  // namespace

Status check_links(const std::string& root, const std::string& directory) {
  fs::path path = root;
  for (const std::string& part : filesystem::path_parts(directory.substr(root.size()))) {
    path /= part;
    if (std::error_code missing; fs::is_symlink(path, missing)) RETURN_IF_ERROR(check_link(path));
  }
  return {};
}

Result<std::string> resolved_root(const std::string& root, Missing missing) {
  std::error_code error;
  if (missing == Missing::kCreate) fs::create_directories(root, error);
  const fs::path path = error ? fs::path{} : fs::canonical(root, error);
  if (!error) return path.string();
  return fail(error == std::errc::no_such_file_or_directory ? Code::kNotFound : Code::kInternal,
              "cannot use mount root {}: {}", root, error.message());
}

Result<Entry> open_parent(const filesystem::MountTarget& mount_target, Missing missing) {
  const Missing missing_parent = missing == Missing::kCreateLast ? Missing::kLeave : missing;
  Entry entry{.parent = {}, .name = {}, .fd = {}, .path = mount_target.root};
  // NotFound would mean for the caller that the volume does not exist.
  const auto not_there = [&](const Error& error) -> Failure {
    if (error.code == Code::kNotFound && missing == Missing::kCreateLast)
      return unusable(entry.path, "does not exist, and only kubelet creates it");
    return Failure{error};
  };
  auto root = resolved_root(mount_target.root, missing_parent);
  if (!root) return not_there(root.error());
  entry.path = std::move(*root);
  entry.parent.reset(::open(entry.path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (!entry.parent) return fail_errno(errno, entry.path);
  for (const std::string& part : mount_target.parts) {
    if (!entry.name.empty()) {
      auto next = open_part(entry.parent.get(), entry.name, entry.path, missing_parent);
      if (!next) return not_there(next.error());
      if (!mount_target.crosses_mounts) RETURN_IF_ERROR(check_not_mounted(next->get(), entry.path));
      entry.parent = std::move(*next);
    }
    entry.name = part;
    entry.path += "/" + part;
  }
  return entry;
}

Result<Entry> open_directory(const filesystem::MountTarget& mount_target, Missing missing) {
  auto directory = open_parent(mount_target, missing);
  if (!directory) return directory;
  ASSIGN_OR_RETURN(directory->fd,
                   open_part(directory->parent.get(), directory->name, directory->path, missing));
  return directory;
}

Result<Entry> open_file(const filesystem::MountTarget& mount_target, Missing missing) {
  constexpr int kOpen = O_PATH | O_NOFOLLOW | O_CLOEXEC;
  constexpr int kCreate = O_RDONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC;
  auto file = open_parent(mount_target, missing);
  if (!file) return file;
  const int parent = file->parent.get();
  UniqueFd fd{::openat(parent, file->name.c_str(), kOpen)};
  if (!fd && errno == ENOENT && missing != Missing::kLeave) {
    if (const UniqueFd created{::openat(parent, file->name.c_str(), kCreate, kFileMode)};
        !created && errno != EEXIST)
      return unusable(file->path,
                      fmt::format("cannot be created: {}", std::generic_category().message(errno)));
    fd = UniqueFd{::openat(parent, file->name.c_str(), kOpen)};
  }
  struct stat status{};
  if (!fd || ::fstat(fd.get(), &status) != 0) return fail_errno(errno, file->path);
  file->fd = std::move(fd);
  if (S_ISBLK(status.st_mode)) return file;
  if (!S_ISREG(status.st_mode)) return unusable(file->path, "is not a file");
  if (status.st_size != 0) return unusable(file->path, "is a file that is not empty");
  return file;
}

Result<std::optional<std::string>> any_entry(int directory, const std::string& path,
                                             std::string_view except) {
  // Opens a new descriptor, because reading a directory moves the offset of the descriptor.
  UniqueFd fd{::openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, path);
  const std::unique_ptr<DIR, CloseListing> listing{::fdopendir(fd.get())};
  if (!listing) return fail_errno(errno, path);
  static_cast<void>(fd.release());
  for (;;) {
    errno = 0;
    const dirent* const entry = ::readdir(listing.get());
    if (entry == nullptr && errno != 0) return fail_errno(errno, path);
    if (entry == nullptr) return std::nullopt;
    const std::string_view name{static_cast<const char*>(entry->d_name)};
    if (name != "." && name != ".." && name != except) return std::string{name};
  }
}

Status check_empty(const Entry& directory, const std::string& target) {
  ASSIGN_OR_RETURN(const auto entry, any_entry(directory.fd.get(), directory.path));
  if (!entry) return {};
  return fail(Code::kFailedPrecondition,
              "target {} is not empty: a mount would hide \"{}\" in it; move its content away, or "
              "mount elsewhere",
              target, *entry)
      .because(reason::kTargetNotEmpty)
      .with(key::kTarget, target);
}

void remove_if_empty(const Entry& directory) {
  // rmdir fails, as intended, when the directory has entries or is a mount point.
  static_cast<void>(::unlinkat(directory.parent.get(), directory.name.c_str(), AT_REMOVEDIR));
}

void remove_empty_file(const Entry& file) {
  struct stat status{};
  if (::fstatat(file.parent.get(), file.name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0) return;
  if (!S_ISBLK(status.st_mode) && (!S_ISREG(status.st_mode) || status.st_size != 0)) return;
  // unlink fails, as intended, when the file is a mount point.
  static_cast<void>(::unlinkat(file.parent.get(), file.name.c_str(), 0));
}

void renew_if_empty(const Entry& directory) {
  const int parent = directory.parent.get();
  const char* const name = directory.name.c_str();
  if (struct stat status{}; ::fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW) == 0 &&
                            ::unlinkat(parent, name, AT_REMOVEDIR) == 0)
    static_cast<void>(::mkdirat(parent, name, status.st_mode & ACCESSPERMS));
}

}  // namespace lvmd::mounts::mounter
