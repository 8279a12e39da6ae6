// An API server in memory, which behaves as ObjectStore requires (tests/support/object_store), and
// the nodes' reconcilers, which a case scripts.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "csi_controller/service/object_store.hpp"
#include "csi_controller/service/waiter.hpp"

namespace lvmd::controller::test {

class FakeObjects final : public ObjectStore {
 public:
  // What a reconciler does with an object after a write to its spec or the request to remove it:
  // it changes the object, or returns false to release it. Called with the lock held.
  using Reconciler = std::function<bool(api::LogicalVolume&)>;

  // Creates, grows and removes every volume at once.
  static bool obey(api::LogicalVolume& object) {
    if (object.removal_wanted) return false;
    object.status.volume_id = object.volume_id();
    object.status.current_size = api::parse_quantity(object.spec.size).value_or(api::Quantity{});
    return true;
  }
  // As a node that is down.
  static bool wait(api::LogicalVolume& /*object*/) { return true; }

  // Empty: there is no reconciler, not even one that is down.
  Reconciler reconciler = obey;
  // Its further writes after each one, in order.
  std::vector<Reconciler> afterwards;
  NodeCache known_nodes;
  // Nodes that exist although the watch has not reported them.
  std::set<std::string> unreported_nodes;
  // By name.
  std::map<std::string, PersistentVolumeSpec> persistent_volumes;
  // The claims, as "NAMESPACE/NAME", for which the scheduler has selected no node.
  std::set<std::string> immediate_claims;
  // The results of recorded_handle(), by spec.name.
  std::map<std::string, std::string> recorded;
  // The results of read_secret_name(), by claim.
  std::map<std::string, std::string> secret_names;
  // The results of read_claim_record() by claim, and of find_users() by handle.
  std::map<std::string, api::PersistentVolumeRecord> claim_records;
  std::map<std::string, std::vector<HandleUser>> users;
  std::set<std::string> dead_nodes;
  bool ready = true;
  // The watch reports nothing while it is set, as if it were late.
  bool watch_is_late = false;
  // The next request of this kind fails with the error.
  std::map<std::string, Error> failures;
  // "create NAME", "remove NAME", ... in order.
  std::vector<std::string> requests;

  FakeObjects() { set_nodes({{.name = "n1", .capacities = {{"00default", 1LL << 40}}}}); }

  void set_nodes(const std::vector<StorageNode>& nodes) {
    known_nodes.replace({});
    for (const StorageNode& node : nodes) known_nodes.put(node.name, node);
  }

  bool is_ready() const override { return ready; }
  const ObjectFeed& cache() const override { return feed_; }
  const NodeCache& nodes() const override { return known_nodes; }
  std::map<std::string, NodeCache::Time> track_absence(const std::vector<std::string>& names,
                                                       NodeCache::Time now) override {
    return known_nodes.track_absence(names, now);
  }
  Subscription subscribe(const std::string& name) override { return feed_.subscribe(name); }

  Result<api::LogicalVolume> read(const std::string& name) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("read", name)) return std::unexpected(*failed);
    const auto found = objects_.find(name);
    if (found == objects_.end()) return fail(Code::kNotFound, "there is no {}", name);
    return found->second;
  }

  Result<std::vector<api::LogicalVolume>> read_by_handle(const std::string& handle) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("list", "")) return std::unexpected(*failed);
    std::vector<api::LogicalVolume> found;
    for (const auto& [name, object] : objects_)
      if (object.status.volume_id == handle) found.push_back(object);
    return found;
  }

  Result<bool> node_exists(const std::string& name) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("node_exists", name)) return std::unexpected(*failed);
    return known_nodes.find(name) || unreported_nodes.contains(name);
  }

  Result<PersistentVolumeSpec> read_persistent_volume(const std::string& name) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("read_volume", name)) return std::unexpected(*failed);
    const auto found = persistent_volumes.find(name);
    if (found == persistent_volumes.end()) return fail(Code::kNotFound, "there is no {}", name);
    return found->second;
  }

  Result<std::optional<PersistentVolumeSpec>> find_persistent_volume(
      const std::string& handle) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("list_volumes", "")) return std::unexpected(*failed);
    for (const auto& [name, volume] : persistent_volumes)
      if (volume.handle == handle) return volume;
    return std::nullopt;
  }

  Result<std::string> read_secret_name(const std::string& claim) override {
    const std::lock_guard lock{mutex_};
    if (!secret_names.contains(claim)) return fail(Code::kNotFound, "there is no {}", claim);
    return secret_names.at(claim);
  }

  Result<api::PersistentVolumeRecord> read_claim_record(const std::string& claim) override {
    const std::lock_guard lock{mutex_};
    if (!claim_records.contains(claim)) return fail(Code::kNotFound, "there is no {}", claim);
    return claim_records.at(claim);
  }

  Result<bool> is_node_dead(const std::string& name) override {
    const std::lock_guard lock{mutex_};
    return dead_nodes.contains(name) || !known_nodes.find(name);
  }

  Result<std::vector<HandleUser>> find_users(const api::LogicalVolume& object) override {
    const std::lock_guard lock{mutex_};
    return users[object.volume_id()];
  }

  Result<bool> has_selected_node(const std::string& claim) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("read_claim", claim)) return std::unexpected(*failed);
    return !immediate_claims.contains(claim);
  }

  Result<std::string> recorded_handle(const api::LogicalVolume& object) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("recorded_handle", object.key.name)) return std::unexpected(*failed);
    return recorded[object.spec.name];
  }

  Result<api::LogicalVolume> create(const NewObject& wanted) override {
    const std::lock_guard lock{mutex_};
    const std::string& name = wanted.key.name;
    if (auto failed = begin("create", name)) return std::unexpected(*failed);
    if (objects_.contains(name)) return fail(Code::kAlreadyExists, "{} exists", name);
    api::LogicalVolume object;
    object.key = wanted.key;
    object.spec = wanted.spec;
    object.annotations = wanted.annotations;
    object.uid = fmt::format("uid-{}", ++uids_);
    object.imported_id = wanted.imported_id;
    object.generation = 1;
    object.creation_timestamp = "2026-01-31T12:00:00Z";
    if (reconciler) object.finalizers = {"topolvm.io/logicalvolume"};
    return write(object);
  }

  Result<api::LogicalVolume> set_size(const api::LogicalVolume& object, api::Quantity size,
                                      const std::string& timestamp) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("set_size", object.key.name)) return std::unexpected(*failed);
    auto current = expect(object, DeleteMode::kIfUnchanged);
    if (!current) return current;
    const std::string text = api::format_quantity(size);
    if (current->spec.size != text) ++current->generation;
    current->spec.size = text;
    current->annotations["topolvm.io/resize-requested-at"] = timestamp;
    return write(*current);
  }

  Result<api::LogicalVolume> set_io_limits(const api::LogicalVolume& object,
                                           const std::string& limits) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("set_io_limits", object.key.name)) return std::unexpected(*failed);
    auto current = expect(object, DeleteMode::kIfUnchanged);
    if (!current) return current;
    if (std::exchange(current->spec.io_limits, limits) != limits) ++current->generation;
    return write(*current);
  }

  Result<ObjectOrDeleted> remove(const api::LogicalVolume& object, DeleteMode removal) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("remove", object.key.name)) return std::unexpected(*failed);
    auto current = expect(object, removal);
    if (!current) return std::unexpected(current.error());
    if (current->finalizers.empty()) {
      forget(object.key.name);
      return ObjectOrDeleted{};
    }
    if (!current->removal_wanted) ++current->generation;
    current->removal_wanted = true;
    current->deletion_timestamp = "2026-01-31T13:00:00Z";
    return ObjectOrDeleted{write(*current)};
  }

  Status remove_finalizer(const api::LogicalVolume& object) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("remove_finalizer", object.key.name)) return std::unexpected(*failed);
    ASSIGN_OR_RETURN(auto current, expect(object, DeleteMode::kIfUnchanged));
    std::erase(current.finalizers, api::finalizer_of(current.key.group));
    if (current.finalizers.empty() && current.removal_wanted)
      forget(object.key.name);
    else
      keep(current);
    return {};
  }

  Status set_node(const api::LogicalVolume& object, const std::string& node) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("set_node", object.key.name)) return std::unexpected(*failed);
    ASSIGN_OR_RETURN(auto current, expect(object, DeleteMode::kIfUnchanged));
    if (!is_snapshot(current) || (has_volume(current) && !current.status.snapshot))
      return fail(Code::kInvalidArgument, "spec.nodeName cannot be changed");
    current.spec.node_name = node;
    keep(current);
    return {};
  }

  Result<api::LogicalVolume> set_metadata(const api::LogicalVolume& object,
                                          const MetadataChange& change) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin("set_metadata", object.key.name)) return std::unexpected(*failed);
    ASSIGN_OR_RETURN(auto current, expect(object, DeleteMode::kIfUnchanged));
    for (const auto& [key, value] : change.labels) current.labels[key] = value;
    for (const auto& [key, value] : change.annotations) current.annotations[key] = value;
    return keep(current);
  }

  Status delete_claim(const ClaimReference& claim, DryRun dry_run) override {
    const std::lock_guard lock{mutex_};
    if (auto failed = begin(dry_run == DryRun::kYes ? "dry_run" : "delete_claim", claim.name))
      return std::unexpected(*failed);
    return {};
  }

  void stop() override { feed_.stop(); }

  // A reconciler, or a person, changes an object. The reconciler of the fake is not called.
  void change(const std::string& name, const std::function<void(api::LogicalVolume&)>& how) {
    const std::lock_guard lock{mutex_};
    api::LogicalVolume object = objects_.at(name);
    how(object);
    keep(object);
  }
  // An object that exists before the case.
  void add(const api::LogicalVolume& object) {
    const std::lock_guard lock{mutex_};
    keep(object);
  }
  void drop(const std::string& name) {
    const std::lock_guard lock{mutex_};
    forget(name);
  }
  std::optional<api::LogicalVolume> find(const std::string& name) {
    const std::lock_guard lock{mutex_};
    const auto found = objects_.find(name);
    return found == objects_.end() ? std::nullopt : std::optional{found->second};
  }

 private:
  std::optional<Error> begin(const std::string& kind, const std::string& name) {
    requests.push_back(name.empty() ? kind : kind + " " + name);
    const auto failure = failures.find(kind);
    if (failure == failures.end()) return std::nullopt;
    Error error = failure->second;
    failures.erase(failure);
    return error;
  }

  Result<api::LogicalVolume> expect(const api::LogicalVolume& object, DeleteMode removal) {
    const auto found = objects_.find(object.key.name);
    if (found == objects_.end()) return fail(Code::kNotFound, "there is no {}", object.key.name);
    const bool is_same = found->second.uid == object.uid &&
                         (removal == DeleteMode::kAlways ||
                          found->second.resource_version == object.resource_version);
    if (!is_same) return fail(Code::kAborted, "{} has changed", object.key.name);
    return found->second;
  }

  // The object as written. What the reconciler does follows, and only the watch reports it.
  api::LogicalVolume write(const api::LogicalVolume& object) {
    const api::LogicalVolume written = keep(object);
    if (!reconciler) return written;
    api::LogicalVolume handled = written;
    if (!reconciler(handled)) {
      forget(object.key.name);
    } else if (handled != written) {
      keep(handled);
    }
    for (const Reconciler& next : afterwards)
      if (next(handled)) keep(handled);
    return written;
  }

  api::LogicalVolume keep(api::LogicalVolume object) {
    object.resource_version = fmt::format("{}", ++versions_);
    object.has_finalizer =
        std::ranges::contains(object.finalizers, api::finalizer_of(object.key.group));
    objects_[object.key.name] = object;
    if (!watch_is_late) feed_.put(object);
    return object;
  }

  void forget(const std::string& name) {
    objects_.erase(name);
    if (!watch_is_late) feed_.erase(name);
  }

  mutable std::mutex mutex_;
  ObjectFeed feed_;
  std::map<std::string, api::LogicalVolume> objects_;
  unsigned uids_ = 0;
  unsigned versions_ = 100;
};

// A limit that no case reaches, and one that is over.
inline CallLimit long_limit() {
  return {.deadline = std::chrono::steady_clock::now() + std::chrono::minutes{1}};
}
inline CallLimit no_time() { return {.deadline = std::chrono::steady_clock::now()}; }

}  // namespace lvmd::controller::test
