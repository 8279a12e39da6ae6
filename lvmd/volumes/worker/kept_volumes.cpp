// The methods of VolumeGroupWorker that concern kept volumes.
#include "lib/base/reason.hpp"
#include "lvmd/volumes/worker/execution/device_checks.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"
#include "lvmd/volumes/worker/volume_group_worker.hpp"

namespace lvmd::volumes::worker {
namespace {

bool lacks_space(const Result<Plan>& plan) {
  return plan ? plan->no_space.has_value() : plan.error().code == Code::kResourceExhausted;
}

}  // namespace

Result<Plan> VolumeGroupWorker::plan_with_room(const MakePlan& make_plan,
                                               std::string_view device_class,
                                               model::VgState& state) {
  const model::DeviceClass* const own = catalog_.find_device_class(device_class);
  const auto fits = [&make_plan](const model::VolumeGroup& group) {
    const Result<Plan> plan = make_plan(group);
    return plan && !plan->no_space;
  };
  for (;;) {
    RETURN_IF_ERROR(state.group);
    Result<Plan> plan = make_plan(*state.group);
    // A request that cannot succeed anyway costs no volume.
    if (!lacks_space(plan) || own == nullptr || !model::offers_removed_space(*state.group, *own) ||
        !fits(model::after_releases(*state.group)))
      return plan;
    if (fits(model::after_erasures(*state.group)))
      return fail(Code::kUnavailable,
                  "lvmd must first erase the space of removed volumes in volume group {}: try "
                  "again in about {}",
                  volume_group_, erasures_.time_left(*state.group))
          .because(reason::kErasureUnderWay);
    if (!retention_.release_next(state, own->thin_pool ? own->thin_pool->name : "")) return plan;
    // The extents of a released RAID volume must not reach the new volume before their erasure.
    if (state.group) RETURN_IF_ERROR(erasures_.reclaim_and_schedule(state));
  }
}

ChangeOutcome VolumeGroupWorker::change_kept(model::Caller caller, std::string_view name,
                                             const std::function<Status(model::VgState&)>& action) {
  if (!recovery_.is_done()) recover();
  ChangeOutcome outcome{.volume = std::nullopt, .state = group_.read()};
  const Status done = [&]() -> Status {
    if (caller != model::Caller::kRoot)
      return fail(Code::kPermissionDenied, "only root may bring back or release a removed volume")
          .because(reason::kVolumeForeign);
    RETURN_IF_ERROR(outcome.state.group);
    return action(outcome.state);
  }();
  if (!done)
    outcome.volume = std::unexpected(done.error());
  else if (const auto* const lv = find_in(outcome.state, name).value_or(nullptr))
    outcome.volume = *lv;
  return outcome;
}

ChangeOutcome VolumeGroupWorker::undelete(const UndeleteRequest& request, model::Caller caller) {
  return change_kept(caller, request.name, [&](model::VgState& state) -> Status {
    RETURN_IF_ERROR(check_recovered(request.name));
    ASSIGN_OR_RETURN(const auto plan, plan_undelete(*state.group, catalog_, request));
    if (plan.commands.empty()) return {};
    ASSIGN_OR_RETURN(const auto lv, find_kept(*state.group, request.id));
    RETURN_IF_ERROR(check_recovered(lv->name));
    RETURN_IF_ERROR(check_recovered(lv->pool));
    RETURN_IF_ERROR(check_unused(*state.group, *lv));
    return execute_plan(plan, state);
  });
}

ChangeOutcome VolumeGroupWorker::release(const std::string& id, model::Caller caller) {
  return change_kept(caller, "", [&](model::VgState& state) {
    return retention_.release(id, "root has asked for it", state);
  });
}

}  // namespace lvmd::volumes::worker
