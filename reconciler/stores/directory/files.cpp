#include "reconciler/stores/directory/files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::reconciler::directory {
namespace {

// Removing the only manifest is normal. If several objects disappear at once and leave the
// directory empty, a mistake is more likely.
constexpr std::size_t kMinSuspiciousLoss = 2;

std::string describe(const DirectoryIdentity& identity) {
  constexpr std::uint64_t kNanoseconds = 1'000'000'000;
  std::string which = fmt::format("device {}, inode {}", identity.device, identity.inode);
  if (identity.birth_time == 0) return which;
  return fmt::format("{}, created at {}.{:09} s", which, identity.birth_time / kNanoseconds,
                     identity.birth_time % kNanoseconds);
}

}  // namespace

std::string DirectoryTrust::evaluate(const DirectoryScan& reading, std::size_t objects) {
  if (reading.unreadable) return reading.unreadable->message;
  const bool empty = reading.file_count == 0;
  if (!empty) last_objects_ = objects;
  if (!is_same_directory(reading.identity, recorded_))
    return fmt::format(
        "manifest directory {} is not the same directory as at the first start: it is {}, and was "
        "{}. Mount the original directory. To accept this one instead, check that it is complete, "
        "stop the reconciler, remove _folder.record.yaml from the state directory, and start the "
        "reconciler",
        path_, describe(reading.identity), describe(recorded_));
  if (!reading.has_marker)
    return fmt::format(
        "manifest directory {} has no marker file any more: check that the directory is complete, "
        "then create {}/{}",
        path_, path_, kMarkerFile);
  if (empty && last_objects_ >= kMinSuspiciousLoss)
    return fmt::format(
        "manifest directory {} is suddenly empty: {} objects disappeared at once. Restore them or, "
        "if that was intended, put a file ending in .yaml there; an empty file is enough",
        path_, last_objects_);
  return {};
}

Result<std::string> read_file(int directory, const std::string& name, std::size_t limit) {
  // Without O_NONBLOCK, opening a named pipe waits for its writer.
  const UniqueFd fd{::openat(directory, name.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, fmt::format("opening {}", name));
  struct stat status{};
  if (::fstat(fd.get(), &status) != 0) return fail_errno(errno, fmt::format("reading {}", name));
  if (!S_ISREG(status.st_mode))
    return fail(Code::kInvalidArgument, "{} is not a regular file", name);
  auto content = read_all(fd.get(), "reading " + name, limit + 1);
  if (content && content->size() > limit)
    return fail(Code::kOutOfRange, "{} is larger than {} bytes", name, limit);
  return content;
}

Status replace_file(const std::filesystem::path& path, std::string_view content) {
  // Only names that end in ".yaml" are read, so a file that a crash left is harmless.
  return write_durably({.path = path, .temporary = path.native() + ".new", .mode = 0644}, content);
}

Status remove_file(const std::filesystem::path& path) {
  if (::unlink(path.c_str()) != 0) {
    if (errno == ENOENT) return {};
    return fail_errno(errno, fmt::format("removing {}", path.native()));
  }
  return sync_directory(path.parent_path());
}

}  // namespace lvmd::reconciler::directory
