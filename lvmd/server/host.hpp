// The facilities that lvmd-server provides to its modules: call tracking, metrics, and the control
// channel to the supervisor.
#pragma once

#include <mutex>
#include <string_view>

#include "internal/control.pb.h"
#include "lib/base/log.hpp"
#include "lib/base/result.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/server/call_record.hpp"
#include "lvmd/server/in_flight.hpp"
#include "lvmd/server/metrics.hpp"
#include "lvmd/server/peer_table.hpp"
#include "lvmd/server/rpc.hpp"

namespace lvmd::server {

// Thread-safe.
class Host {
 public:
  // `supervisor` and `peers` must outlive the host.
  Host(ipc::Channel& supervisor, const PeerTable& peers) : supervisor_(supervisor), peers_(peers) {}
  Host(const Host&) = delete;
  Host& operator=(const Host&) = delete;
  ~Host() = default;

  // Starts the log and metrics record of a new call. See CallRecord for the arguments.
  [[nodiscard]] CallRecord record(std::string_view method, const Context& context,
                                  log::Priority success);

  // Increments calls() for a call that will wait for another process. The call's PendingCall
  // decrements it. Returns Unavailable while lvmd is shutting down.
  [[nodiscard]] Status begin_call();
  [[nodiscard]] InFlight& calls() { return calls_; }
  [[nodiscard]] InFlight& streams() { return streams_; }
  [[nodiscard]] Metrics& metrics() { return metrics_; }

  // Sends an event to the supervisor. Returns Unavailable if the supervisor has exited.
  [[nodiscard]] Status send(const internal::ChildEvent& event);

 private:
  ipc::Channel& supervisor_;
  std::mutex send_mutex_;
  const PeerTable& peers_;
  Metrics metrics_;
  InFlight calls_;
  InFlight streams_;
};

}  // namespace lvmd::server
