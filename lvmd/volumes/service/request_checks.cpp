#include "lvmd/volumes/service/request_checks.hpp"

#include <cstdint>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/request_rules.hpp"

namespace lvmd::volumes {
namespace {

CheckedChange change_of(const model::DeviceClass& device_class, const std::string& volume) {
  return {.volume_group = device_class.volume_group, .volume = volume, .request = {}};
}

}  // namespace

Result<const model::DeviceClass*> find_class(const model::ClassCatalog& catalog,
                                             const std::string& name, Code not_found_code) {
  const model::DeviceClass* const found = catalog.find_device_class(name);
  if (found != nullptr) return found;
  // TopoLVM's message, which clients may depend on.
  return fail(not_found_code, "device-class not found: {}", name)
      .because(reason::kUnknownDeviceClass)
      .with(key::kField, "device_class")
      .with(key::kDeviceClass, name);
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const proto::CreateLVRequest& request) {
  ASSIGN_OR_RETURN(const auto device_class, find_class(catalog, request.device_class()));
  const std::string& group = device_class->volume_group;
  RETURN_IF_ERROR(model::check_new_lv_name("name", request.name(), group));
  CheckedChange change = change_of(*device_class, request.name());
  internal::CreateVolume& create = *change.request.mutable_create();
  ASSIGN_OR_RETURN(const auto tags,
                   model::distinct_tags({request.tags().begin(), request.tags().end()}));
  RETURN_IF_ERROR(model::check_option_class(catalog, request.lvcreate_option_class()));
  RETURN_IF_ERROR(model::check_create_size(*device_class, request.size_bytes()));
  create.set_name(request.name());
  create.set_device_class(device_class->name);
  create.set_option_class(request.lvcreate_option_class());
  *create.mutable_caller_tags() = {tags.begin(), tags.end()};
  create.set_size_bytes(static_cast<std::uint64_t>(request.size_bytes()));
  return change;
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const proto::RemoveLVRequest& request) {
  // Clients treat NOT_FOUND as a successful removal, so a renamed class needs a different code.
  ASSIGN_OR_RETURN(const auto device_class,
                   find_class(catalog, request.device_class(), Code::kFailedPrecondition));
  RETURN_IF_ERROR(model::check_lv_name("name", request.name()));
  CheckedChange change = change_of(*device_class, request.name());
  internal::RemoveVolume& remove = *change.request.mutable_remove();
  remove.set_name(request.name());
  remove.set_device_class(device_class->name);
  return change;
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const proto::ResizeLVRequest& request) {
  ASSIGN_OR_RETURN(const auto device_class, find_class(catalog, request.device_class()));
  RETURN_IF_ERROR(model::check_lv_name("name", request.name()));
  RETURN_IF_ERROR(model::check_size(request.size_bytes()));
  CheckedChange change = change_of(*device_class, request.name());
  internal::ResizeVolume& resize = *change.request.mutable_resize();
  resize.set_name(request.name());
  resize.set_device_class(device_class->name);
  resize.set_size_bytes(static_cast<std::uint64_t>(request.size_bytes()));
  return change;
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const proto::CreateLVSnapshotRequest& request, bool is_for_backup) {
  ASSIGN_OR_RETURN(const auto device_class, find_class(catalog, request.device_class()));
  if (!is_for_backup) RETURN_IF_ERROR(model::check_snapshot_class(*device_class));
  const std::string& group = device_class->volume_group;
  RETURN_IF_ERROR(model::check_new_lv_name("name", request.name(), group));
  CheckedChange change = change_of(*device_class, request.name());
  internal::CreateSnapshot& snapshot = *change.request.mutable_snapshot();
  ASSIGN_OR_RETURN(const auto tags,
                   model::distinct_tags({request.tags().begin(), request.tags().end()}));
  RETURN_IF_ERROR(model::check_lv_name("source_volume", request.source_volume()));
  RETURN_IF_ERROR(model::check_access_type(request.access_type()));
  RETURN_IF_ERROR(model::check_size(request.size_bytes()));
  snapshot.set_name(request.name());
  snapshot.set_device_class(device_class->name);
  snapshot.set_source(request.source_volume());
  *snapshot.mutable_caller_tags() = {tags.begin(), tags.end()};
  snapshot.set_access_type(request.access_type());
  snapshot.set_size_bytes(static_cast<std::uint64_t>(request.size_bytes()));
  return change;
}

}  // namespace lvmd::volumes
