#include "lvmd/volumes/service/read_model.hpp"

#include <grpcpp/support/slice.h>

#include <algorithm>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::volumes {

Result<grpc::ByteBuffer> ResponseCache::find_or_encode(const std::string& key,
                                                       const Encode& encode) {
  const std::lock_guard lock{mutex_};
  if (const auto known = responses_.find(key); known != responses_.end()) return known->second;
  ASSIGN_OR_RETURN(const auto encoded, encode());
  const grpc::Slice bytes{encoded};
  return responses_.emplace(key, grpc::ByteBuffer{&bytes, 1}).first->second;
}

namespace {

Result<std::shared_ptr<const model::VolumeGroup>> group_in(
    const std::shared_ptr<const model::VgState>& state, std::string_view volume_group) {
  if (state == nullptr)
    return fail(Code::kUnavailable, "volume group {} has not been read yet: try again",
                volume_group)
        .because(reason::kVolumeGroupUnavailable)
        .with(key::kVg, volume_group);
  if (!state->group) {
    Error error = state->group.error();
    if (error.reason.empty())
      error =
          std::move(error).because(reason::kVolumeGroupUnavailable).with(key::kVg, volume_group);
    return std::unexpected(std::move(error));
  }
  return std::shared_ptr<const model::VolumeGroup>{state, &*state->group};
}

// A revert removes the volume before it renames the replacement, and then always completes. Clients
// must not take the volume for lost meanwhile, so the replacement already gets its name here
// [P-REVERT-3].
void name_replacement(const model::VolumeGroup& before, model::VolumeGroup& group) {
  auto& volumes = group.logical_volumes;
  for (model::LogicalVolume& replacement : volumes) {
    if (!model::is_replacement(replacement)) continue;
    const auto replaced = std::ranges::find_if(before.logical_volumes, [&](const auto& lv) {
      return lv.writable && !model::has_reserved_name(lv) && group.find(lv.name) == nullptr &&
             model::lineage_of(lv) == model::lineage_of(replacement);
    });
    if (replaced == before.logical_volumes.end()) continue;
    replacement.name = replaced->name;
    replacement.path = replaced->path;
    std::ranges::sort(volumes, {}, &model::LogicalVolume::name);
    return;
  }
}

}  // namespace

ReadModel::ReadModel(const std::vector<std::string>& volume_groups) {
  for (const std::string& name : volume_groups) slots_.try_emplace(name);
}

void ReadModel::set_volume_groups(const std::vector<std::string>& volume_groups) {
  const std::lock_guard lock{mutex_};
  std::erase_if(slots_, [&volume_groups](const auto& entry) {
    return !std::ranges::contains(volume_groups, entry.first);
  });
  for (const std::string& name : volume_groups) slots_.try_emplace(name);
}

void ReadModel::apply(model::VgState state) { apply(std::move(state), true); }

void ReadModel::apply_from_worker(model::VgState state) { apply(std::move(state), false); }

void ReadModel::apply(model::VgState state, bool from_observer) {
  {
    const std::lock_guard lock{mutex_};
    const auto slot = slots_.find(state.name);
    if (slot == slots_.end()) {
      log::info(fmt::format("ignored a state update for volume group {}, which is not configured",
                            state.name),
                {{log::kVg, state.name}});
      return;
    }
    if (slot->second.state != nullptr && state.observed_at < slot->second.state->observed_at)
      return;
    if (slot->second.observed_unavailable && !from_observer) return;
    slot->second.observed_unavailable = from_observer && !state.group;
    if (state.group) remember(slot->second, *state.group);
    slot->second.state = std::make_shared<const model::VgState>(std::move(state));
    slot->second.responses = std::make_shared<ResponseCache>();
  }
  if (changed_) changed_();
}

void ReadModel::remember(Slot& slot, model::VolumeGroup& group) {
  if (slot.state != nullptr && slot.state->group) name_replacement(*slot.state->group, group);
  if (group.copies.damaged)
    slot.damaged_copies = *group.copies.damaged;
  else
    group.copies.damaged = slot.damaged_copies;
  if (group.unmonitored_pools)
    slot.unmonitored_pools = *group.unmonitored_pools;
  else
    group.unmonitored_pools = slot.unmonitored_pools;
  const auto before = std::exchange(slot.last_usage, {});
  for (const model::LogicalVolume& lv : group.logical_volumes) {
    if (lv.role != model::LvRole::kThinPool) continue;
    if (lv.usage)
      slot.last_usage.emplace(lv.name, *lv.usage);
    else if (const auto known = before.find(lv.name); known != before.end())
      slot.last_usage.insert(*known);
  }
}

std::optional<model::PoolUsage> ReadModel::last_usage(std::string_view volume_group,
                                                      std::string_view pool) const {
  const std::lock_guard lock{mutex_};
  const auto slot = slots_.find(volume_group);
  if (slot == slots_.end()) return std::nullopt;
  const auto known = slot->second.last_usage.find(pool);
  return known == slot->second.last_usage.end() ? std::nullopt : std::optional{known->second};
}

Status ReadModel::check_available(std::string_view volume_group) const {
  {
    const std::lock_guard lock{mutex_};
    const auto slot = slots_.find(volume_group);
    if (slot == slots_.end() || !slot->second.observed_unavailable) return {};
  }
  RETURN_IF_ERROR(group(volume_group));
  return {};
}

std::shared_ptr<const model::VgState> ReadModel::find(std::string_view volume_group) const {
  const std::lock_guard lock{mutex_};
  const auto slot = slots_.find(volume_group);
  return slot == slots_.end() ? nullptr : slot->second.state;
}

Result<std::shared_ptr<const model::VolumeGroup>> ReadModel::group(
    std::string_view volume_group) const {
  return group_in(find(volume_group), volume_group);
}

void ReadModel::hide(std::string_view volume_group, const std::vector<std::string>& volumes) {
  const std::lock_guard lock{mutex_};
  const auto slot = slots_.find(volume_group);
  if (slot == slots_.end()) return;
  slot->second.hidden = std::make_shared<const HiddenVolumes>(volumes.begin(), volumes.end());
  slot->second.responses = std::make_shared<ResponseCache>();
}

Result<ReadModel::View> ReadModel::view(std::string_view volume_group) const {
  // All are read under one lock: a reload may remove the group between two lookups.
  std::shared_ptr<const model::VgState> state;
  View view;
  {
    const std::lock_guard lock{mutex_};
    if (const auto slot = slots_.find(volume_group); slot != slots_.end()) {
      state = slot->second.state;
      view.hidden = slot->second.hidden;
      view.responses = slot->second.responses;
    }
  }
  ASSIGN_OR_RETURN(view.group, group_in(state, volume_group));
  return view;
}

bool ReadModel::is_complete() const {
  const std::lock_guard lock{mutex_};
  return std::ranges::all_of(slots_,
                             [](const auto& entry) { return entry.second.state != nullptr; });
}

}  // namespace lvmd::volumes
