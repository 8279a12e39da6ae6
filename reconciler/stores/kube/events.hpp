// Aggregates Kubernetes events, and sends them to the API server on a separate thread.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>

#include "lib/api/logical_volume.hpp"
#include "lib/kube/http_client.hpp"
#include "reconciler/stores/kube/kube_store.hpp"
#include "reconciler/stores/stores.hpp"

namespace lvmd::reconciler::kube_store {

// The cluster-scoped object that an event is about.
struct InvolvedObject {
  std::string api_version;
  std::string kind;
  std::string name;
  std::string uid;
  std::string resource_version{};
};

[[nodiscard]] InvolvedObject involved(const LogicalVolume& volume);

// One Event object, which counts the events with the same involved object and reason.
struct EventSeries {
  using Time = std::chrono::system_clock::time_point;

  std::string name;
  Time first;
  Time last;
  std::uint32_t count = 1;
  // The Event object exists, so later events patch it.
  bool exists = false;
};

class EventAggregator {
 public:
  using Time = EventSeries::Time;

  // The minimum time between two writes of one series [R-EVENT-2].
  static constexpr std::chrono::seconds kMinWriteInterval{60};
  // The API server deletes events after an hour.
  static constexpr std::chrono::hours kEventTtl{1};
  static constexpr std::size_t kMaxSeries = 1000;

  // Counts `event`. Returns the series to write, or nullopt if the series was written recently.
  [[nodiscard]] std::optional<EventSeries> add(const InvolvedObject& object, const Event& event,
                                               Time now);

  // Discards the series, so that the next such event creates a new Event object.
  void forget(const InvolvedObject& object, const Event& event);

 private:
  struct SeriesKey {
    std::string uid;
    std::string reason;

    friend auto operator<=>(const SeriesKey&, const SeriesKey&) = default;
  };

  void evict_series(Time now);

  std::map<SeriesKey, EventSeries> series_;
};

// Events about cluster-scoped objects belong to the namespace "default" [R-EVENT-3].
[[nodiscard]] std::string events_path();
[[nodiscard]] std::string event_path(const std::string& name);

// Returns the body of the request that creates the Event object.
[[nodiscard]] std::string event_json(const InvolvedObject& object, const Event& event,
                                     const EventSeries& series, const std::string& node_name);

// Returns a patch that updates the count, the last timestamp and the message.
[[nodiscard]] std::string event_patch(const Event& event, const EventSeries& series);

class EventSender {
 public:
  static constexpr std::size_t kMaxWaiting = 1000;
  // The delay between events, so that many simultaneous failures do not overload the API server.
  static constexpr std::chrono::milliseconds kSendInterval{50};

  // `stop_fd` belongs to a StopSignal, which cancels requests.
  EventSender(const KubeOptions& options, int stop_fd);

  // Queues the event, or drops it if the queue is full [R-EVENT-2]. Never blocks. Thread-safe.
  void send(const InvolvedObject& object, const Event& event);

  // Drops the queued events and joins the thread. Raise the StopSignal first to cancel a request.
  void stop();

 private:
  struct QueuedEvent {
    InvolvedObject object;
    Event event;
    EventAggregator::Time time;
  };

  void run(const std::stop_token& stop);
  void write(const QueuedEvent& waiting);
  [[nodiscard]] Status write(const QueuedEvent& waiting, const EventSeries& series);

  const KubeOptions options_;
  HttpClient http_;
  EventAggregator aggregator_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<QueuedEvent> waiting_;
  bool refused_ = false;
  std::jthread thread_;
};

}  // namespace lvmd::reconciler::kube_store
