#include "lvmd/volumes/worker/monitoring/retention.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/log.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"

namespace lvmd::volumes::worker {
namespace {

// The group is read at this interval, because other programs can take space or begin to remove a
// disk.
constexpr std::chrono::seconds kReadInterval{10};
constexpr std::chrono::seconds kReleaseRetry{10};

model::Expiry::Now now() {
  return {.wall = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()),
          .steady = std::chrono::steady_clock::now()};
}

}  // namespace

void Retention::update(const model::VgState& state) {
  read_at_ = Clock::now() + kReadInterval;
  if (!state.group) return;
  known_.reset();
  if (std::ranges::any_of(state.group->logical_volumes, model::is_kept)) known_ = *state.group;
  expiry_.observe(*state.group, now());
  std::erase_if(retry_at_, [&](const auto& failed) {
    if (find_kept(*state.group, failed.first) && failed.second + kReleaseRetry > Clock::now())
      return false;
    recovery_.set_warning("release of " + failed.first, "");
    return true;
  });
}

void Retention::set_usage(const std::string& pool, model::PoolUsage usage) {
  for (model::LogicalVolume& lv : known_->logical_volumes)
    if (lv.name == pool) lv.usage = usage;
}

model::Circumstances Retention::circumstances(std::optional<std::string> requested) const {
  model::Circumstances result{.expired = expiry_.expired(now()), .requested = std::move(requested)};
  for (const auto& [id, time] : retry_at_)
    if (time > Clock::now()) result.blocked.insert(id);
  return result;
}

bool Retention::step() {
  if (!known_ || !group_.access()) return false;
  if (Clock::now() < read_at_ && !model::next_release(*known_, catalog_, circumstances({})))
    return false;
  model::VgState state = group_.read();
  return release_next(state);
}

bool Retention::release_next(model::VgState& state, std::optional<std::string> requested) {
  update(state);
  if (!state.group) return false;
  const auto next =
      model::next_release(*state.group, catalog_, circumstances(std::move(requested)));
  if (!next) return false;
  const std::string id = next->lv->id;
  const std::string name = model::removal_of(*next->lv).name;
  if (const Status done = release(id, next->cause, state); !done) {
    retry_at_[id] = Clock::now() + kReleaseRetry;
    recovery_.set_warning(
        "release of " + id,
        fmt::format("cannot release the removed volume {}/{}: {}. lvmd keeps trying", state.name,
                    name, done.error().message));
  }
  update(state);
  return true;
}

Status Retention::release(const std::string& id, std::string_view cause, model::VgState& state) {
  ASSIGN_OR_RETURN(const auto lv, find_kept(*state.group, id));
  for (const std::string& name : {lv->name, lv->pool})
    if (const auto failure = recovery_.failures().find(name); failure != recovery_.failures().end())
      return fail(Code::kUnavailable, "{}", failure->second);
  const std::string name = model::removal_of(*lv).name;
  ASSIGN_OR_RETURN(const auto plan, plan_release(*state.group, catalog_, *lv));
  const Status done = execute_(plan, state);
  // The next step of the erasures reports and retries a failure.
  if (state.group) static_cast<void>(erasures_.reclaim_and_schedule(state));
  RETURN_IF_ERROR(done);
  log::notice(fmt::format("released the removed volume {}/{}, because {}", state.name, name, cause),
              {{log::kVg, state.name}, {log::kLv, name}});
  return {};
}

}  // namespace lvmd::volumes::worker
