// Continuously lists and watches one Kubernetes resource, like the Reflector of client-go. See
// docs/internals/reconciler.md, R-KUBE-3 to R-KUBE-7.
#pragma once

#include <atomic>
#include <chrono>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <thread>

#include "lib/base/result.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::kube {

// Names the resource that a Reflector watches, and receives its objects. Only the reflector's
// thread calls it. Returning an Error, for an object that cannot be parsed, ends the list or watch.
class ResourceHandler {
 public:
  ResourceHandler() = default;
  ResourceHandler(const ResourceHandler&) = delete;
  ResourceHandler& operator=(const ResourceHandler&) = delete;
  virtual ~ResourceHandler() = default;

  // The name of the resource in log messages.
  [[nodiscard]] virtual std::string name() const = 0;
  // The URL path of the resource, without a query string.
  [[nodiscard]] virtual std::string path() const = 0;
  // For example "spec.nodeName=n1". An empty selector selects all objects [R-KUBE-4].
  [[nodiscard]] virtual std::string field_selector() const { return {}; }
  // If true, the reflector requests only the metadata of each object.
  [[nodiscard]] virtual bool wants_only_metadata() const { return false; }

  // Called in this order for each list. An interrupted list starts over with begin_list(). In
  // end_list(), the handler drops the objects that were not listed [R-KUBE-3].
  virtual void begin_list() = 0;
  [[nodiscard]] virtual Status add_listed(const nlohmann::json& object) = 0;
  virtual void end_list() = 0;

  // Called for watch events: put() for ADDED and MODIFIED, erase() for DELETED.
  [[nodiscard]] virtual Status put(const nlohmann::json& object) = 0;
  [[nodiscard]] virtual Status erase(const nlohmann::json& object) = 0;
};

class Reflector {
 public:
  // Starts a thread that runs until `stop_fd` is readable. join() and the destructor wait for the
  // thread. `handler` must outlive it.
  Reflector(const KubeOptions& options, ResourceHandler& handler, int stop_fd);
  Reflector(const Reflector&) = delete;
  Reflector& operator=(const Reflector&) = delete;
  ~Reflector() = default;

  // True if the resource was listed or has no CRD, and the reflector has recovered from any later
  // failure. Thread-safe, also after join().
  [[nodiscard]] bool is_synced() const { return synced_; }

  // Idempotent. Not thread-safe.
  void join() {
    if (thread_.joinable()) thread_.join();
  }

 private:
  void run();
  [[nodiscard]] Status list();
  [[nodiscard]] Status list_pages();
  // Returns when a new list is needed.
  void watch_until_relist();
  [[nodiscard]] Status watch();
  // Returns OutOfRange if the server is behind `resource_version_`.
  [[nodiscard]] Status check_version();
  [[nodiscard]] Status handle_event(std::string_view line);
  // Like body_of(), and remembers the Retry-After delay.
  [[nodiscard]] Result<std::string> checked(Result<HttpResponse> response);

  void handle_missing_crd();
  void failed(const char* what, const Error& error);
  void succeeded();
  // Sleeps for `time`, or until `stop_fd_` is readable.
  void pause(std::chrono::milliseconds time) const;
  [[nodiscard]] bool stopped() const;

  ResourceHandler& handler_;
  const int stop_fd_;
  HttpClient http_;
  std::string selector_;
  std::string resource_version_;
  std::chrono::seconds retry_after_{0};
  unsigned failures_ = 0;
  bool missing_crd_logged_ = false;
  // True if the API server rejected the field selector of the last watch.
  bool selector_refused_ = false;
  std::atomic<bool> synced_ = false;
  std::jthread thread_;
};

}  // namespace lvmd::kube
