#include "csi_controller/kube/kube_object_store.hpp"

#include <array>
#include <atomic>
#include <cstddef>
#include <mutex>
#include <nlohmann/json.hpp>
#include <utility>

#include "csi_controller/kube/handlers.hpp"
#include "csi_controller/kube/object_requests.hpp"
#include "lib/kube/http_client.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/object_json.hpp"
#include "lib/kube/reflector.hpp"
#include "lib/kube/snapshot_json.hpp"
#include "lib/kube/watch_event.hpp"

namespace lvmd::controller {
namespace {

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
using kube::Reflector;
using kube::StopSignal;

// A list can expire while its pages are read.
constexpr int kListAttempts = 3;

// HTTP 410 (OutOfRange) has no meaning for the callers of ObjectStore.
Error to_store_error(Error error) {
  if (error.code == Code::kOutOfRange) error.code = Code::kUnavailable;
  return error;
}

class KubeObjectStore final : public ObjectStore {
 public:
  KubeObjectStore(const KubeOptions& options, const Driver& driver, StopSignal stop)
      : driver_(driver),
        stop_(std::move(stop)),
        requests_(options, stop_.fd()),
        volumes_(driver.group(), feed_),
        nodes_(driver),
        volumes_reflector_(options, volumes_, stop_.fd()),
        nodes_reflector_(options, nodes_, stop_.fd()) {}
  KubeObjectStore(const KubeObjectStore&) = delete;
  KubeObjectStore& operator=(const KubeObjectStore&) = delete;
  ~KubeObjectStore() override { stop(); }

  bool is_ready() const override {
    return volumes_reflector_.is_synced() && nodes_reflector_.is_synced();
  }
  const ObjectFeed& cache() const override { return feed_; }
  std::vector<StorageNode> nodes() const override { return nodes_.all(); }
  Subscription subscribe(const std::string& name) override { return feed_.subscribe(name); }

  Result<LogicalVolume> read(const std::string& name) override {
    return send_for_object({.path = path_of(name)});
  }

  Result<std::vector<LogicalVolume>> list() override {
    for (int attempt = 1;; ++attempt) {
      auto all = list_pages();
      const bool has_expired = !all && all.error().code == Code::kOutOfRange;
      if (has_expired && attempt < kListAttempts) continue;
      if (!all) return std::unexpected(to_store_error(std::move(all.error())));
      return all;
    }
  }

  Result<std::string> recorded_handle(const LogicalVolume& object) override {
    using kube::member;
    using kube::string_member;
    const bool of_snapshot = is_snapshot(object);
    const std::string name =
        of_snapshot ? kube::content_name(object.spec.name).value_or("") : object.spec.name;
    if (name.empty()) return std::string{};
    const std::string collection = of_snapshot
                                       ? "/apis/snapshot.storage.k8s.io/v1/volumesnapshotcontents/"
                                       : "/api/v1/persistentvolumes/";
    const auto body = send({.path = collection + kube::percent_encode(name)});
    if (!body && body.error().code == Code::kNotFound) return std::string{};
    RETURN_IF_ERROR(body);
    ASSIGN_OR_RETURN(const auto record, kube::parse_response(*body));
    return of_snapshot ? string_member(member(record, "status"), "snapshotHandle")
                       : string_member(member(member(record, "spec"), "csi"), "volumeHandle");
  }

  Result<LogicalVolume> create(const NewObject& object) override {
    ASSIGN_OR_RETURN(const auto response,
                     requests_.send({.method = "POST",
                                     .path = kube::volumes_path(driver_.group()),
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

  Result<ObjectOrDeleted> remove(const LogicalVolume& object, DeleteMode removal) override {
    ASSIGN_OR_RETURN(const auto body, send({.method = "DELETE",
                                            .path = path_of(object.key.name),
                                            .body = removal_body(object, removal)}));
    return parse_removal(driver_.group(), body);
  }

  void stop() override {
    stop_.raise();
    feed_.stop();
    volumes_reflector_.join();
    nodes_reflector_.join();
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

  Result<LogicalVolume> send_for_object(const HttpRequest& request) {
    ASSIGN_OR_RETURN(const auto body, send(request));
    return kube::parse_object(driver_.group(), body);
  }

  // OutOfRange when the list has expired.
  Result<std::vector<LogicalVolume>> list_pages() {
    std::vector<LogicalVolume> all;
    std::string continuation;
    do {
      const auto path = kube::list_path(kube::volumes_path(driver_.group()), "", continuation);
      const auto body = kube::body_of(requests_.send({.path = path}));
      // A missing CRD does not prove that there are no objects.
      if (!body && body.error().code == Code::kNotFound)
        return fail(Code::kUnavailable, "{}", body.error().message);
      RETURN_IF_ERROR(body);
      ASSIGN_OR_RETURN(auto page, kube::parse_list(*body));
      for (const nlohmann::json& item : page.items) {
        ASSIGN_OR_RETURN(auto object, kube::object_from_json(driver_.group(), item));
        all.push_back(std::move(object));
      }
      continuation = std::move(page.continuation);
    } while (!continuation.empty());
    return all;
  }

  const Driver driver_;
  const StopSignal stop_;
  RequestPool requests_;
  ObjectFeed feed_;
  VolumesHandler volumes_;
  NodesHandler nodes_;
  // Declared last, because their threads use the members above.
  Reflector volumes_reflector_;
  Reflector nodes_reflector_;
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> open_object_store(const KubeOptions& options,
                                                       const Driver& driver) {
  ASSIGN_OR_RETURN(auto stop, StopSignal::open());
  return std::make_unique<KubeObjectStore>(options, driver, std::move(stop));
}

}  // namespace lvmd::controller
