#include "lvmd/lvm/state/group_identity.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/files.hpp"
#include "lib/base/reason.hpp"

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
  const auto temporary = fmt::format("{}#{}", record.native(), ::gettid());
  Status done = write_durably({.path = record, .temporary = temporary, .replaces = false},
                              fmt::format("{}\n", uuid));
  // The process that wrote it first may not have synced the directory yet.
  if (!done && done.error().code == Code::kAlreadyExists) done = sync_directory(directory);
  return done ? sync_directory(directory.parent_path()) : done;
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
