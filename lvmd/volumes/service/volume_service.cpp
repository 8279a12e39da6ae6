#include "lvmd/volumes/service/volume_service.hpp"

#include <algorithm>

#include "lvmd/cgroup/io_max.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/request_rules.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/service/change_call.hpp"

namespace lvmd::volumes {
namespace {

Result<CheckedChange> change_of_kept(const model::ClassCatalog& catalog, const std::string& group,
                                     const std::string& id) {
  if (!std::ranges::contains(catalog.device_classes, group, &model::DeviceClass::volume_group))
    return fail(Code::kInvalidArgument, "volume_group \"{}\" is in no device class", group);
  RETURN_IF_ERROR(model::check_transfer_id("id", id));
  return CheckedChange{.volume_group = group, .volume = id, .request = {}};
}

}  // namespace

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const v1::CreateVolumeRequest& request) {
  proto::CreateLVRequest plain;
  plain.set_name(request.name());
  plain.set_device_class(request.device_class());
  *plain.mutable_tags() = request.tags();
  plain.set_lvcreate_option_class(request.lvcreate_option_class());
  plain.set_size_bytes(request.size_bytes());
  ASSIGN_OR_RETURN(auto change, check(catalog, plain));
  const VolumeAttributes attributes = get_attributes(request);
  RETURN_IF_ERROR(model::check_attributes(catalog, attributes));
  for (const std::string& tag : model::attribute_tags(attributes))
    change.request.mutable_create()->add_attribute_tags(tag);
  return change;
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const v1::SetIoLimitsRequest& request) {
  ASSIGN_OR_RETURN(const auto device_class, find_class(catalog, request.device_class()));
  RETURN_IF_ERROR(model::check_lv_name("name", request.name()));
  ASSIGN_OR_RETURN(const auto limits, parse_io_limits("io_limits", request.io_limits()));
  CheckedChange change{
      .volume_group = device_class->volume_group, .volume = request.name(), .request = {}};
  internal::ChangeTags& tags = *change.request.mutable_tags();
  tags.set_name(request.name());
  tags.set_device_class(device_class->name);
  tags.add_replace(std::string{model::kIoLimitsKey});
  if (!limits.is_unlimited()) tags.add_add(model::io_limits_tag(limits));
  return change;
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const v1::RevertVolumeRequest& request) {
  ASSIGN_OR_RETURN(const auto device_class, find_class(catalog, request.device_class()));
  RETURN_IF_ERROR(model::check_lv_name("name", request.name()));
  RETURN_IF_ERROR(model::check_revert(request.snapshot(), request.request_time()));
  CheckedChange change{
      .volume_group = device_class->volume_group, .volume = request.name(), .request = {}};
  internal::RevertVolume& revert = *change.request.mutable_revert();
  revert.set_name(request.name());
  revert.set_device_class(device_class->name);
  revert.set_snapshot(request.snapshot());
  revert.set_request_time(request.request_time());
  return change;
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const v1::UndeleteVolumeRequest& request) {
  ASSIGN_OR_RETURN(auto change, change_of_kept(catalog, request.volume_group(), request.id()));
  change.request.mutable_undelete()->set_id(request.id());
  change.request.mutable_undelete()->set_name(request.name());
  return change;
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const v1::ReleaseVolumeRequest& request) {
  ASSIGN_OR_RETURN(auto change, change_of_kept(catalog, request.volume_group(), request.id()));
  change.request.set_release(request.id());
  return change;
}

server::UnaryReactor* VolumeService::CreateVolume(server::Context* context,
                                                  const v1::CreateVolumeRequest* request,
                                                  v1::CreateVolumeResponse* response) {
  return handle_change(
      backend_, host_, "CreateVolume", *context, *request, [response](const auto& lv) {
        if (lv) response->set_size_bytes(static_cast<std::int64_t>(model::usable_size(*lv).value));
      });
}

server::UnaryReactor* VolumeService::SetIoLimits(server::Context* context,
                                                 const v1::SetIoLimitsRequest* request,
                                                 v1::SetIoLimitsResponse* response) {
  return handle_change(
      backend_, host_, "SetIoLimits", *context, *request,
      [response, catalog = backend_.catalog()](const auto& lv) {
        if (lv) response->set_problem(cgroup::IoMax{catalog->io_cgroups}.problem_of(*lv));
      });
}

server::UnaryReactor* VolumeService::RevertVolume(server::Context* context,
                                                  const v1::RevertVolumeRequest* request,
                                                  v1::RevertVolumeResponse* /*response*/) {
  return handle_change(backend_, host_, "RevertVolume", *context, *request);
}

server::UnaryReactor* VolumeService::UndeleteVolume(server::Context* context,
                                                    const v1::UndeleteVolumeRequest* request,
                                                    v1::UndeleteVolumeResponse* /*response*/) {
  return handle_change(backend_, host_, "UndeleteVolume", *context, *request);
}

server::UnaryReactor* VolumeService::ReleaseVolume(server::Context* context,
                                                   const v1::ReleaseVolumeRequest* request,
                                                   v1::ReleaseVolumeResponse* /*response*/) {
  return handle_change(backend_, host_, "ReleaseVolume", *context, *request);
}

}  // namespace lvmd::volumes
