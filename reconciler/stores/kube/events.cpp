#include "reconciler/stores/kube/events.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/api/text_limit.hpp"
#include "lib/base/log.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"

namespace lvmd::reconciler::kube_store {
namespace {

// A name has at most 253 characters, including a dot and sixteen digits.
constexpr std::size_t kMaxPrefix = 236;

// Returns a unique name that begins with the object's name.
std::string name_for(const InvolvedObject& object, EventSeries::Time now) {
  std::string prefix = object.name.substr(0, kMaxPrefix);
  while (!prefix.empty() && std::isalnum(static_cast<unsigned char>(prefix.back())) == 0)
    prefix.pop_back();
  return fmt::format("{}.{:016x}", prefix, now.time_since_epoch().count());
}

}  // namespace

std::optional<EventSeries> EventAggregator::add(const InvolvedObject& object, const Event& event,
                                                Time now) {
  const SeriesKey kind{object.uid, event.reason};
  const auto known = series_.find(kind);
  if (known == series_.end() || now - known->second.last >= kEventTtl) {
    evict_series(now);
    EventSeries& made = series_[kind];
    made = {.name = name_for(object, now), .first = now, .last = now};
    EventSeries first = made;
    made.exists = true;
    return first;
  }
  EventSeries& series = known->second;
  ++series.count;
  if (now - series.last < kMinWriteInterval) return std::nullopt;
  series.last = now;
  return series;
}

void EventAggregator::forget(const InvolvedObject& object, const Event& event) {
  series_.erase({object.uid, event.reason});
}

void EventAggregator::evict_series(Time now) {
  std::erase_if(series_, [&](const auto& entry) { return now - entry.second.last >= kEventTtl; });
  if (series_.size() < kMaxSeries) return;
  series_.erase(
      std::ranges::min_element(series_, {}, [](const auto& entry) { return entry.second.last; }));
}

namespace {

using nlohmann::json;

constexpr const char* kNamespace = "default";
constexpr const char* kComponent = "lvmd-reconciler";
// The API server refuses longer messages.
constexpr std::size_t kMaxMessage = 1024;

}  // namespace

InvolvedObject involved(const LogicalVolume& volume) {
  return {.api_version = fmt::format("{}/{}", to_string(volume.key.group), kVersion),
          .kind = std::string{kKind},
          .name = volume.key.name,
          .uid = volume.uid,
          .resource_version = volume.resource_version};
}

std::string events_path() { return fmt::format("/api/v1/namespaces/{}/events", kNamespace); }

std::string event_path(const std::string& name) {
  return fmt::format("{}/{}", events_path(), percent_encode(name));
}

std::string event_json(const InvolvedObject& object, const Event& event, const EventSeries& series,
                       const std::string& node_name) {
  return to_body({{"apiVersion", "v1"},
                  {"kind", "Event"},
                  {"metadata", {{"name", series.name}, {"namespace", kNamespace}}},
                  {"involvedObject",
                   {{"apiVersion", object.api_version},
                    {"kind", object.kind},
                    {"name", object.name},
                    {"uid", object.uid},
                    {"resourceVersion", object.resource_version}}},
                  {"type", event.is_warning ? "Warning" : "Normal"},
                  {"reason", event.reason},
                  {"message", truncate_text(event.message, kMaxMessage)},
                  {"count", series.count},
                  {"firstTimestamp", to_timestamp(series.first)},
                  {"lastTimestamp", to_timestamp(series.last)},
                  {"source", {{"component", kComponent}, {"host", node_name}}},
                  {"reportingComponent", kComponent},
                  {"reportingInstance", node_name}});
}

std::string event_patch(const Event& event, const EventSeries& series) {
  return to_body({{"count", series.count},
                  {"lastTimestamp", to_timestamp(series.last)},
                  {"message", truncate_text(event.message, kMaxMessage)}});
}

EventSender::EventSender(const KubeOptions& options, int stop_fd)
    : options_(options),
      http_(options, stop_fd),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void EventSender::send(const InvolvedObject& object, const Event& event) {
  const std::lock_guard lock{mutex_};
  if (waiting_.size() >= kMaxWaiting) return;
  waiting_.push_back({object, event, std::chrono::system_clock::now()});
  changed_.notify_one();
}

void EventSender::stop() {
  if (!thread_.joinable()) return;
  thread_.request_stop();
  thread_.join();
}

void EventSender::run(const std::stop_token& stop) {
  std::unique_lock lock{mutex_};
  while (changed_.wait(lock, stop, [this] { return !waiting_.empty(); })) {
    const QueuedEvent next = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    write(next);
    lock.lock();
    static_cast<void>(changed_.wait_for(lock, stop, kSendInterval, [] { return false; }));
    if (stop.stop_requested()) return;
  }
}

// A failed event is not retried, because the status has the same message.
void EventSender::write(const QueuedEvent& waiting) {
  const auto series = aggregator_.add(waiting.object, waiting.event, waiting.time);
  if (!series) return;
  Status written = write(waiting, *series);
  if (!written && written.error().code == Code::kNotFound && series->exists) {
    aggregator_.forget(waiting.object, waiting.event);
    if (const auto fresh = aggregator_.add(waiting.object, waiting.event, waiting.time))
      written = write(waiting, *fresh);
  }
  if (written) {
    refused_ = false;
    return;
  }
  aggregator_.forget(waiting.object, waiting.event);
  if (written.error().code != Code::kCancelled && !std::exchange(refused_, true))
    log::warning(fmt::format("events cannot be written: {}", describe(written.error())));
}

Status EventSender::write(const QueuedEvent& waiting, const EventSeries& series) {
  const HttpRequest request = series.exists
                                  ? HttpRequest{.method = "PATCH",
                                                .path = event_path(series.name),
                                                .body = event_patch(waiting.event, series)}
                                  : HttpRequest{.method = "POST",
                                                .path = events_path(),
                                                .body = event_json(waiting.object, waiting.event,
                                                                   series, options_.node_name)};
  const auto body = body_of(http_.send(request));
  RETURN_IF_ERROR(body);
  return {};
}

}  // namespace lvmd::reconciler::kube_store
