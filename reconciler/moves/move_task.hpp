// The source or the target of a move, for one LogicalVolume of this node [R-MOVE-*]. It observes,
// executes what lib/client/move_plan.hpp decides, and reports.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <semaphore>
#include <stop_token>
#include <string>

#include "lib/client/move_client.hpp"
#include "lib/kube/http_client.hpp"
#include "reconciler/moves/tls.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler {

// Only one source of a node at a time runs the two rounds that read all of its data. The source
// that holds this semaphore has the "turn". The others need no snapshot meanwhile, and a backup can
// still start [R-MOVE-5].
using FullRounds = std::binary_semaphore;

// What all tasks share. Each member is thread-safe.
struct MoveServices {
  VolumeStore& store;
  client::VolumeService& volumes;
  client::Connection& lvmd;
  const TlsIdentity& identity;
  FullRounds& full_rounds;
  // Where the other nodes reach this reconciler.
  std::string address;
  // Returns the body of the API server's response.
  std::function<Result<std::string>(const kube::HttpRequest&)> request;
  // The reconciler listens while a task has the result.
  std::function<Result<std::shared_ptr<TlsListener>>()> listen;
};

// Returns true unless the status shows that this node has done its part of the object's move.
[[nodiscard]] bool needs_move_task(const LogicalVolume& object);

class MoveTask {
 public:
  // `services` must outlive the task.
  MoveTask(const MoveServices& services, Key key) : services_(services), key_(std::move(key)) {}

  // Works for at most one round, reports the result, and pauses after a failure. Only one thread
  // may call these two.
  void step(const LogicalVolume& object, const std::stop_token& stop);
  // Removes the snapshots of a move that has ended without the usual steps.
  void finish();

  // Thread-safe. Call wake() when the object has changed. A new connection ends the previous one.
  void wake();
  void deliver(std::unique_ptr<client::Channel> connection);

 private:
  using Clock = std::chrono::steady_clock;

  static constexpr std::chrono::seconds kLongestSilence{120};
  static constexpr std::chrono::seconds kMoveProgressInterval{5};

  [[nodiscard]] Status work(const LogicalVolume& object);
  [[nodiscard]] Status work_as_source(const LogicalVolume& object,
                                      std::optional<v1::MoveState> volume);
  [[nodiscard]] Status serve(const v1::MoveState& source, MoveState state);
  [[nodiscard]] Result<v1::RoundOffer> await_round(const v1::RoundRequest& request, bool is_thin);
  // Returns why the volume cannot be sealed although it is closed, or an empty string.
  [[nodiscard]] Result<std::string> seal_if_planned(const LogicalVolume& object,
                                                    const v1::RoundRequest& request);
  [[nodiscard]] Result<bool> is_idle(const LogicalVolume& object);
  // Returns false if the request has to wait for another source.
  [[nodiscard]] bool take_turn(const v1::RoundRequest& request);
  void end_turn();
  [[nodiscard]] Status work_as_target(const LogicalVolume& object,
                                      std::optional<v1::MoveState> volume);
  [[nodiscard]] Status request_round(const v1::MoveState& target, const MoveStatus& peer,
                                     std::uint64_t rate);
  [[nodiscard]] Status receive_round(const v1::RoundOffer& offer, std::uint64_t rate,
                                     client::Channel& source);
  [[nodiscard]] Status report();
  // Returns the object, or Cancelled if the current work is no longer wanted.
  [[nodiscard]] Result<LogicalVolume> current();
  [[nodiscard]] Status proceed();
  void wait(std::chrono::milliseconds time);

  const MoveServices& services_;
  const Key key_;
  std::stop_token stop_;
  std::string uid_;
  std::optional<client::MoveClient> client_;
  std::shared_ptr<TlsListener> listener_;
  bool is_source_ = false;
  bool has_turn_ = false;
  bool is_refused_ = false;
  // The rate limit of the round that is being sent.
  std::optional<std::uint64_t> rate_;
  MoveStatus status_;
  std::optional<MoveStatus> reported_;
  unsigned failures_ = 0;
  Clock::time_point checked_at_{};
  Clock::time_point connected_at_{};
  Clock::time_point used_at_{};
  Clock::time_point next_round_{};

  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool is_woken_ = false;
  std::unique_ptr<client::Channel> connection_;
};

}  // namespace lvmd::reconciler
