// One pass over a VolumeMove: it observes the objects, and executes the writes of plan_move() until
// the plan is to wait. All replicas of csi-controller run passes, without a leader.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "csi_controller/controllers/moves/plan.hpp"
#include "csi_controller/service/object_store.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::controller {

// Not thread-safe.
class MovePass {
 public:
  // The references must outlive the pass.
  MovePass(ObjectStore& store, kube::HttpClient& http) : store_(store), http_(http) {}

  // Call it once. Returns the time after which another pass is due even if neither the VolumeMove
  // nor its LogicalVolumes change, or nullopt for never. Reports errors in the status or the log.
  [[nodiscard]] std::optional<std::chrono::milliseconds> run(const std::string& name);

  // The parts of run(). observe() reads the VolumeMove and all its claims, and returns NotFound if
  // it is gone. execute() returns Aborted or AlreadyExists if the object has changed since then.
  [[nodiscard]] Status observe(const std::string& name);
  [[nodiscard]] MovePlan plan() const;
  [[nodiscard]] Status execute(const MovePlan& plan);

 private:
  [[nodiscard]] Status observe_claims();
  [[nodiscard]] Status observe_claim(ClaimObserved& seen);
  // Reads a claim whose move has not begun, and fills its record.
  [[nodiscard]] Status observe_candidate(ClaimObserved& seen);
  [[nodiscard]] Status observe_pods(ClaimObserved& seen);
  // Returns why this volume cannot move to the target, or "" if it can.
  [[nodiscard]] std::string why_unfit(const LogicalVolume& source) const;

  [[nodiscard]] Status write_move(const MovePlan& plan);
  [[nodiscard]] Status write_object(const ClaimPlan& plan, const ClaimObserved& seen);
  [[nodiscard]] Status write_volume(Write write, const MovedVolume& record,
                                    const ClaimObserved& seen, DryRun dry_run);
  [[nodiscard]] Status dry_run(const ClaimObserved& seen);
  void send_event();
  [[nodiscard]] std::optional<std::chrono::milliseconds> next_pass(const MovePlan& plan) const;

  [[nodiscard]] Result<nlohmann::json> send(const char* method, const std::string& path,
                                            const nlohmann::json& body);
  // Returns null if the object does not exist.
  [[nodiscard]] Result<nlohmann::json> find(const std::string& path);
  [[nodiscard]] Result<std::optional<LogicalVolume>> find_object(const std::string& name);
  [[nodiscard]] std::string claim_path(const std::string& claim) const;

  ObjectStore& store_;
  kube::HttpClient& http_;
  VolumeMove move_;
  std::vector<ClaimObserved> claims_;
};

}  // namespace lvmd::controller
