#include "reconciler/stores/kube/kube_store.hpp"

#include <algorithm>
#include <atomic>
#include <functional>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "lib/api/logical_volume.hpp"
#include "lib/kube/http_client.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/object_json.hpp"
#include "lib/kube/reflector.hpp"
#include "lib/kube/watch_event.hpp"
#include "reconciler/stores/kube/events.hpp"
#include "reconciler/stores/kube/node_writer.hpp"
#include "reconciler/stores/kube/patch_json.hpp"
#include "reconciler/stores/kube/volume_handler.hpp"

namespace lvmd::reconciler::kube_store {
namespace {

// Fails with NotFound only if the API group has no CRD [R-KUBE-5].
Status visit_all_objects(HttpClient& http, Group group,
                         const std::function<Status(const nlohmann::json&)>& handle_object) {
  std::string continuation;
  std::size_t listed = 0;
  do {
    const auto body =
        body_of(http.send({.path = list_path(volumes_path(group), "", continuation, listed)}));
    if (!body && !continuation.empty()) return fail(Code::kUnavailable, "{}", body.error().message);
    RETURN_IF_ERROR(body);
    ASSIGN_OR_RETURN(auto page, parse_list(*body));
    for (const nlohmann::json& object : page.items) RETURN_IF_ERROR(handle_object(object));
    listed += page.items.size();
    continuation = std::move(page.continuation);
  } while (!continuation.empty());
  return {};
}

Result<std::vector<LogicalVolume>> list_copies(HttpClient& http, const Key& source) {
  std::vector<LogicalVolume> dependents;
  const Status listed =
      visit_all_objects(http, source.group, [&](const nlohmann::json& object) -> Status {
        if (string_member(member(object, "spec"), "source") != source.name) return {};
        ASSIGN_OR_RETURN(auto copy, object_from_json(source.group, object));
        dependents.push_back(std::move(copy));
        return {};
      });
  RETURN_IF_ERROR(listed);
  return dependents;
}

class KubeStore final : public VolumeStore {
 public:
  KubeStore(const KubeOptions& options, StopSignal stop)
      : options_(options),
        stop_(std::move(stop)),
        cache_(options.node_name),
        volumes_(Group::kTopolvm, options.node_name, cache_),
        legacy_volumes_(Group::kLegacy, options.node_name, cache_),
        writer_(options, stop_.fd()),
        lister_(options, stop_.fd()),
        events_(options, stop_.fd()),
        node_(options, stop_.fd()) {}
  KubeStore(const KubeStore&) = delete;
  KubeStore& operator=(const KubeStore&) = delete;
  ~KubeStore() override { stop(); }

  Status start(Changed changed) override {
    cache_.on_change(std::move(changed));
    for (VolumeHandler* const volumes : {&volumes_, &legacy_volumes_})
      reflectors_.push_back(std::make_unique<Reflector>(options_, *volumes, stop_.fd()));
    node_reflector_.emplace(options_, node_, stop_.fd());
    started_ = true;
    return {};
  }

  void stop() override {
    stop_.raise();
    // The reflectors are not destroyed, because the readiness probe may still read them.
    for (const auto& reflector : reflectors_) reflector->join();
    if (node_reflector_) node_reflector_->join();
    events_.stop();
  }

  bool is_ready() const override {
    return started_ &&
           std::ranges::all_of(reflectors_, [](const auto& one) { return one->is_synced(); });
  }

  std::vector<Key> keys() const override { return cache_.keys(); }
  std::optional<LogicalVolume> get(const Key& key) const override { return cache_.get(key); }

  std::optional<std::vector<VolumeReference>> volume_references() const override {
    if (!is_ready()) return std::nullopt;
    std::vector<VolumeReference> references = cache_.volume_references();
    // The API server may have become unreachable meanwhile.
    return is_ready() ? std::optional{std::move(references)} : std::nullopt;
  }

  // [R-LEDG-5]
  Result<std::set<std::string>> all_volume_names() override {
    return fail(Code::kFailedPrecondition,
                "a PersistentVolume may use a volume that has no object, so --remove-orphans-after "
                "only warns in a cluster: run `lvmctl export` or `lvmctl remove`");
  }

  Result<std::vector<LogicalVolume>> dependents_of(const LogicalVolume& source) override {
    const std::lock_guard lock{lister_mutex_};
    return list_copies(lister_, source.key);
  }

  // Unlike the Node's name, its UID differs between clusters and after the Node is recreated.
  std::string owner() const override {
    const std::string uid = node_.uid();
    return uid.empty() ? uid : std::string{kKubeOwnerPrefix} + uid;
  }

  Result<LogicalVolume> reread(const Key& key) override {
    return send(key, {.path = object_path(key)});
  }

  Result<LogicalVolume> add_finalizer(const LogicalVolume& object) override {
    return patch(object.key, object_path(object.key), finalizer_patch(object));
  }

  // metadata.deletionTimestamp already persists the decision.
  Result<LogicalVolume> begin_removal(const LogicalVolume& object) override { return object; }

  Result<LogicalVolume> write_status(const LogicalVolume& object,
                                     const VolumeStatus& status) override {
    return patch(object.key, status_path(object.key), status_patch(object, status));
  }

  Status remove_finalizer(const LogicalVolume& object) override {
    const auto released =
        patch(object.key, object_path(object.key), finalizer_removal_patch(object));
    if (!released && released.error().code != Code::kNotFound)
      return std::unexpected(released.error());
    return {};
  }

  void record_event(const LogicalVolume& object, const Event& event) override {
    events_.send(involved(object), event);
  }

  Status publish(const Capacity& capacity) override {
    RETURN_IF_ERROR(node_.publish(capacity));
    if (const auto event = node_.check_name(capacity.node_name))
      events_.send({"v1", "Node", options_.node_name, node_.uid()}, *event);
    return {};
  }

 private:
  Result<LogicalVolume> patch(const Key& key, const std::string& path, const std::string& body) {
    return send(key, {.method = "PATCH", .path = path, .body = body});
  }

  Result<LogicalVolume> send(const Key& key, const HttpRequest& request) {
    // One connection for all requests is enough, because a response takes milliseconds.
    const std::lock_guard lock{writer_mutex_};
    ASSIGN_OR_RETURN(const auto body, body_of(writer_.send(request)));
    return parse_object(key.group, body);
  }

  const KubeOptions options_;
  const StopSignal stop_;
  ObjectCache cache_;
  VolumeHandler volumes_;
  VolumeHandler legacy_volumes_;
  std::mutex writer_mutex_;
  HttpClient writer_;
  // Lists use a separate connection, because a cluster-wide list is slow.
  std::mutex lister_mutex_;
  HttpClient lister_;
  EventSender events_;
  NodeWriter node_;
  // Readiness ignores this reflector, because reconciliation does not need the Node.
  std::optional<Reflector> node_reflector_;
  // Does not change after `started_` is set.
  std::vector<std::unique_ptr<Reflector>> reflectors_;
  std::atomic<bool> started_ = false;
};

}  // namespace

Result<std::unique_ptr<VolumeStore>> open_kube_store(const KubeOptions& options) {
  ASSIGN_OR_RETURN(auto stop, StopSignal::open());
  return std::make_unique<KubeStore>(options, std::move(stop));
}

}  // namespace lvmd::reconciler::kube_store
