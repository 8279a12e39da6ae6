#include "lvmd/volumes/service/owner_service.hpp"

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/cgroup/io_max.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/volumes/service/change_call.hpp"
#include "lvmd/volumes/service/conditions.hpp"
#include "lvmd/volumes/service/status_service.hpp"

namespace lvmd::volumes {
namespace {

// Returns an error if the volumes of the class cannot be listed completely.
Result<ReadModel::View> view_of(const Result<ReadModel::View>& group,
                                const model::DeviceClass& device_class) {
  if (group) RETURN_IF_ERROR(model::check_pool_exists(*group->group, device_class));
  return group;
}

// [P-OWNER-6]
void add_group_conditions(Backend& backend, v1::ListVolumesResponse& response) {
  std::set<std::string> names;
  for (const v1::ClassState& state : response.classes()) names.insert(state.volume_group());
  for (const std::string& name : names) {
    v1::GroupCondition& condition = *response.add_group_conditions();
    condition.set_volume_group(name);
    const auto health = backend.health().check("vg/" + name);
    condition.set_serving(health && health->serves);
    const auto group = backend.read_model().group(name);
    if (!group) continue;
    const auto catalog = backend.catalog();
    condition.set_degraded_volumes(
        static_cast<std::uint32_t>(model::degraded_volumes(**group).size()));
    condition.set_blocked_pools(model::count_blocked_pools(**group, *catalog));
    condition.set_unenforced_volumes(cgroup::IoMax{catalog->io_cgroups}.count_problems(**group));
    for (const model::LogicalVolume& lv : (*group)->logical_volumes)
      if (const auto own = reported_condition(**group, lv, /*is_changing=*/false);
          own && !own->is_healthy())
        ++(*condition.mutable_unhealthy_volumes())[std::string{own->reason}];
  }
}

}  // namespace

Status check_owner(std::string_view field, const std::string& owner) {
  const auto valid = model::check_mutable_tag(model::owner_tag(owner));
  if (valid && owner.size() <= model::kMaxOwnerLength) return {};
  return fail(Code::kInvalidArgument,
              "{} \"{}\" must consist of 1 to {} of the characters A-Z a-z 0-9 _ + . - / = ! : & #",
              field, std::string_view{owner}.substr(0, model::kMaxOwnerLength),
              model::kMaxOwnerLength)
      .because(reason::kInvalidTag)
      .about(field, std::string_view{owner}.substr(0, model::kMaxOwnerLength));
}

Result<CheckedChange> check(const model::ClassCatalog& catalog,
                            const v1::SetOwnerRequest& request) {
  ASSIGN_OR_RETURN(const auto device_class, find_class(catalog, request.device_class()));
  RETURN_IF_ERROR(model::check_lv_name("name", request.name()));
  if (!request.owner().empty()) RETURN_IF_ERROR(check_owner("owner", request.owner()));
  CheckedChange change{
      .volume_group = device_class->volume_group, .volume = request.name(), .request = {}};
  internal::ChangeTags& tags = *change.request.mutable_tags();
  tags.set_name(request.name());
  tags.set_device_class(device_class->name);
  tags.add_replace(std::string{model::kOwnerKey});
  if (!request.owner().empty()) tags.add_add(model::owner_tag(request.owner()));
  for (const auto& [field, value, make_tag] :
       {std::tuple{"claim", request.claim(), &model::claim_tag},
        {"persistent_volume", request.persistent_volume(), &model::persistent_volume_tag}}) {
    if (value.empty()) continue;
    const std::string tag = make_tag(value);
    RETURN_IF_ERROR(model::check_lvm_tag(field, tag));
    tags.add_replace(std::string{model::private_key(tag)});
    tags.add_add(tag);
  }
  return change;
}

v1::ListVolumesResponse list_volumes_with_owners(const model::ClassCatalog& catalog,
                                                 const ReadModel& read_model) {
  v1::ListVolumesResponse response;
  // Keyed by path, so that a volume that belongs to several classes is listed once.
  std::map<std::string, v1::OwnedVolume> volumes;
  // Each VG is read once, so that all of its classes come from the same state.
  std::map<std::string, Result<ReadModel::View>> views;
  for (const model::DeviceClass& device_class : catalog.device_classes) {
    v1::ClassState& state = *response.add_classes();
    state.set_name(device_class.name);
    state.set_volume_group(device_class.volume_group);
    state.set_is_default(device_class.is_default);
    const std::string& name = device_class.volume_group;
    auto group = views.find(name);
    if (group == views.end()) group = views.emplace(name, read_model.view(name)).first;
    const auto view = view_of(group->second, device_class);
    if (!view) {
      state.set_problem(view.error().message);
      continue;
    }
    for (const model::LogicalVolume& lv : view->group->logical_volumes) {
      if (!model::is_volume_of(lv, device_class) || view->hidden->contains(lv.name)) continue;
      const auto [entry, is_new] = volumes.try_emplace(lv.path);
      if (!is_new) continue;
      v1::OwnedVolume& volume = entry->second;
      volume.set_name(lv.name);
      volume.set_device_class(device_class.name);
      volume.set_volume_group(device_class.volume_group);
      volume.set_path(lv.path);
      volume.set_size_bytes(static_cast<std::int64_t>(model::usable_size(lv).value));
      if (const auto owner = model::owner_of(lv.tags)) volume.set_owner(std::string{*owner});
      fill_volume(*volume.mutable_status(), lv);
    }
  }
  for (auto& [path, volume] : volumes) *response.add_volumes() = std::move(volume);
  return response;
}

server::UnaryReactor* OwnerService::SetOwner(server::Context* context,
                                             const v1::SetOwnerRequest* request,
                                             v1::SetOwnerResponse* /*response*/) {
  return handle_change(backend_, host_, "SetOwner", *context, *request);
}

server::UnaryReactor* OwnerService::ListVolumes(server::Context* context,
                                                const v1::ListVolumesRequest* /*request*/,
                                                v1::ListVolumesResponse* response) {
  const server::CallRecord record = host_.record("ListVolumes", *context, log::Priority::kDebug);
  return guarded(*context, record, [&] {
    *response = list_volumes_with_owners(*backend_.catalog(), backend_.read_model());
    add_group_conditions(backend_, *response);
    return respond(*context, record, {});
  });
}

}  // namespace lvmd::volumes
