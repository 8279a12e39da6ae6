#include "csi_controller/controllers/node_cleanup.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <ranges>

#include "lib/api/backoff.hpp"
#include "lib/base/log.hpp"

namespace lvmd::controller {
namespace {

constexpr std::chrono::milliseconds kLongestCleanupInterval{10'000};
// Another node takes over the lookup of an imported backup if the present node has reported nothing
// for kSilentLookup, or has not found the backup within kFailedLookup [C-NODE-5].
constexpr std::chrono::seconds kSilentLookup{20};
constexpr std::chrono::minutes kFailedLookup{5};

// Returns false if the step must be repeated.
bool report(const Status& done, const std::string& node, const std::string& name) {
  if (done || done.error().code == Code::kNotFound) return true;
  // Aborted: the other replica or a sidecar has changed the object.
  if (done.error().code != Code::kAborted && done.error().code != Code::kCancelled)
    log::warning(fmt::format("cannot clean up LogicalVolume {} of node {}: {}", name, node,
                             describe(done.error())));
  return false;
}

}  // namespace

void NodeCleanup::run(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    run_once(std::chrono::steady_clock::now());
    api::pause(stop, std::min(options_.grace_period / 4, kLongestCleanupInterval));
  }
}

void NodeCleanup::run_once(Time now) {
  if (!store_.is_ready()) {
    // No node can register while the API server is down, so that time must not count.
    static_cast<void>(store_.track_absence({}, now));
    return;
  }
  hand_over_waiting_backups(now);
  const auto uses = store_.cache().nodes();
  const auto names = std::views::keys(uses);
  const auto absent = store_.track_absence({names.begin(), names.end()}, now);
  std::erase_if(checked_,
                [&](const auto& checked) { return now - checked.second >= options_.grace_period; });
  const bool deletes_claims = options_.deletes_claims && may_delete_claims(absent, uses, now);

  std::map<std::string, Work> due;
  for (const auto& [node, since] : absent)
    if (!node.empty() && now - since >= options_.grace_period) due[node] = {};
  if (due.empty()) return;
  store_.cache().for_each([&](const ObjectSummary& object) {
    const auto work = due.find(object.node);
    if (work == due.end()) return;
    if (object.is_being_deleted) {
      if (object.has_finalizer) work->second.to_release.push_back(object.name);
      return;
    }
    const bool is_created_snapshot = object.snapshot && object.is_created;
    if (deletes_claims && !is_created_snapshot && !checked_.contains(object.name))
      work->second.to_delete.push_back(object.name);
  });
  for (const auto& [node, work] : due)
    if (!work.to_release.empty() || !work.to_delete.empty()) clean_up(node, work, now);
}

// Many absent nodes suggest a mistake, or a control plane that was restored without its Nodes.
// They return one by one, so the slower ones get a whole grace period afterwards.
bool NodeCleanup::may_delete_claims(const std::map<std::string, Time>& absent,
                                    const std::map<std::string, NodeUse>& uses, Time now) {
  const auto lost = static_cast<std::size_t>(std::ranges::count_if(
      absent, [&](const auto& node) { return uses.at(node.first).volumes > 0; }));
  const std::size_t present = store_.nodes().size();
  if (lost > present) {
    if (!most_absent_at_)
      log::warning(fmt::format(
          "{} nodes with volumes are absent and only {} are present: no claims are deleted until "
          "at least half of the nodes have been present for the grace period",
          lost, present));
    most_absent_at_ = now;
  } else if (most_absent_at_ && now - *most_absent_at_ >= options_.grace_period) {
    most_absent_at_.reset();
  }
  return !most_absent_at_;
}

void NodeCleanup::clean_up(const std::string& node, const Work& work, Time now) {
  // The watch of the Nodes may be behind, so the API server must confirm that the Node is gone.
  const auto exists = store_.node_exists(node);
  if (!exists && exists.error().code != Code::kCancelled)
    log::warning(
        fmt::format("cannot confirm that node {} is deleted: {}", node, describe(exists.error())));
  if (!exists || *exists) return;
  for (const std::string& name : work.to_release) report(release(node, name), node, name);
  for (const std::string& name : work.to_delete)
    if (report(delete_volume(node, name), node, name)) checked_[name] = now;
}

Status NodeCleanup::release(const std::string& node, const std::string& name) {
  ASSIGN_OR_RETURN(const auto object, store_.read(name));
  if (object.spec.node_name != node || !object.removal_wanted || !object.has_finalizer) return {};
  if (is_snapshot(object) && api::is_backed_up(object)) return hand_over(object);
  RETURN_IF_ERROR(store_.remove_finalizer(object));
  log::notice(fmt::format(
      "released LogicalVolume {} of the deleted node {}; if the node returns, it keeps the LV {}",
      name, node, object.volume_id()));
  return {};
}

void NodeCleanup::hand_over_waiting_backups(Time now) {
  std::map<std::string, Time> earlier = std::exchange(waiting_since_, {});
  std::vector<std::pair<ObjectSummary, Time::duration>> waiting;
  store_.cache().for_each([&](const ObjectSummary& object) {
    if (!object.snapshot) return;
    const bool awaits_deletion = object.snapshot->is_stored && object.is_being_deleted;
    if (!object.snapshot->awaits_lookup && !awaits_deletion) return;
    const std::string key = object.uid + object.node;
    const Time since = earlier.try_emplace(key, now).first->second;
    waiting_since_[key] = since;
    waiting.emplace_back(object, now - since);
  });
  for (const auto& [object, waited] : waiting)
    report(hand_over_if_due(object, waited), object.node, object.name);
}

// [C-NODE-5]
Status NodeCleanup::hand_over_if_due(const ObjectSummary& summary, Time::duration waited) {
  const bool has_node = store_.nodes().find(summary.node).has_value();
  if (!summary.snapshot->awaits_lookup) {
    // release() handles a deleted node.
    if (!has_node || waited < options_.grace_period) return {};
    ASSIGN_OR_RETURN(const bool is_dead, store_.is_node_dead(summary.node));
    if (!is_dead) return {};
  } else if (has_node && waited < kSilentLookup) {
    return {};
  }
  ASSIGN_OR_RETURN(const auto object, store_.read(summary.name));
  if (object.uid != summary.uid || object.spec.node_name != summary.node) return {};
  if (!summary.snapshot->awaits_lookup) return hand_over(object);
  if (!awaits_lookup(object)) return {};
  const auto holders = store_.cache().with_handle(object.volume_id());
  for (const ObjectSummary& other : holders) {
    if (other.uid != object.volume_id() || !other.snapshot || other.snapshot->is_ready) continue;
    ASSIGN_OR_RETURN(const bool is_dead, store_.is_node_dead(other.node));
    if (is_dead) return give_way(other);
  }
  const auto is_original = [](const ObjectSummary& one) {
    return one.is_created && !one.is_being_deleted;
  };
  // No node has acted on the object, so its deletion cannot affect the backup.
  if (!object.has_finalizer && std::ranges::any_of(holders, is_original)) {
    RETURN_IF_ERROR(store_.remove(object, DeleteMode::kIfUnchanged));
    return {};
  }
  const bool is_still_looking = has_node && object.status.snapshot && waited < kFailedLookup;
  if (is_still_looking) return {};
  return hand_over(object);
}

// Deletes the object of a backup whose node has stored it, but has died before reporting that. The
// backup has been imported since, and only one object can have its handle. Nobody confirms this
// deletion, so a node that returns keeps the backup [R-DELETE-6].
Status NodeCleanup::give_way(const ObjectSummary& unfinished) {
  ASSIGN_OR_RETURN(const auto object, store_.read(unfinished.name));
  if (object.uid != unfinished.uid || api::is_backed_up(object)) return {};
  ASSIGN_OR_RETURN(const auto kept, store_.remove(object, DeleteMode::kIfUnchanged));
  if (kept) RETURN_IF_ERROR(store_.remove_finalizer(*kept));
  log::notice(
      fmt::format("released LogicalVolume {} of the dead node {}, because its backup was imported",
                  unfinished.name, unfinished.node));
  return {};
}

// Any reconciler can find or delete a backup. Each node is tried in turn, and the first choice
// varies, so that one broken node holds up few backups.
Status NodeCleanup::hand_over(const api::LogicalVolume& object) {
  const std::string& former = object.spec.node_name;
  std::vector<std::string> nodes;
  store_.nodes().for_each([&nodes](const StorageNode& node) {
    if (!node.capacities.empty()) nodes.push_back(node.name);
  });
  const auto found = std::ranges::find(nodes, former);
  const std::size_t first = found != nodes.end() ? static_cast<std::size_t>(found - nodes.begin())
                                                 : std::hash<std::string>{}(object.uid);
  for (std::size_t step = 0; step < nodes.size(); ++step) {
    const std::string& node = nodes[(first + step) % nodes.size()];
    if (node == former || store_.is_node_dead(node).value_or(true)) continue;
    RETURN_IF_ERROR(store_.set_node(object, node));
    log::notice(fmt::format("node {} takes over the backup of LogicalVolume {} from node {}", node,
                            object.key.name, former));
    break;
  }
  return {};
}

Status NodeCleanup::delete_volume(const std::string& node, const std::string& name) {
  ASSIGN_OR_RETURN(const auto object, store_.read(name));
  if (object.spec.node_name != node) return {};
  if (!has_volume(object) && (object.is_imported() || object.lacks_volume_id)) return {};
  // No client has received a handle, so no client will ever delete this object.
  if (object.status.volume_id.empty()) {
    RETURN_IF_ERROR(store_.remove(object, DeleteMode::kIfUnchanged));
    return {};
  }
  if (is_snapshot(object)) return {};
  ASSIGN_OR_RETURN(const auto volume, store_.read_persistent_volume(object.spec.name));
  if (volume.handle != object.status.volume_id || volume.reclaim_policy != "Delete" ||
      volume.claim.uid.empty())
    return {};
  // The node may return before the object is released. Its reconciler must then keep the data,
  // which no user has asked to delete. The dry run keeps the annotation off a volume whose claim
  // a policy protects.
  if (!api::is_abandoned(object)) {
    RETURN_IF_ERROR(store_.delete_claim(volume.claim, DryRun::kYes));
    RETURN_IF_ERROR(store_.set_metadata(
        object, {.annotations = {{std::string{api::kAbandonAnnotation}, "true"}}}));
  }
  RETURN_IF_ERROR(store_.delete_claim(volume.claim, DryRun::kNo));
  log::notice(
      fmt::format("deleted the claim {}/{}, because its volume {} is on the deleted node {}",
                  volume.claim.namespace_name, volume.claim.name, volume.handle, node));
  return {};
}

}  // namespace lvmd::controller
