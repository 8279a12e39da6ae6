// Waits until the reconciler on the node has acted on a LogicalVolume object, and derives the
// outcome of the request from the object's status. See docs/internals/csi.md [C-WAIT-2, C-WAIT-5].
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "csi_controller/service/object_store.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// Success or the error of a finished request, or nullopt while the request is pending.
using RequestOutcome = std::optional<Status>;

// Returns the outcome of a creation. Errors have the codes that the CSI sidecars expect [C-WAIT-3].
[[nodiscard]] RequestOutcome creation_outcome(const api::LogicalVolume& object);

// Returns the outcome of an expansion to `size`. `before` is the object at the time of the request.
// A failure that it already shows belongs to an earlier request and is ignored [C-WAIT-4]. A lack
// of space is OutOfRange [C-GROW-3].
[[nodiscard]] RequestOutcome expansion_outcome(const api::LogicalVolume& object, api::Quantity size,
                                               const api::LogicalVolume& before);

// Returns the error if the deletion has failed, and nullopt otherwise. `before` is as above.
[[nodiscard]] RequestOutcome removal_outcome(const api::LogicalVolume& object,
                                             const api::LogicalVolume& before);

// Describes the first status condition that is not True, for error messages.
[[nodiscard]] std::string describe_pending_condition(const api::LogicalVolume& object);

// Says when a gRPC call must stop waiting.
struct CallLimit {
  std::chrono::steady_clock::time_point deadline;
  // Returns true if the client has cancelled the call.
  std::function<bool()> is_cancelled = [] { return false; };
};

// Create the waiter before sending the request, so that it misses no event. Not thread-safe.
class Waiter {
 public:
  // If the watch is silent for this long, the waiter reads the object from the API server.
  static constexpr std::chrono::seconds kResyncInterval{30};

  // The references must outlive the waiter.
  Waiter(ObjectStore& store, std::string name, const CallLimit& limit)
      : store_(store),
        name_(std::move(name)),
        limit_(limit),
        subscription_(store.subscribe(name_)),
        next_read_(std::chrono::steady_clock::now() + kResyncInterval) {}

  // Waits for the object to change from `current`. Returns DeadlineExceeded at the deadline,
  // Cancelled if the client cancels, and Unavailable if the store is stopped or the node was
  // renamed.
  [[nodiscard]] Result<ObjectOrDeleted> next(const api::LogicalVolume& current);

  // Checks for the same errors without waiting. `waiting_for` goes into the error message.
  [[nodiscard]] Status check(const std::string& waiting_for) const;

 private:
  [[nodiscard]] std::optional<ObjectOrDeleted> read(const api::LogicalVolume& current);

  ObjectStore& store_;
  const std::string name_;
  const CallLimit& limit_;
  Subscription subscription_;
  std::chrono::steady_clock::time_point next_read_;
};

}  // namespace lvmd::controller
