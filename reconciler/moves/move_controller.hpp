// Runs a MoveTask for each object of this node that is the source or the target of a move.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <thread>

#include "reconciler/moves/move_task.hpp"

namespace lvmd::reconciler {

// Thread-safe. It has no thread and no open port while nothing moves.
class MoveController {
 public:
  struct Setup {
    kube::KubeOptions access;
    std::string lvmd_socket;
    // Where the other nodes reach this reconciler, as IP:PORT.
    std::string address;
  };

  // The references must outlive the controller.
  MoveController(const Setup& setup, VolumeStore& store, client::VolumeService& volumes,
                 TlsIdentity identity, kube::StopSignal stop);
  MoveController(const MoveController&) = delete;
  MoveController& operator=(const MoveController&) = delete;
  ~MoveController() { stop(); }

  // Call it after each change of an object of the store. Never waits for a task.
  void changed(const Key& key);

  // Interrupts all rounds, and waits for the threads. Idempotent.
  void stop();

 private:
  struct Running {
    std::unique_ptr<MoveTask> task;
    bool has_ended = false;
    std::jthread thread{};
  };

  void run(const std::stop_token& stop, const Key& key, Running& running);
  [[nodiscard]] Result<std::shared_ptr<TlsListener>> listen();
  // Returns the source of the move `id`, if it serves rounds.
  [[nodiscard]] std::optional<LogicalVolume> find_source(const std::string& id);
  [[nodiscard]] bool is_target(const std::string& id, const std::string& fingerprint);

  const TlsIdentity identity_;
  const kube::StopSignal stop_;
  client::Connection lvmd_;
  std::mutex http_mutex_;
  kube::HttpClient http_;
  FullRounds full_rounds_{1};
  const MoveServices services_;
  std::mutex listener_mutex_;
  std::weak_ptr<TlsListener> listener_;
  std::mutex mutex_;
  bool is_stopped_ = false;
  std::map<Key, Running> tasks_;
};

}  // namespace lvmd::reconciler
