// An HTTPS client for the Kubernetes API server. A shutdown cancels its requests immediately.
#pragma once

#include <curl/curl.h>

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/result.hpp"
#include "lib/base/unique_c.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/kube/kubeconfig.hpp"

namespace lvmd::kube {

// The connection fails if sent data stays unacknowledged for this long.
inline constexpr std::chrono::seconds kTcpUserTimeout{20};

// TCP keepalive settings, which detect a dead idle connection within one minute [R-KUBE-15].
inline constexpr std::chrono::seconds kKeepaliveIdle{30};
inline constexpr std::chrono::seconds kKeepaliveInterval{10};
inline constexpr int kKeepaliveProbes = 3;

// Applies the settings above to a TCP socket. Returns false if setsockopt() fails.
[[nodiscard]] bool set_tcp_timeouts(int socket);

struct HttpRequest {
  std::string method = "GET";
  // Begins with '/' and includes the query string.
  std::string path;
  // Sent when not empty: as a JSON merge patch with PATCH, otherwise as JSON.
  std::string body{};
  std::chrono::seconds timeout{30};
  // The request fails if no data arrives for this long. 0 disables this timeout.
  std::chrono::seconds idle_timeout{0};
  std::string accept = "application/json";
};

struct HttpResponse {
  long status = 0;
  std::string body;
  // The Retry-After header, or 0 if there is none [R-KUBE-7, R-KUBE-14].
  std::chrono::seconds retry_after{0};
};

// An eventfd that cancels the requests of all HttpClients that were given its descriptor.
class StopSignal {
 public:
  // Also initializes libcurl.
  [[nodiscard]] static Result<StopSignal> open();

  // Readable after raise().
  [[nodiscard]] int fd() const { return fd_.get(); }
  void raise() const;

 private:
  explicit StopSignal(UniqueFd fd) : fd_(std::move(fd)) {}

  UniqueFd fd_;
};

// Keeps one connection open between requests. If a request gets no response, the next one opens a
// new connection [R-KUBE-15]. Not thread-safe.
class HttpClient {
 public:
  struct StreamHandler {
    // Called before the body of a response with status 200.
    std::function<void()> on_open;
    // Called with each chunk of the body.
    std::function<void(std::string_view)> on_data;
  };

  // `stop_fd` is the descriptor of a StopSignal, which must outlive the client.
  HttpClient(KubeOptions options, int stop_fd);

  // Returns the response, whatever its HTTP status. Returns Unavailable if there is no response or
  // a long Retry-After delay is pending [R-KUBE-14], and Cancelled after StopSignal::raise(). Error
  // messages name the server and never contain the token.
  //
  // If `handler` is set, it receives the body of a response with status 200 as it arrives. Returns
  // DeadlineExceeded if no data arrives for `request.idle_timeout`.
  [[nodiscard]] Result<HttpResponse> send(const HttpRequest& request,
                                          const StreamHandler* handler = nullptr);

 private:
  struct Received;

  static std::size_t receive_header(char* data, std::size_t size, std::size_t count, void* target);
  static std::size_t receive(char* data, std::size_t size, std::size_t count, void* target);

  // Enforces the delay that the last Retry-After header requested.
  [[nodiscard]] Status check_retry_after() const;
  [[nodiscard]] Status set_headers(const HttpRequest& request);
  void set_tls_options();
  [[nodiscard]] Status prepare(const HttpRequest& request);
  [[nodiscard]] Status perform(const Received& received, std::chrono::seconds idle_timeout);
  [[nodiscard]] Status finish();

  KubeOptions options_;
  int stop_fd_;
  std::chrono::steady_clock::time_point not_before_{};
  UniqueC<CURLM, &curl_multi_cleanup> multi_;
  UniqueC<CURL, &curl_easy_cleanup> easy_;
  UniqueC<curl_slist, &curl_slist_free_all> headers_;
};

}  // namespace lvmd::kube
