// One pass over a VolumeMove: it reads the objects, makes the changes of the current phase, and
// writes the status [C-MOVE-*].
//
// A phase is written, with a resourceVersion, before any of its changes is made. Each change is
// idempotent and has a precondition, so all replicas of csi-controller run passes without a leader.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "csi_controller/moves/volume_move.hpp"
#include "csi_controller/service/object_store.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::controller {

// Not thread-safe.
class MovePass {
 public:
  // The references must outlive the pass.
  MovePass(ObjectStore& store, kube::HttpClient& http, const Driver& driver)
      : store_(store), http_(http), driver_(driver) {}

  // Call it once. Returns the time after which another pass is due even if neither the VolumeMove
  // nor its LogicalVolumes change, or nullopt for never. Reports errors in the status or the log.
  [[nodiscard]] std::optional<std::chrono::milliseconds> run(const std::string& name);

 private:
  // The current objects of one of status.volumes. An object that is gone is nullopt.
  struct Ends {
    MovedVolume& volume;
    std::optional<LogicalVolume> source{};
    std::optional<LogicalVolume> target{};
    bool has_claim = false;
    // The source's LV, object or Node is gone, so the source will confirm nothing.
    bool is_source_lost = false;

    // True if the source has spec.moveTo, and it names this target.
    [[nodiscard]] bool is_linked() const;
    [[nodiscard]] bool has_target() const { return target && !target->removal_wanted; }
    [[nodiscard]] bool is_complete() const;
    [[nodiscard]] bool is_published() const;
    [[nodiscard]] MoveStatus of_source() const;
    [[nodiscard]] MoveStatus of_target() const;
    [[nodiscard]] Failure awaiting_source(std::string_view what) const;
  };

  // A step returns FailedPrecondition if the move cannot succeed, and Unavailable while it waits.
  [[nodiscard]] Status step();
  [[nodiscard]] Status observe();

  // admission.cpp
  [[nodiscard]] Status admit();
  [[nodiscard]] Status admit_claim(const std::string& claim);
  [[nodiscard]] Status await_previous_move(const LogicalVolume& source);
  [[nodiscard]] Result<bool> is_running(const std::string& name);
  [[nodiscard]] Status adopt(const LogicalVolume& source, MovedVolume volume);
  [[nodiscard]] Status check_nodes(const LogicalVolume& source) const;
  [[nodiscard]] Status create_target(Ends& ends);

  // move_pass.cpp
  [[nodiscard]] Status ensure_target(Ends& ends);
  [[nodiscard]] Status follow_expansion(const Ends& ends);
  [[nodiscard]] Status copy();
  [[nodiscard]] Status direct(Ends& ends, MoveAction action);
  void describe_copy();
  void describe_progress(bool has_all_data);
  [[nodiscard]] std::string first_problem() const;
  [[nodiscard]] Status cancel();
  [[nodiscard]] Status await_stop(const Ends& ends);

  // switching.cpp
  [[nodiscard]] bool must_switch() const;
  [[nodiscard]] Status begin_switch();
  [[nodiscard]] Status finish_switch();
  [[nodiscard]] Status replace_persistent_volume(Ends& ends);
  [[nodiscard]] Status bind(const Ends& ends);
  [[nodiscard]] Result<bool> has_kept_target_node();
  [[nodiscard]] Status release_sources();
  // Destroys the volume, unless the claim's PersistentVolume has its handle. Returns false then.
  [[nodiscard]] Result<bool> discard(const MovedVolume& volume, const LogicalVolume& object);

  // move_requests.cpp. find() returns null if the object does not exist.
  [[nodiscard]] Status save(const VolumeMoveStatus& before);
  [[nodiscard]] Status set_finalizer(bool is_wanted);
  void send_event();
  [[nodiscard]] Result<nlohmann::json> send(const char* method, const std::string& path,
                                            const nlohmann::json& body);
  [[nodiscard]] Result<nlohmann::json> find(const std::string& path);
  [[nodiscard]] Result<std::optional<LogicalVolume>> find_object(const std::string& name);
  [[nodiscard]] Status set_move_to(LogicalVolume& source, const std::optional<MoveTo>& to);
  [[nodiscard]] std::string claim_path(const std::string& claim) const;
  [[nodiscard]] static std::string move_path(const std::string& name);

  ObjectStore& store_;
  kube::HttpClient& http_;
  const Driver& driver_;
  VolumeMove move_;
  VolumeMoveStatus& status_ = move_.status;
  std::vector<Ends> ends_;
  // True if no progress is to be expected now, so the move is not stuck.
  bool is_idle_ = false;
  std::optional<std::chrono::milliseconds> next_;
};

}  // namespace lvmd::controller
