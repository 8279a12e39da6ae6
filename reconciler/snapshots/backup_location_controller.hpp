// Checks whether each backup location (a SnapshotBackupStorage object) is usable, and reports the
// result in its status. A node first claims the check by writing its name to the status, so that
// only one node checks each location. Rules: R-STORE-*.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>

#include "lib/api/backoff.hpp"
#include "lib/api/backup_location.hpp"
#include "lib/api/transfer.hpp"
#include "lib/base/result.hpp"
#include "lib/client/transfer_service.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler {

// The maximum random delay before a claim, so that the nodes do not all claim at once.
inline constexpr std::chrono::seconds kMaxClaimDelay{2};
// Another node takes over a claim that has no result after this time.
inline constexpr std::chrono::minutes kClaimTimeout{10};
// The interval for rechecking a location in the phase Error, because a repair raises no event.
inline constexpr std::chrono::minutes kErrorRecheckInterval{10};
// The timeout of one check.
inline constexpr std::chrono::minutes kCheckTimeout{5};

// This node's local state for a location.
struct LocalCheckState {
  std::string node{};
  // The time since the object changed or this node last acted on it.
  std::chrono::milliseconds unchanged{0};
  // The number of consecutive transient failures on this node.
  unsigned failures = 0;
  // A random number in [0, 1), chosen once for each delay.
  double jitter = 0.5;
};

struct CheckPlan {
  enum class Stage : std::uint8_t {
    kNothing,
    kClaim,  // write to the status that this node will check the location
    kCheck,  // check the location, and report the result
  };

  Stage step = Stage::kNothing;
  // The delay before the step.
  std::chrono::milliseconds wait{0};

  friend bool operator==(const CheckPlan&, const CheckPlan&) = default;
};

// Decides what this node does next for the location, without any I/O [R-STORE-1 to R-STORE-4].
[[nodiscard]] CheckPlan plan_check(const BackupLocation& location, const LocalCheckState& view);

// Returns the status with which `node` claims the location.
[[nodiscard]] BackupLocationStatus claimed_status(const BackupLocation& location,
                                                  const std::string& node, std::string now);

struct CheckOutcome {
  // The status to write. Empty if the status stays unchanged.
  std::optional<BackupLocationStatus> status{};
  // The failure is transient, so a retry can succeed.
  bool should_retry = false;
};

// Evaluates a check. `transfer` is lvmd's result, or the error that prevented the check.
[[nodiscard]] CheckOutcome evaluate_check(const BackupLocation& location,
                                          const Result<Transfer>& transfer, const std::string& node,
                                          std::string now);

// Returns the path that the check accesses below `base`, the location's URL or directory. It cannot
// collide with the repository of a PVC. No repository exists there, so the check does not test the
// repository password.
[[nodiscard]] std::string repository_for_check(std::string_view base);

class BackupLocationController {
 public:
  // Starts the store, and a thread that checks one location at a time until stop(). All references
  // must outlive the controller. `jitter` returns random numbers in [0, 1).
  BackupLocationController(BackupLocationStore& store, SnapshotCatalog& catalog,
                           client::TransferService& transfers, double (*jitter)() = &random_jitter);
  BackupLocationController(const BackupLocationController&) = delete;
  BackupLocationController& operator=(const BackupLocationController&) = delete;
  ~BackupLocationController() { stop(); }

  // Idempotent. Stop `catalog` and `transfers` first, or a pending request blocks this call.
  void stop();

 private:
  using Clock = std::chrono::steady_clock;

  struct TrackedLocation {
    std::string uid;
    std::string resource_version;
    // The resourceVersion before this node's last write. The store's cache may still return it.
    std::string superseded;
    Clock::time_point since;
    unsigned failures = 0;
    double jitter = 0.5;
  };

  void work(const std::stop_token& stop);
  // Runs all steps that are due. Returns the next due time, which is now if any step ran.
  [[nodiscard]] Clock::time_point process_all(const std::stop_token& stop);
  // Returns null while the store's cache does not reflect this node's last write.
  [[nodiscard]] TrackedLocation* track(const BackupLocation& location);
  void claim(const BackupLocation& location, TrackedLocation& known);
  void check(const BackupLocation& location, TrackedLocation& known, const std::stop_token& stop);
  [[nodiscard]] Result<Transfer> run_check(const BackupLocation& location);
  void write(const BackupLocation& location, const BackupLocationStatus& status,
             TrackedLocation& known);

  BackupLocationStore& store_;
  SnapshotCatalog& catalog_;
  client::TransferService& transfers_;
  double (*const jitter_)();
  // The key is the location's name. Only the worker thread uses this map.
  std::map<std::string, TrackedLocation> known_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool is_changed_ = false;
  std::jthread worker_;
};

}  // namespace lvmd::reconciler
