#include <fcntl.h>
#include <fmt/format.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <ranges>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "lib/base/log.hpp"
#include "lvmd/transfers/mover/creation_lock.hpp"
#include "lvmd/transfers/mover/restic_errors.hpp"
#include "lvmd/transfers/mover/sandbox.hpp"
#include "lvmd/transfers/mover/task.hpp"
#include "lvmd/transfers/record/location.hpp"

namespace lvmd::transfers::mover {

namespace {

StepResult<void> list_backups(const Task& task) {
  ASSIGN_OR_RETURN(const auto snapshots, task.restic.snapshots_of(task.job.backup_id()));
  for (const Snapshot& snapshot : std::views::reverse(snapshots))
    *task.transfer().add_backups() = restic::to_backup(snapshot.id, snapshot.time, snapshot.tags);
  return {};
}

// Entries are never removed, so this needs no exclusive lock, and works in an append-only store.
StepResult<void> update_index(const Task& task) {
  internal::MoverJob job = task.job;
  job.mutable_repository()->set_location(index_location(job));
  const std::string_view location = job.repository().location();
  const auto files = SecretFiles::make(is_local(location) ? kIndexMountPath : location,
                                       job.repository(), job.credentials());
  if (!files) return failed(code::kBackup, cause::kMoverFailed, files.error().message);
  Restic index{job, *files, task.supervision()};
  ASSIGN_OR_RETURN(const bool exists, index.open());
  if (!exists) RETURN_IF_ERROR(index.create_repository());
  task.record().step("indexing");
  ASSIGN_OR_RETURN(const auto text,
                   index.output_of({.name = "snapshots",
                                    .command = index.commands().index_entries(job.index_path())}));
  const auto entries = parse_snapshots(text.value_or("")).value_or(std::vector<Snapshot>{});
  const auto newest = std::ranges::max_element(entries, {}, &Snapshot::time);
  if (newest != entries.end() &&
      restic::tag_value(newest->tags, restic::kEntryTag) == job.index_entry())
    return {};
  return index.run(
      {.name = "backup",
       .command = index.commands().add_index_entry(job.index_path(), job.index_entry()),
       .input = [line = job.index_path() + "\n"]() mutable {
         return StepResult<std::string>{std::exchange(line, {})};
       }});
}

}  // namespace

std::string index_location(const internal::MoverJob& job) {
  const std::string& location = job.repository().location();
  return fmt::format("{}{}", location.substr(0, location.size() - job.index_path().size()),
                     restic::kIndexPath);
}

StepResult<void> index_backup(const Task& task) {
  auto done = list_backups(task);
  if (done) done = update_index(task);
  if (done || done.error().cancelled) return done;
  task.transfer().set_index_error(Redactor{task.job.credentials()}(
      "the backup is complete, but the catalog may lack it: " + done.error().error.message()));
  log::warning(task.transfer().index_error());
  return {};
}

StepResult<void> check_repository_access(const Task& task, const SecretFiles& files) {
  ASSIGN_OR_RETURN(const auto there, task.restic.open());
  if (!there && CreationLock{task.job, files, task.supervision()}.is_path_refused())
    return failed(task.supervision().code(), cause::kRepositoryNotFound,
                  fmt::format("the server serves no repository at {}: restic's REST server has at "
                              "most two levels of directories, so use a shorter path",
                              task.job.repository().location()));
  if (there || !task.job.repository().options().contains("s3.region")) return {};
  // With a region, restic sends a HEAD request for its config file, and the response does not
  // reveal a missing bucket. Without one, it first requests the bucket's region, which does.
  const auto bucket = task.restic.open_without_region();
  if (bucket) return {};
  const TransferFailure& failure = bucket.error();
  // Another failure may be caused by the missing region.
  if (failure.cancelled || failure.error.reason() == cause::kRepositoryNotFound)
    return std::unexpected(failure);
  return {};
}

std::unexpected<TransferFailure> no_repository(const internal::MoverJob& job,
                                               const Supervision& supervision) {
  return failed(supervision.code(), cause::kRepositoryNotFound,
                fmt::format("there is no repository at {}: correct the bucket or the path",
                            job.repository().location()));
}

StepResult<Snapshot> find_snapshot(const Task& task) {
  const auto missing = [&task](std::string_view what, std::string_view id) {
    return failed(
        task.supervision().code(), cause::kSnapshotNotFound,
        fmt::format("repository {} contains no snapshot with {} \"{}\": correct the id, or "
                    "create a new backup",
                    task.job.repository().location(), what, id));
  };
  if (!task.job.backup_id().empty()) {
    ASSIGN_OR_RETURN(auto snapshots, task.restic.snapshots_of(task.job.backup_id()));
    if (snapshots.empty()) return missing("backup_id", task.job.backup_id());
    return std::move(snapshots.front());
  }
  ASSIGN_OR_RETURN(
      const auto text,
      task.restic.output_of({.name = "cat snapshot",
                             .command = task.restic.commands().snapshot(task.job.snapshot_id())}));
  auto snapshot = parse_snapshot(text.value_or(""));
  if (!snapshot) return missing("snapshot_id", task.job.snapshot_id());
  snapshot->id = task.job.snapshot_id();
  return *std::move(snapshot);
}

StepResult<void> inspect_backups(const Task& task) {
  ASSIGN_OR_RETURN(const auto there, task.restic.open());
  if (!there) return no_repository(task.job, task.supervision());
  if (!task.job.list_backups()) {
    RETURN_IF_ERROR(task.restic.remove_stale_locks());
    ASSIGN_OR_RETURN(const auto snapshot, find_snapshot(task));
    return verify_backup(task, snapshot);
  }
  return list_backups(task);
}

StepResult<void> delete_backup(const Task& task) {
  ASSIGN_OR_RETURN(const auto there, task.restic.open());
  if (!there) return {};
  RETURN_IF_ERROR(task.restic.remove_stale_locks());
  ASSIGN_OR_RETURN(const auto snapshots, task.restic.snapshots_of(task.job.backup_id()));
  std::vector<std::string> ids;
  ids.reserve(snapshots.size());
  for (const Snapshot& snapshot : snapshots) ids.push_back(snapshot.id);
  task.record().step("deleting");
  if (!ids.empty()) RETURN_IF_ERROR(task.restic.forget(ids));
  // Without a snapshot, prune still removes data that an interrupted backup or deletion left.
  std::string kept;
  const auto on_error = [&kept](const ErrorLine& error) -> std::optional<TransferFailure> {
    if (is_refused_removal(error.text)) kept = error.text;
    return std::nullopt;
  };
  // restic exits with 0 if it cannot remove a pack file.
  RETURN_IF_ERROR(task.restic.run(
      {.name = "prune", .command = task.restic.commands().prune(), .on_error = on_error}));
  if (kept.empty()) return {};
  return failed(code::kDelete, cause::kAccessDenied,
                fmt::format("the backup is deleted, but repository {} has kept some of its data: "
                            "permit deletions there, and the next one frees it ({})",
                            task.job.repository().location(), kept));
}

namespace {

// `name` has a single component. Returns -1 and sets errno like openat2(2).
int open_below(int directory, const std::string& name) {
  open_how how{};
  how.flags = O_PATH | O_DIRECTORY | O_CLOEXEC;
  how.resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS;
  return static_cast<int>(::syscall(SYS_openat2, directory, name.c_str(), &how, sizeof how));
}

}  // namespace

Result<UniqueFd> open_local_repository(const std::string& path,
                                       const std::vector<std::string>& roots, bool create) {
  const auto root = std::ranges::find_if(
      roots, [&path](const std::string& directory) { return path.starts_with(directory + "/"); });
  if (root == roots.end())
    return fail(Code::kInvalidArgument,
                "repository.location {} is not below any of transfers.local-roots in lvmd.yaml",
                path);
  if (create) {
    // The root belongs to the administrator, so it gets the default mode. open() reports errors.
    std::error_code ignored;
    std::filesystem::create_directories(*root, ignored);
  }
  UniqueFd directory{::open(root->c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)};
  if (!directory) return fail_errno(errno, *root);
  std::string_view rest = std::string_view{path}.substr(root->size() + 1);
  while (!rest.empty()) {
    const std::size_t end = std::min(rest.find('/'), rest.size());
    const std::string part{rest.substr(0, end)};
    rest.remove_prefix(std::min(end + 1, rest.size()));
    if (create && ::mkdirat(directory.get(), part.c_str(), 0700) != 0 && errno != EEXIST)
      return fail_errno(errno, path);
    UniqueFd next{open_below(directory.get(), part)};
    if (!next && (errno == ELOOP || errno == EXDEV))
      return fail(Code::kFailedPrecondition,
                  "repository.location {}: \"{}\" is a symbolic link, and lvmd does not follow it",
                  path, part);
    if (!next) return fail_errno(errno, path);
    directory = std::move(next);
  }
  return directory;
}

}  // namespace lvmd::transfers::mover
