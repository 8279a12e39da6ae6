#include "reconciler/stores/directory/state_directory.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "lib/api/names.hpp"
#include "lib/base/log.hpp"
#include "reconciler/stores/directory/files.hpp"

namespace lvmd::reconciler::directory {
namespace {

constexpr std::size_t kMaxRecordSize = std::size_t{1} << 20U;

}  // namespace

Result<StateDirectory> StateDirectory::open(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error)
    return fail_errno(error.value(), fmt::format("creating state directory {}", path.native()));
  const std::string lock_path = path / "_lock";
  UniqueFd lock{::open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644)};
  if (!lock) return fail_errno(errno, fmt::format("creating {}", lock_path));
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno == EWOULDBLOCK)
      return fail(Code::kFailedPrecondition,
                  "state directory {} is in use by another lvmd-reconciler: stop it, or give this "
                  "one another --state-dir",
                  path.native());
    return fail_errno(errno, fmt::format("locking {}", lock_path));
  }
  return StateDirectory{path, std::move(lock)};
}

Status StateDirectory::load_file(const std::string& name, StateContents& contents) const {
  const std::string path = path_ / name;
  const auto text = read_file(AT_FDCWD, path, kMaxRecordSize);
  if (const auto key = key_of_record_file(name)) {
    const auto record = text ? parse_record(*key, *text) : std::unexpected(text.error());
    if (record)
      contents.records[*key] = *record;
    else
      contents.broken_records[*key] = make_error(
          Code::kInternal,
          "record {} cannot be used: {}; repair it, or remove it if the volume does not exist",
          path, record.error().message);
  } else if (const auto status_key = key_of_status_file(name)) {
    // The file may be intact, and only the status names the repository of a backed-up snapshot.
    if (!text &&
        (text.error().code == Code::kInternal || text.error().code == Code::kPermissionDenied))
      return fail(text.error().code, "{}; make the file readable, or remove it",
                  text.error().message);
    auto status = text ? parse_status(*text) : std::unexpected(text.error());
    if (status)
      contents.statuses[*status_key] = std::move(*status);
    else
      log::warning(fmt::format("status file {} cannot be used and will be written again: {}", path,
                               status.error().message));
  }
  return {};
}

Result<StateContents> StateDirectory::load() const {
  StateContents contents;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{path_, error}, end; !error && entry != end;
       entry.increment(error))
    RETURN_IF_ERROR(load_file(entry->path().filename(), contents));
  if (error)
    return fail_errno(error.value(), fmt::format("reading state directory {}", path_.native()));
  return contents;
}

Result<std::optional<DirectoryIdentity>> StateDirectory::directory_record() const {
  const std::string path = path_ / kDirectoryRecordFile;
  const auto text = read_file(AT_FDCWD, path, kMaxRecordSize);
  if (!text && text.error().code == Code::kNotFound) return std::nullopt;
  RETURN_IF_ERROR(text);
  const auto identity = parse_directory_record(*text);
  if (!identity)
    return fail(Code::kInternal,
                "{} cannot be used: {}; check that the manifest directory is complete, then remove "
                "this file",
                path, identity.error().message);
  return *identity;
}

Status StateDirectory::save_directory_record(const DirectoryIdentity& identity) const {
  return replace_file(path_ / kDirectoryRecordFile, format_directory_record(identity));
}

Result<std::string> StateDirectory::owner_id(const std::string& node) const {
  const std::string path = path_ / kOwnerRecordFile;
  const auto text = read_file(AT_FDCWD, path, kMaxRecordSize);
  if (!text && text.error().code != Code::kNotFound) return std::unexpected(text.error());
  if (text) {
    auto record = parse_owner_record(*text);
    if (record && record->node == node) return std::move(record->id);
    log::notice(fmt::format(
        "{} {}; generating a new id for the owner tag of this reconciler's volumes", path,
        record ? "belongs to node " + record->node : "cannot be used: " + record.error().message));
  }
  auto id = random_uuid();
  if (!id) return id;
  RETURN_IF_ERROR(replace_file(path, format_owner_record({.id = *id, .node = node})));
  return id;
}

Status StateDirectory::save_record(const Record& record) const {
  return replace_file(path_ / record_file_name(record.key), format_record(record));
}

Status StateDirectory::remove_record(const Key& key) const {
  return remove_file(path_ / record_file_name(key));
}

Status StateDirectory::save_status(const Key& key, const std::string& uid,
                                   const VolumeStatus& status) const {
  return replace_file(path_ / status_file_name(key), format_status(key, uid, status));
}

Status StateDirectory::remove_status(const Key& key) const {
  return remove_file(path_ / status_file_name(key));
}

Status StateDirectory::save_directory_status(const DirectoryStatus& status) const {
  return replace_file(path_ / kDirectoryStatusFile, format_directory_status(status));
}

Result<DirectoryIdentity> register_manifest_directory(const std::filesystem::path& directory,
                                                      const StateDirectory& state) {
  const DirectoryScan reading = read_directory(directory);
  if (reading.unreadable)
    return fail(reading.unreadable->code, "{}: create it, or mount it, before the first start",
                reading.unreadable->message);
  if (auto made = create_marker_file(directory); !made)
    return fail(made.error().code,
                "{}: give the reconciler write access once, or create that file yourself",
                made.error().message);
  // On overlayfs, creating the marker file can copy the directory up, which changes its identity.
  const DirectoryScan reread = read_directory(directory);
  if (reread.unreadable) return std::unexpected(*reread.unreadable);
  RETURN_IF_ERROR(state.save_directory_record(reread.identity));
  log::notice(fmt::format("first start: manifests are read from {}", directory.native()));
  return reread.identity;
}

Status check_distinct(const std::filesystem::path& directory,
                      const std::filesystem::path& state_directory) {
  std::error_code error;
  // equivalent() returns false on an error, which is correct for a missing directory.
  if (std::filesystem::equivalent(directory, state_directory, error))
    return fail(Code::kInvalidArgument, "--manifests and --state-dir are the same directory, {}",
                directory.native());
  return {};
}

}  // namespace lvmd::reconciler::directory
