// Runs the handler of each gRPC call: sets its deadline, logs it, and converts its result.
#pragma once

#include <grpcpp/support/status.h>

#include <atomic>
#include <chrono>
#include <exception>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "csi_controller/service/waiter.hpp"
#include "lib/base/log.hpp"
#include "lib/base/result.hpp"

namespace grpc {
class ServerContext;
}

namespace lvmd::controller {

// Describes a call for the log and the metrics.
struct CallInfo {
  std::string_view method;
  // The ID or name of the volume or snapshot in the request. May be empty.
  std::string subject{};
  // The log priority if the call succeeds.
  log::Priority priority = log::Priority::kInfo;
};

// Thread-safe.
class CallRunner {
 public:
  using Ended =
      std::function<void(std::string_view method, Code code, std::chrono::nanoseconds duration)>;

  // Each call occupies a thread. Further calls fail with Unavailable, which the sidecars retry.
  // ResourceExhausted would make Kubernetes reschedule the pod.
  static constexpr int kMaxCalls = 256;
  // The maximum duration of a call, even if the client sets a later deadline or none.
  static constexpr std::chrono::minutes kMaxCallDuration{10};
  // A call times out this much before the client's deadline, so that the error reaches the client.
  static constexpr std::chrono::milliseconds kDeadlineMargin{200};

  // `ended` is called after each call.
  explicit CallRunner(Ended ended = {}) : ended_(std::move(ended)) {}

  // Runs `handle`, which takes a CallLimit and returns a Status.
  template <typename Handle>
  [[nodiscard]] grpc::Status run(const grpc::ServerContext& context, const CallInfo& call,
                                 const Handle& handle) {
    const auto begin = std::chrono::steady_clock::now();
    const Running running{running_};
    if (running.count > kMaxCalls)
      return end(call, begin,
                 fail(Code::kUnavailable, "{} calls are running, which is the limit", kMaxCalls));
    try {
      return end(call, begin, handle(limit_of(context)));
    } catch (const std::exception& exception) {
      return end(call, begin, fail(Code::kInternal, "csi-controller failed: {}", exception.what()));
    }
  }

 private:
  using Time = std::chrono::steady_clock::time_point;

  // Counts a call as running during its lifetime.
  struct Running {
    explicit Running(std::atomic<int>& all) : calls(all), count(++all) {}
    Running(const Running&) = delete;
    Running& operator=(const Running&) = delete;
    ~Running() { --calls; }

    std::atomic<int>& calls;
    const int count;
  };

  [[nodiscard]] static CallLimit limit_of(const grpc::ServerContext& context);
  [[nodiscard]] grpc::Status end(const CallInfo& call, Time begin, const Status& result) const;

  const Ended ended_;
  std::atomic<int> running_ = 0;
};

}  // namespace lvmd::controller
