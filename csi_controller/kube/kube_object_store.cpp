#include "csi_controller/kube/kube_object_store.hpp"

#include <fmt/format.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <ctime>
#include <mutex>
#include <nlohmann/json.hpp>
#include <utility>

#include "csi_controller/kube/handlers.hpp"
#include "csi_controller/kube/object_requests.hpp"
#include "lib/api/names.hpp"
#include "lib/base/log.hpp"
#include "lib/kube/http_client.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/node_capacity.hpp"
#include "lib/kube/object_json.hpp"
#include "lib/kube/reflector.hpp"
#include "lib/kube/snapshot_json.hpp"
#include "lib/kube/watch_event.hpp"

namespace lvmd::controller {
namespace {

// Without this, an older CRD would silently drop spec.encryption [C-ATTR-1].
constexpr const char* kStrict = "?fieldValidation=Strict";
constexpr const char* kContentsPath = "/apis/snapshot.storage.k8s.io/v1/volumesnapshotcontents";

class RequestPool {
 public:
  // A connection is opened only when all earlier ones are in use.
  static constexpr std::size_t kConnections = 4;

  RequestPool(const kube::KubeOptions& options, int stop_fd);

  // Waits for a free connection, which usually takes milliseconds. Thread-safe.
  [[nodiscard]] Result<kube::HttpResponse> send(const kube::HttpRequest& request);

 private:
  struct Connection {
    Connection(const kube::KubeOptions& options, int stop_fd) : client(options, stop_fd) {}

    std::mutex mutex;
    kube::HttpClient client;
  };

  std::array<std::unique_ptr<Connection>, kConnections> connections_;
  std::atomic<std::size_t> next_ = 0;
};

using kube::HttpRequest;
using kube::HttpResponse;
using kube::KubeOptions;

RequestPool::RequestPool(const KubeOptions& options, int stop_fd) {
  for (auto& connection : connections_) connection = std::make_unique<Connection>(options, stop_fd);
}

Result<HttpResponse> RequestPool::send(const HttpRequest& request) {
  for (const auto& connection : connections_)
    if (const std::unique_lock lock{connection->mutex, std::try_to_lock}; lock)
      return connection->client.send(request);
  Connection& connection = *connections_[next_++ % kConnections];
  const std::lock_guard lock{connection.mutex};
  return connection.client.send(request);
}

using api::Group;
using api::Key;
using api::LogicalVolume;
using api::Quantity;
using kube::member;
using kube::Reflector;
using kube::StopSignal;
using kube::string_member;

std::string claim_path(const std::string& namespace_name, const std::string& name) {
  return fmt::format("/api/v1/namespaces/{}/persistentvolumeclaims/{}",
                     kube::percent_encode(namespace_name), kube::percent_encode(name));
}

// HTTP 410 (OutOfRange) has no meaning for the callers of ObjectStore.
Error to_store_error(Error error) {
  if (error.code == Code::kOutOfRange) error.code = Code::kUnavailable;
  return error;
}

class KubeObjectStore final : public ObjectStore {
 public:
  KubeObjectStore(const KubeOptions& options, const Driver& driver, StopSignal stop,
                  MoveListener listener, const MakeController& make_controller)
      : driver_(driver),
        stop_(std::move(stop)),
        requests_(options, stop_.fd()),
        controller_(make_controller ? make_controller(*this) : nullptr),
        volumes_(driver.group(), feed_, std::move(listener)),
        nodes_(driver, node_cache_),
        persistent_volumes_(driver, *this, controller_.get(), stop_.fd()),
        volumes_reflector_(options, volumes_, stop_.fd()),
        nodes_reflector_(options, nodes_, stop_.fd()),
        persistent_volumes_reflector_(options, persistent_volumes_, stop_.fd()) {}
  KubeObjectStore(const KubeObjectStore&) = delete;
  KubeObjectStore& operator=(const KubeObjectStore&) = delete;
  ~KubeObjectStore() override { stop(); }

  bool is_ready() const override {
    return volumes_reflector_.is_synced() && nodes_reflector_.is_synced();
  }
  const ObjectFeed& cache() const override { return feed_; }
  const NodeCache& nodes() const override { return node_cache_; }
  std::map<std::string, NodeCache::Time> track_absence(const std::vector<std::string>& nodes,
                                                       NodeCache::Time now) override {
    return node_cache_.track_absence(nodes, now);
  }
  Subscription subscribe(const std::string& name) override { return feed_.subscribe(name); }

  Result<LogicalVolume> read(const std::string& name) override {
    return send_for_object({.path = path_of(name)});
  }

  Result<std::vector<LogicalVolume>> read_by_handle(const std::string& handle) override {
    auto found =
        list_holders(handle, "&fieldSelector=" + kube::percent_encode(handle_selector(handle)));
    if (found && found->empty() && api::is_label_value(handle))
      found = list_holders(handle, "&labelSelector=" + kube::percent_encode(fmt::format(
                                                           "{}={}", api::kVolumeIdLabel, handle)));
    // TopoLVM's CRD does not have the selectable field.
    if (!found && found.error().code == Code::kInvalidArgument) {
      if (!has_warned_of_selector_.exchange(true))
        log::warning(
            "the CRD of LogicalVolume does not have the selectable field status.volumeID, so each "
            "unknown handle needs a list of all objects: apply the CRD of this version of lvmd");
      found = list_holders(handle, "");
    }
    if (!found) return std::unexpected(to_store_error(std::move(found.error())));
    return found;
  }

  Result<bool> node_exists(const std::string& name) override {
    const auto body = send({.path = kube::node_path(name)});
    if (!body && body.error().code != Code::kNotFound) return std::unexpected(body.error());
    return body.has_value();
  }

  Result<PersistentVolumeSpec> read_persistent_volume(const std::string& name) override {
    ASSIGN_OR_RETURN(
        const auto body,
        send({.path = fmt::format("{}/{}", kPersistentVolumesPath, kube::percent_encode(name))}));
    ASSIGN_OR_RETURN(const auto volume, kube::parse_response(body));
    return parse_volume_spec(volume, driver_);
  }

  Result<std::optional<PersistentVolumeSpec>> find_persistent_volume(
      const std::string& handle) override {
    // The API server cannot select by handle, so this lists all PersistentVolumes. Only one search
    // runs at a time, because each holds a page of the list in memory.
    const std::lock_guard lock{search_mutex_};
    std::optional<PersistentVolumeSpec> found;
    const Status listed = visit_pages(kPersistentVolumesPath, "", [&](const nlohmann::json& item) {
      PersistentVolumeSpec volume = parse_volume_spec(item, driver_);
      if (volume.handle == handle && (!found || !found->record.released.empty()))
        found = std::move(volume);
      return Status{};
    });
    if (!listed) return std::unexpected(to_store_error(listed.error()));
    return found;
  }

  Result<std::vector<HandleUser>> find_users(const LogicalVolume& object) override {
    std::vector<HandleUser> users;
    const auto add_volume = [&](const nlohmann::json& item) {
      if (const auto volume = parse_volume_spec(item, driver_); volume.handle == object.volume_id())
        users.push_back({"PersistentVolume " + volume.record.name, volume.is_obsolete()});
      return Status{};
    };
    const auto add_content = [&](const nlohmann::json& item) {
      const nlohmann::json& metadata = member(item, "metadata");
      if (kube::snapshot_handle_of(item) == object.volume_id())
        users.push_back({"VolumeSnapshotContent " + string_member(metadata, "name"),
                         metadata.contains("deletionTimestamp")});
      return Status{};
    };
    ASSIGN_OR_RETURN(const bool needs_search, may_be_shared(object));
    if (!needs_search) return users;
    const std::lock_guard lock{search_mutex_};
    const Status listed = is_snapshot(object) ? visit_pages(kContentsPath, "", add_content)
                                              : visit_pages(kPersistentVolumesPath, "", add_volume);
    if (!listed) return std::unexpected(to_store_error(listed.error()));
    return users;
  }

  Result<bool> is_node_dead(const std::string& name) override {
    return kube::is_dead_node(requests_.send({.path = kube::node_path(name)}), std::time(nullptr));
  }

  Result<api::PersistentVolumeRecord> read_claim_record(const std::string& claim) override {
    ASSIGN_OR_RETURN(const auto object, read_claim(claim));
    return parse_claim_record(object);
  }

  Result<bool> has_selected_node(const std::string& claim) override {
    ASSIGN_OR_RETURN(const auto object, read_claim(claim));
    return kube::map_member(member(object, "metadata"), "annotations")
        .contains("volume.kubernetes.io/selected-node");
  }

  Result<std::string> read_secret_name(const std::string& claim) override {
    ASSIGN_OR_RETURN(const auto object, read_claim(claim));
    const std::string name = string_member(member(object, "spec"), "storageClassName");
    if (name.empty()) return fail(Code::kNotFound, "claim {} names no StorageClass", claim);
    ASSIGN_OR_RETURN(const auto storage_class, read_json("/apis/storage.k8s.io/v1/storageclasses/" +
                                                         kube::percent_encode(name)));
    return string_member(member(storage_class, "parameters"),
                         "csi.storage.k8s.io/node-stage-secret-name");
  }

  Result<std::string> recorded_handle(const LogicalVolume& object) override {
    auto handle = is_snapshot(object) ? read_snapshot_handle(object.spec.name)
                                      : read_volume_handle(object.spec.name);
    if (!handle && handle.error().code == Code::kNotFound) return std::string{};
    return handle;
  }

  Result<LogicalVolume> create(const NewObject& wanted) override {
    NewObject object = wanted;
    object.key.group = driver_.group();
    ASSIGN_OR_RETURN(const auto response,
                     requests_.send({.method = "POST",
                                     .path = kube::volumes_path(driver_.group()) + kStrict,
                                     .body = new_object_body(object)}));
    if (auto error = kube::error_of(response.status, response.body)) {
      if (error->code == Code::kAborted && is_already_exists(response.body))
        error->code = Code::kAlreadyExists;
      // A 404 in response to a POST means that the CRD is missing.
      if (error->code == Code::kNotFound) error->code = Code::kUnavailable;
      return std::unexpected(to_store_error(std::move(*error)));
    }
    return kube::parse_object(driver_.group(), response.body);
  }

  Result<LogicalVolume> set_size(const LogicalVolume& object, Quantity size,
                                 const std::string& timestamp) override {
    return send_for_object(
        {.method = "PATCH",
         .path = path_of(object.key.name),
         .body = size_patch(object, size, driver_.resize_annotation(), timestamp)});
  }

  Result<LogicalVolume> set_io_limits(const LogicalVolume& object,
                                      const std::string& limits) override {
    return send_for_object({.method = "PATCH",
                            .path = path_of(object.key.name) + kStrict,
                            .body = limits_patch(object, limits)});
  }

  Result<ObjectOrDeleted> remove(const LogicalVolume& object, DeleteMode removal) override {
    ASSIGN_OR_RETURN(const auto body, send({.method = "DELETE",
                                            .path = path_of(object.key.name),
                                            .body = removal_body(object, removal)}));
    return parse_removal(driver_.group(), body);
  }

  Status remove_finalizer(const LogicalVolume& object) override {
    RETURN_IF_ERROR(patch(object, finalizer_patch(object)));
    return {};
  }

  Status set_node(const LogicalVolume& object, const std::string& node) override {
    RETURN_IF_ERROR(patch(object, node_patch(object, node)));
    return {};
  }

  Result<LogicalVolume> set_metadata(const LogicalVolume& object,
                                     const MetadataChange& change) override {
    return patch(object, metadata_patch(object, change));
  }

  Status delete_claim(const ClaimReference& claim, DryRun dry_run) override {
    RETURN_IF_ERROR(send({.method = "DELETE",
                          .path = claim_path(claim.namespace_name, claim.name),
                          .body = claim_removal_body(claim, dry_run)}));
    return {};
  }

  void stop() override {
    stop_.raise();
    feed_.stop();
    volumes_reflector_.join();
    nodes_reflector_.join();
    persistent_volumes_reflector_.join();
  }

 private:
  [[nodiscard]] std::string path_of(const std::string& name) const {
    return kube::object_path({.group = driver_.group(), .name = name});
  }

  Result<std::string> send(const HttpRequest& request) {
    auto response = requests_.send(request);
    if (response && response->status == 404 && !is_missing_object(response->body))
      return fail(Code::kUnavailable,
                  "the API server does not serve {}: check that the CRD is installed",
                  request.path);
    auto body = kube::body_of(std::move(response));
    if (!body) return std::unexpected(to_store_error(std::move(body.error())));
    return body;
  }

  // Returns false if find_users() can skip its list. Listing all PersistentVolumes for each deleted
  // volume would be slow, and a cluster may lack the CRD of VolumeSnapshotContents.
  Result<bool> may_be_shared(const LogicalVolume& object) {
    if (!is_snapshot(object))
      return !persistent_volumes_reflector_.is_synced() ||
             persistent_volumes_.may_be_shared(object.volume_id());
    const auto page =
        kube::body_of(requests_.send({.path = std::string{kContentsPath} + "?limit=1"}));
    if (!page && page.error().code != Code::kNotFound) return std::unexpected(page.error());
    return page.has_value();
  }

  Result<LogicalVolume> send_for_object(const HttpRequest& request) {
    ASSIGN_OR_RETURN(const auto body, send(request));
    return kube::parse_object(driver_.group(), body);
  }

  Result<LogicalVolume> patch(const LogicalVolume& object, std::string body) {
    return send_for_object(
        {.method = "PATCH", .path = path_of(object.key.name), .body = std::move(body)});
  }

  Result<nlohmann::json> read_json(std::string path) {
    ASSIGN_OR_RETURN(const auto body, send({.path = std::move(path)}));
    return kube::parse_response(body);
  }

  Result<nlohmann::json> read_claim(const std::string& claim) {
    const std::size_t slash = claim.find('/');
    return read_json(claim_path(claim.substr(0, slash), claim.substr(slash + 1)));
  }

  Result<std::string> read_volume_handle(const std::string& name) {
    if (name.empty()) return std::string{};
    ASSIGN_OR_RETURN(auto volume, read_persistent_volume(name));
    return std::move(volume.handle);
  }

  Result<std::string> read_snapshot_handle(const std::string& name) {
    const auto content = kube::content_name(name);
    if (!content) return std::string{};
    ASSIGN_OR_RETURN(
        const auto body,
        send({.path = fmt::format("{}/{}", kContentsPath, kube::percent_encode(*content))}));
    ASSIGN_OR_RETURN(const auto record, kube::parse_response(body));
    return kube::snapshot_handle_of(record);
  }

  // Keeps only one page in memory. Returns OutOfRange if the list expires.
  Status visit_pages(const std::string& collection, const std::string& query,
                     const std::function<Status(const nlohmann::json&)>& visit) {
    std::string continuation;
    do {
      const auto body = kube::body_of(
          requests_.send({.path = kube::list_path(collection, "", continuation) + query}));
      // A missing CRD does not prove that there are no objects.
      if (!body && body.error().code == Code::kNotFound)
        return fail(Code::kUnavailable, "{}", body.error().message);
      RETURN_IF_ERROR(body);
      ASSIGN_OR_RETURN(auto page, kube::parse_list(*body));
      for (const nlohmann::json& item : page.items) RETURN_IF_ERROR(visit(item));
      continuation = std::move(page.continuation);
    } while (!continuation.empty());
    return {};
  }

  Result<std::vector<LogicalVolume>> list_holders(const std::string& handle,
                                                  const std::string& query) {
    std::vector<LogicalVolume> found;
    RETURN_IF_ERROR(visit_pages(
        kube::volumes_path(driver_.group()), query, [&](const nlohmann::json& item) -> Status {
          ASSIGN_OR_RETURN(auto object, kube::object_from_json(driver_.group(), item));
          if ((has_volume(object) ? object.status.volume_id : object.imported_id) == handle)
            found.push_back(std::move(object));
          return {};
        }));
    return found;
  }

  const Driver driver_;
  const StopSignal stop_;
  RequestPool requests_;
  std::atomic<bool> has_warned_of_selector_ = false;
  std::mutex search_mutex_;
  ObjectFeed feed_;
  NodeCache node_cache_;
  std::unique_ptr<PersistentVolumeController> controller_;
  VolumesHandler volumes_;
  NodesHandler nodes_;
  PersistentVolumesHandler persistent_volumes_;
  // Declared last, because their threads use the members above.
  Reflector volumes_reflector_;
  Reflector nodes_reflector_;
  Reflector persistent_volumes_reflector_;
  std::jthread controller_thread_{[this](const std::stop_token& stop) {
    if (controller_) controller_->run(stop);
  }};
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> open_object_store(const KubeOptions& options,
                                                       const Driver& driver, MoveListener listener,
                                                       const MakeController& make_controller) {
  ASSIGN_OR_RETURN(auto stop, StopSignal::open());
  return std::make_unique<KubeObjectStore>(options, driver, std::move(stop), std::move(listener),
                                           make_controller);
}

}  // namespace lvmd::controller
