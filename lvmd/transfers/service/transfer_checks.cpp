#include "lvmd/transfers/service/transfer_checks.hpp"

#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/transfers/record/job.hpp"
#include "lvmd/transfers/record/location.hpp"
#include "lvmd/transfers/record/record_name.hpp"
#include "lvmd/volumes/service/request_checks.hpp"
#include "lvmd/volumes/service/volume_device.hpp"

namespace lvmd::transfers {
namespace {

// Sets the default reason if the error has none.
Status with_reason(Status result) {
  if (!result && result.error().reason.empty()) {
    result.error().reason = reason::kInvalidTransfer;
  }
  return result;
}

// Copies the fields that all requests have.
template <typename Request>
internal::MoverJob job_of(v1::Operation operation, const Request& request) {
  internal::MoverJob job;
  job.set_operation(operation);
  job.set_id(request.id());
  *job.mutable_repository() = request.repository();
  *job.mutable_credentials() = request.credentials();
  job.set_deadline_seconds(request.deadline_seconds());
  return job;
}

// Sets the LV and VG names. Fails if the device class does not exist.
template <typename Request>
Status name_volume(const model::ClassCatalog& catalog, const Request& request,
                   internal::MoverJob& job) {
  ASSIGN_OR_RETURN(const auto device_class, volumes::find_class(catalog, request.device_class()));
  job.mutable_device()->set_volume_group(device_class->volume_group);
  job.mutable_device()->set_name(request.name());
  return {};
}

Status check_job_of_caller(const internal::MoverJob& job,
                           std::span<const std::string> local_roots) {
  RETURN_IF_ERROR(model::check_transfer_id("id", job.id()));
  if (job.has_device()) RETURN_IF_ERROR(model::check_lv_name("name", job.device().name()));
  constexpr std::string_view kLocation = "repository.location";
  RETURN_IF_ERROR(check_location(kLocation, job.repository().location()));
  RETURN_IF_ERROR(check_below_roots(kLocation, job.repository().location(), local_roots));
  return check_job(job);
}

Status locate_stream(const volumes::ReadModel& read_model, internal::MoverJob& job) {
  ASSIGN_OR_RETURN(const auto group, read_model.group(job.device().volume_group()));
  const auto unfit = [&job](const std::string& name, std::string_view role) {
    return fail(Code::kFailedPrecondition, "{} is not {} of move {}", name, role, job.id())
        .because(reason::kMarkDiffers);
  };
  const auto has_tag = [&job](const model::LogicalVolume* lv, std::string_view key) {
    return lv != nullptr && lv->is_active() && lv->device->read_only &&
           model::find_value(lv->tags, key) == job.id();
  };
  const std::string& name = job.device().name();
  const model::LogicalVolume* const lv = group->find(name);
  if (job.operation() == v1::OPERATION_RECEIVE) {
    // udev reads a volume that has any other name.
    if (lv != nullptr && model::restore_begun(lv->tags) == job.id() && model::is_object_uid(name) &&
        !model::find_value(lv->tags, model::kAcceptedKey))
      return {};
    return unfit(name, "the incomplete target");
  }
  job.set_sealed(has_tag(lv, model::kSealedKey));
  if (!job.sealed() && !has_tag(lv, model::kRoundKey))
    return unfit(name, "the sealed source or a snapshot");
  if (job.stream().base().empty()) return {};
  const model::LogicalVolume* const base = group->find(job.stream().base());
  if (!has_tag(base, model::kRoundKey) || base->pool != lv->pool)
    return unfit(job.stream().base(), "a snapshot");
  *job.mutable_base() = volumes::device_of(*group, *base);
  return {};
}

Status check_mode(int mode) {
  if (v1::Mode_IsValid(mode)) return {};
  return fail(Code::kInvalidArgument, "mode {} is not a value of lvmd.v1.Mode", mode)
      .about("mode", mode);
}

}  // namespace

Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                 std::span<const std::string> local_roots,
                                 const v1::StartBackupRequest& request) {
  internal::MoverJob job = job_of(v1::OPERATION_BACKUP, request);
  job.set_schedule(request.schedule());
  job.set_source(request.source());
  job.set_index_path(request.index_path());
  job.set_index_entry(request.index_entry());
  job.set_data_time(request.data_time());
  RETURN_IF_ERROR(name_volume(catalog, request, job));
  RETURN_IF_ERROR(with_reason(check_job_of_caller(job, local_roots)));
  RETURN_IF_ERROR(with_reason(check_mode(request.mode())));
  job.set_mode(request.mode());
  job.set_verify(request.verify());
  return job;
}

Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                 std::span<const std::string> local_roots,
                                 const v1::StartRestoreRequest& request) {
  internal::MoverJob job = job_of(v1::OPERATION_RESTORE, request);
  job.set_snapshot_id(request.snapshot_id());
  job.set_backup_id(request.backup_id());
  RETURN_IF_ERROR(name_volume(catalog, request, job));
  RETURN_IF_ERROR(with_reason(check_job_of_caller(job, local_roots)));
  return job;
}

Result<internal::MoverJob> check(const model::ClassCatalog& /*catalog*/,
                                 std::span<const std::string> local_roots,
                                 const v1::DeleteBackupRequest& request) {
  internal::MoverJob job = job_of(v1::OPERATION_DELETE, request);
  job.set_backup_id(request.backup_id());
  RETURN_IF_ERROR(with_reason(check_job_of_caller(job, local_roots)));
  return job;
}

Result<internal::MoverJob> check(const model::ClassCatalog& /*catalog*/,
                                 std::span<const std::string> local_roots,
                                 const v1::StartCheckRequest& request) {
  internal::MoverJob job = job_of(v1::OPERATION_CHECK, request);
  job.set_list_backups(request.list_backups());
  job.set_backup_id(request.backup_id());
  RETURN_IF_ERROR(with_reason(check_job_of_caller(job, local_roots)));
  return job;
}

Result<internal::MoverJob> check(const model::ClassCatalog& catalog,
                                 std::span<const std::string> /*local_roots*/,
                                 const v1::StartStreamRequest& request) {
  internal::MoverJob job;
  job.set_operation(request.operation());
  job.set_id(request.id());
  *job.mutable_stream() = request.stream();
  RETURN_IF_ERROR(name_volume(catalog, request, job));
  if (!is_stream(job.operation()))
    return fail(Code::kInvalidArgument, "operation must be OPERATION_SEND or OPERATION_RECEIVE")
        .because(reason::kInvalidTransfer);
  RETURN_IF_ERROR(with_reason(check_job(job)));
  return job;
}

Status locate_volume(const model::ClassCatalog& catalog, const volumes::ReadModel& read_model,
                     const std::string& device_class, model::Caller caller,
                     internal::MoverJob& job) {
  if (!job.has_device()) return {};
  ASSIGN_OR_RETURN(const auto found_class, volumes::find_class(catalog, device_class));
  ASSIGN_OR_RETURN(auto device, volumes::find_device(
                                    read_model, *found_class, job.device().name(), caller,
                                    job.operation() == v1::OPERATION_BACKUP ? volumes::Reads::kYes
                                                                            : volumes::Reads::kNo));
  job.set_only_files(caller != model::Caller::kRoot && !model::is_object_uid(device.name()));
  RETURN_IF_ERROR(volumes::check_accessible(device));
  if (job.operation() == v1::OPERATION_BACKUP && device.writable())
    return fail(Code::kFailedPrecondition,
                "volume {} is writable: create a read-only snapshot and back that up",
                device.name())
        .because(reason::kVolumeWritable);
  if (job.operation() == v1::OPERATION_RESTORE && !device.writable())
    return fail(Code::kFailedPrecondition,
                "volume {} is read-only: a restore needs a writable, blank volume", device.name())
        .because(reason::kVolumeReadOnly);
  *job.mutable_device() = std::move(device);
  return is_stream(job.operation()) ? locate_stream(read_model, job) : Status{};
}

Status check(const v1::TransferName& name) {
  return with_reason(check_key({.operation = name.operation(), .id = name.id()}));
}

}  // namespace lvmd::transfers
