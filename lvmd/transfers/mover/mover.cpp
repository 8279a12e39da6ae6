#include "lvmd/transfers/mover/mover.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/transfers/mover/restic.hpp"
#include "lvmd/transfers/mover/restic_command.hpp"
#include "lvmd/transfers/mover/sandbox.hpp"
#include "lvmd/transfers/mover/stream_task.hpp"
#include "lvmd/transfers/mover/task.hpp"
#include "lvmd/transfers/record/job.hpp"
#include "lvmd/transfers/record/location.hpp"
#include "lvmd/transfers/record/record_name.hpp"

namespace lvmd::transfers::mover {
namespace {

constexpr int kSeals = F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW;
// Certificates are the largest part of a job.
constexpr off_t kMaxJob = off_t{4} << 20;

}  // namespace

Result<internal::MoverJob> read_job(int fd) {
  const int seals = ::fcntl(fd, F_GET_SEALS);
  if (seals < 0 || (seals & kSeals) != kSeals)
    return fail(Code::kFailedPrecondition, "standard input is not a sealed memfd with a job");
  struct stat status{};
  if (::fstat(fd, &status) != 0) return fail_errno(errno, "stat the job file");
  if (status.st_size > kMaxJob) return fail(Code::kFailedPrecondition, "the job file is too large");
  ASSIGN_OR_RETURN(auto bytes,
                   read_at(fd, 0, static_cast<std::size_t>(status.st_size), "read the job"));
  internal::MoverJob job;
  const bool parsed = job.ParseFromString(bytes);
  ::explicit_bzero(bytes.data(), bytes.size());
  if (!parsed) return fail(Code::kFailedPrecondition, "cannot parse the job file");
  RETURN_IF_ERROR(ipc::check_version(job.settings().version()));
  RETURN_IF_ERROR(transfers::check_job(job));
  RETURN_IF_ERROR(transfers::check_settings(job.settings()));
  return job;
}

namespace {

std::unexpected<TransferFailure> mover_failed(const Supervision& supervision, const Error& error) {
  return failed(supervision.code(), cause::kMoverFailed, describe(error));
}

std::unexpected<TransferFailure> volume_failed(const Error& error) {
  return failed(code::kVolumeMount, cause::kMoverFailed, describe(error));
}

// The volume and its content. Empty for an operation without a volume.
struct Source {
  Volume volume;
  Contents contents;
};

// Runs before the process enters the sandbox, because the sandbox has no /sys.
StepResult<void> inspect_volume(const internal::MoverJob& job, Source& source) {
  auto volume = open_volume(job.device());
  if (!volume) return volume_failed(volume.error());
  source.volume = std::move(*volume);
  source.volume.thin_metadata = open_thin_metadata(job.settings().thin().metadata());
  const bool backup = job.operation() == v1::OPERATION_BACKUP;
  if (backup != source.volume.read_only)
    return failed(code::kVolumeMount, cause::kMoverFailed,
                  fmt::format("volume {} {}", source.volume.name,
                              backup ? "is writable: back up a read-only snapshot of it"
                                     : "is read-only: restore onto a writable volume"));
  const internal::VolumeDevice& device = job.device();
  const bool writes = job.restore_state() == internal::RESTORE_STATE_BEGUN;
  // What a pod may have written to the device is neither probed nor mounted [P-XFER-26].
  if (!writes && device.mode() == internal::VolumeDevice::BLOCK) {
    source.contents.not_blank_reason = "it has been used as a raw block device";
    return {};
  }
  const bool is_unknown = device.mode() == internal::VolumeDevice::UNKNOWN;
  if (backup && is_unknown) return {};
  auto contents = contents_of(source.volume.path);
  if (!contents) return volume_failed(contents.error());
  source.contents = *std::move(contents);
  if (writes) return {};
  if (is_unknown) source.contents.fs_type.reset();
  if (!source.contents.not_blank_reason && !device.recorded_fs_type().empty())
    source.contents.not_blank_reason =
        fmt::format("it had a file system ({})", device.recorded_fs_type());
  return {};
}

// Enters the sandbox. Returns false if a local repository does not exist and is not created.
StepResult<bool> enter(const internal::MoverJob& job, const Source& source,
                       const Supervision& supervision) {
  const std::string& location = job.repository().location();
  const bool local = transfers::is_local(location);
  if (auto left = unshare_namespaces(/*network=*/!local); !left)
    return mover_failed(supervision, left.error());
  SandboxPlan plan{.restic_path = job.settings().restic_path(),
                   .cache_directory = job.settings().cache_directory(),
                   .tmpfs_size_bytes = tmpfs_size_bytes(job),
                   .device_path = source.volume.path};
  if (local) {
    const std::vector<std::string> roots{job.settings().local_roots().begin(),
                                         job.settings().local_roots().end()};
    auto directory = open_local_repository(location, roots,
                                           /*create=*/job.operation() == v1::OPERATION_BACKUP);
    if (!directory && directory.error().code == Code::kNotFound) return false;
    if (!directory)
      return failed(supervision.code(),
                    directory.error().code == Code::kPermissionDenied ? cause::kAccessDenied
                                                                      : cause::kMoverFailed,
                    directory.error().message);
    plan.repository = std::move(*directory);
    // Without this directory, only the update of the index fails.
    if (!job.index_path().empty())
      if (auto index = open_local_repository(index_location(job), roots, /*create=*/true))
        plan.index = std::move(*index);
  }
  if (auto entered = enter_sandbox(plan); !entered)
    return mover_failed(supervision, entered.error());
  return true;
}

StepResult<void> do_operation(const internal::MoverJob& job, Supervision& supervision,
                              Source& source) {
  // The volume's tag shows that the restore is complete [P-XFER-22]. The volume may be in use, and
  // its backup may no longer exist.
  if (job.operation() == v1::OPERATION_RESTORE &&
      job.restore_state() == internal::RESTORE_STATE_COMPLETED)
    return {};
  if (transfers::needs_volume(job.operation())) {
    supervision.record().step("mounting");
    RETURN_IF_ERROR(inspect_volume(job, source));
  }
  ASSIGN_OR_RETURN(const auto entered, enter(job, source, supervision));
  if (!entered) {
    if (job.operation() != v1::OPERATION_RESTORE && !inspects_backups(job)) return {};
    return no_repository(job, supervision);
  }
  const auto files = SecretFiles::make(transfers::is_local(job.repository().location())
                                           ? kRepositoryPath
                                           : std::string_view{job.repository().location()},
                                       job.repository(), job.credentials());
  if (!files) return mover_failed(supervision, files.error());
  Restic restic{job, *files, supervision};
  const Task task{
      .job = job, .restic = restic, .volume = source.volume, .contents = source.contents};
  if (job.operation() == v1::OPERATION_BACKUP) {
    RETURN_IF_ERROR(back_up(task));
    return job.index_path().empty() ? StepResult<void>{} : index_backup(task);
  }
  if (job.operation() == v1::OPERATION_RESTORE) return restore(task);
  if (job.operation() == v1::OPERATION_DELETE) return delete_backup(task);
  return inspects_backups(job) ? inspect_backups(task) : check_repository_access(task, *files);
}

// Closes the volume before it returns, because a client removes it as soon as it sees the result.
StepResult<void> run_operation(const internal::MoverJob& job, Supervision& supervision) {
  if (transfers::is_stream(job.operation())) return run_stream(job, supervision);
  Source source;
  auto done = do_operation(job, supervision, source);
  // An overflow shows as a read error of any step.
  if (!done && !done.error().cancelled) RETURN_IF_ERROR(check_snapshot(job, source.volume));
  return done;
}

}  // namespace

Status run_transfer(const internal::MoverJob& job) {
  ASSIGN_OR_RETURN(auto record, RecordWriter::begin(job));
  ASSIGN_OR_RETURN(auto supervision, Supervision::begin(job, record));
  const std::string name = transfers::record_name({.operation = job.operation(), .id = job.id()});
  auto done = run_operation(job, supervision);
  if (done) {
    log::notice(fmt::format("{} succeeded", name));
    return record.succeed();
  }
  TransferFailure& failure = done.error();
  // Redacts every message before it leaves the mover.
  failure.error.set_message(Redactor{job.credentials()}(failure.error.message()));
  if (failure.cancelled)
    log::notice(fmt::format("{} was cancelled", name));
  else
    log::error(fmt::format("{} failed: {}: {}: {}", name, failure.error.code(),
                           failure.error.reason(), failure.error.message()));
  return record.end(failure);
}

}  // namespace lvmd::transfers::mover
