// A unary RPC that waits for a result from another lvmd process.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <utility>

#include "lib/base/result.hpp"
#include "lvmd/server/call_record.hpp"
#include "lvmd/server/in_flight.hpp"
#include "lvmd/server/rpc.hpp"

namespace lvmd::server {

// Deletes itself when gRPC has finished the call. If the caller cancels or the deadline expires,
// the call ends immediately, but the operation continues [P-RUN-4, P-MOUNT-14, P-XFER-1].
template <typename Value>
class PendingCall final : public UnaryReactor {
 public:
  // Copies the other process's result into the RPC's response.
  using Fill = std::function<void(const Value&)>;

  // The caller must have called `in_flight.begin()` for this call.
  PendingCall(CallRecord record, Fill fill, InFlight& in_flight)
      : record_(std::move(record)),
        fill_(std::move(fill)),
        in_flight_(in_flight),
        gate_(std::make_shared<Gate>()) {
    gate_->call = this;
  }

  // Returns the callback that delivers the result. The callback may safely outlive the call.
  [[nodiscard]] std::function<void(const Result<Value>&)> completion() {
    return [gate = gate_](const Result<Value>& outcome) {
      const std::lock_guard lock{gate->mutex};
      if (PendingCall* const call = std::exchange(gate->call, nullptr)) call->finish(outcome);
    };
  }

 private:
  // The result races with cancellation. Whichever resets `call` first finishes the RPC.
  struct Gate {
    std::mutex mutex;
    PendingCall* call = nullptr;
  };

  ~PendingCall() override = default;

  void finish(const Result<Value>& outcome) {
    if (!outcome) {
      record_.finish(outcome.error().code, describe(outcome.error()));
      return Finish(to_status(record_.with_context(outcome.error())));
    }
    fill_(*outcome);
    record_.finish(Code::kOk, "");
    Finish(grpc::Status::OK);
  }

  void OnCancel() override {
    // A copy, because OnDone() may delete this object as soon as Finish() was called.
    const std::shared_ptr<Gate> gate = gate_;
    const std::lock_guard lock{gate->mutex};
    if (std::exchange(gate->call, nullptr) == nullptr) return;
    record_.finish(Code::kCancelled, "the caller cancelled the call; the operation continues");
    Finish(grpc::Status::CANCELLED);
  }

  void OnDone() override {
    in_flight_.end();
    delete this;
  }

  const CallRecord record_;
  const Fill fill_;
  InFlight& in_flight_;
  const std::shared_ptr<Gate> gate_;
};

}  // namespace lvmd::server
