// Notifies the controller when lvmd reports the end of a transfer, such as a backup or restore. The
// controller also polls, so a missed notification only causes a delay. Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "lib/api/logical_volume.hpp"
#include "lib/client/transfer_service.hpp"

namespace lvmd::reconciler {

class TransferWatcher {
 public:
  using Ended = std::function<void(const Key&)>;

  // Calls `ended` on the watcher's threads. `service` must outlive the watcher. Stop `service`
  // before calling stop(), which waits for the gRPC streams to end.
  TransferWatcher(client::TransferService& service, Ended ended)
      : service_(service), ended_(std::move(ended)) {}
  TransferWatcher(const TransferWatcher&) = delete;
  TransferWatcher& operator=(const TransferWatcher&) = delete;
  ~TransferWatcher() { stop(); }

  // Watches the transfer until it ends or lvmd becomes unavailable. Does nothing if `key` is
  // already being watched.
  void follow(const Key& key, const TransferName& name);

  void stop();

 private:
  struct Stream {
    std::atomic<bool> is_over = false;
    std::jthread thread{};
  };

  void watch(const Key& key, const TransferName& name, Stream& stream);

  client::TransferService& service_;
  Ended ended_;
  std::mutex mutex_;
  bool stopped_ = false;
  std::map<Key, std::unique_ptr<Stream>> streams_;
};

}  // namespace lvmd::reconciler
