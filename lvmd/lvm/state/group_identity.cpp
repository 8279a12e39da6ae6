#include "lvmd/lvm/state/group_identity.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/files.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::state {

std::optional<std::string> recorded_uuid(const std::filesystem::path& record) {
  std::string uuid = first_line(record);
  if (!uuid.empty()) return uuid;
  if (::access(record.c_str(), F_OK) != 0 && errno == ENOENT) return std::nullopt;
  // Another process may have written it just now.
  return first_line(record);
}

Status record_uuid(const std::filesystem::path& record, std::string_view uuid) {
  const std::filesystem::path directory = record.parent_path();
  for (const std::filesystem::path& path : {directory.parent_path(), directory})
    if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST)
      return fail_errno(errno, path.string());
  // A volume group name cannot contain '#', so the temporary name cannot collide.
  std::string unfinished = record.string() + "#XXXXXX";
  const UniqueFd file{::mkostemp(unfinished.data(), O_CLOEXEC)};
  if (!file) return fail_errno(errno, record.string());
  Status done = write_all(file.get(), fmt::format("{}\n", uuid), record.string());
  if (done && (::fsync(file.get()) != 0 ||
               (::link(unfinished.c_str(), record.c_str()) != 0 && errno != EEXIST)))
    done = std::unexpected(errno_error(errno, record.string()));
  ::unlink(unfinished.c_str());
  if (!done) return done;
  for (const std::filesystem::path& path : {directory, directory.parent_path()}) {
    const UniqueFd opened{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!opened || ::fsync(opened.get()) != 0) return fail_errno(errno, path.string());
  }
  return {};
}

Status check_uuid(std::string_view volume_group, const std::string& recorded,
                  const std::string& found) {
  const auto bare = [](std::string uuid) {
    std::erase(uuid, '-');
    return uuid;
  };
  if (bare(recorded) == bare(found)) return {};
  return fail(Code::kUnavailable,
              "volume group {0} has the UUID \"{1}\", but lvmd has recorded \"{2}\": attach the "
              "disks of the original volume group or, if you have replaced it, "
              "run `lvmd accept-volume-group {0}`",
              volume_group, found, recorded)
      .because(reason::kVolumeGroupUnavailable)
      .with(key::kVg, volume_group);
}

}  // namespace lvmd::state
