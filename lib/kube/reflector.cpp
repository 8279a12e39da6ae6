#include "lib/kube/reflector.hpp"

#include <fmt/format.h>
#include <poll.h>

#include <cstddef>
#include <utility>

#include "lib/api/backoff.hpp"
#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/watch_event.hpp"

namespace lvmd::kube {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr milliseconds kCrdPollInterval{30'000};  // [R-KUBE-5]
constexpr seconds kWatch{300};
// The server normally ends the watch itself.
constexpr seconds kWatchGrace{60};
// The API server sends a bookmark every minute, but does not guarantee it [R-KUBE-7].
constexpr seconds kWatchIdleTimeout{90};
// A restart of the API server ends or expires the watches of all nodes at once. Each node waits for
// a random part of these times, so that their requests do not arrive together [R-KUBE-3].
constexpr milliseconds kWatchSpread{1'000};
constexpr milliseconds kListSpread{5'000};

// Claims are served within a minute after an outage of any length [R-KUBE-6].
constexpr BackoffPolicy kReconnectBackoff{.longest = seconds{30}};

milliseconds random_part_of(milliseconds time) {
  return std::chrono::duration_cast<milliseconds>(time * random_jitter());
}

// A list and a watch of metadata have different kinds of responses.
std::string accepted(const ResourceHandler& handler, std::string_view kind) {
  if (!handler.wants_only_metadata()) return "application/json";
  return fmt::format("application/json;as={};v=v1;g=meta.k8s.io", kind);
}

}  // namespace

Reflector::Reflector(const KubeOptions& options, ResourceHandler& handler, int stop_fd)
    : handler_(handler), stop_fd_(stop_fd), http_(options, stop_fd), thread_([this] { run(); }) {}

void Reflector::run() {
  while (!stopped()) {
    const Status listed = list();
    if (listed) {
      succeeded();
      watch_until_relist();
    } else if (listed.error().code == Code::kNotFound) {
      handle_missing_crd();
      pause(kCrdPollInterval);
    } else {
      failed("list", listed.error());
    }
  }
}

void Reflector::watch_until_relist() {
  bool was_interrupted = false;
  while (!stopped()) {
    Status ended = was_interrupted ? check_version() : Status{};
    // After an outage, all objects are listed again. The revision of a restored etcd may have
    // caught up meanwhile, and check_version() would then miss the restore [R-KUBE-16].
    const bool is_outage = !ended && ended.error().code == Code::kUnavailable && failures_ > 0;
    if (is_outage) return failed("watch", ended.error());
    const auto begin = std::chrono::steady_clock::now();
    if (ended) ended = watch();
    const auto duration = std::chrono::steady_clock::now() - begin;
    was_interrupted = !ended || duration < kWatch;
    if (ended && duration >= kFirstRetry) {
      succeeded();
      if (duration < kWatch) pause(random_part_of(kWatchSpread));
      continue;
    }
    // The watch has expired, or the CRD was deleted: a list returns the current state [R-KUBE-3].
    if (!ended &&
        (ended.error().code == Code::kOutOfRange || ended.error().code == Code::kNotFound)) {
      pause(random_part_of(kListSpread));
      return;
    }
    selector_refused_ =
        !ended && ended.error().code == Code::kInvalidArgument && !selector_.empty();
    if (selector_refused_) return;
    failed("watch", ended
                        ? make_error(Code::kUnavailable, "the server closed the watch immediately")
                        : ended.error());
  }
}

// A watch from a future version reports neither changes nor an error [R-KUBE-16].
Status Reflector::check_version() {
  ASSIGN_OR_RETURN(
      const auto body,
      checked(http_.send({.path = handler_.path() + "?limit=1",
                          .accept = accepted(handler_, "PartialObjectMetadataList")})));
  ASSIGN_OR_RETURN(const auto page, parse_list(body));
  const auto current = parse_number<std::uint64_t>(page.resource_version);
  const auto known = parse_number<std::uint64_t>(resource_version_);
  if (!current || !known || *current >= *known) return {};
  synced_ = false;
  log::warning(
      fmt::format("{}: the resourceVersion went back from {} to {}, as after a restore of "
                  "etcd; listing all objects again",
                  handler_.name(), *known, *current));
  return fail(Code::kOutOfRange, "the resourceVersion went back");
}

Result<std::string> Reflector::checked(Result<HttpResponse> response) {
  if (response) retry_after_ = response->retry_after;
  return body_of(std::move(response));
}

Status Reflector::list_pages() {
  handler_.begin_list();
  std::string continuation;
  std::size_t listed = 0;
  do {
    ASSIGN_OR_RETURN(
        const auto body,
        checked(http_.send({.path = list_path(handler_.path(), selector_, continuation, listed),
                            .accept = accepted(handler_, "PartialObjectMetadataList")})));
    ASSIGN_OR_RETURN(auto page, parse_list(body));
    for (const nlohmann::json& item : page.items) RETURN_IF_ERROR(handler_.add_listed(item));
    listed += page.items.size();
    resource_version_ = std::move(page.resource_version);
    continuation = std::move(page.continuation);
  } while (!continuation.empty());
  handler_.end_list();
  return {};
}

Status Reflector::list() {
  selector_ = handler_.field_selector();
  // [R-KUBE-4]
  if (!std::exchange(selector_refused_, false)) {
    Status listed = list_pages();
    if (listed || listed.error().code != Code::kInvalidArgument || selector_.empty()) return listed;
  }
  log::notice(fmt::format("{}: the CRD does not support the field selector; watching all objects",
                          handler_.name()));
  selector_.clear();
  return list_pages();
}

Status Reflector::handle_event(std::string_view line) {
  ASSIGN_OR_RETURN(auto event, parse_watch_event(line));
  if (event.kind == WatchEvent::Kind::kUpserted) RETURN_IF_ERROR(handler_.put(event.object));
  if (event.kind == WatchEvent::Kind::kDeleted) RETURN_IF_ERROR(handler_.erase(event.object));
  resource_version_ = std::move(event.resource_version);
  succeeded();
  return {};
}

Status Reflector::watch() {
  LineSplitter lines;
  Status parsed;
  bool is_open = false;
  HttpClient::StreamHandler handler;
  // From now on every change is reported, so all objects are known again.
  handler.on_open = [&] { synced_ = is_open = true; };
  handler.on_data = [&](std::string_view piece) {
    for (const std::string& line : lines.feed(piece))
      // After a line that cannot be parsed, the rest is not usable.
      if (parsed) parsed = handle_event(line);
  };
  auto response =
      http_.send({.path = watch_path(handler_.path(), selector_, resource_version_, kWatch.count()),
                  .timeout = kWatch + kWatchGrace,
                  .idle_timeout = kWatchIdleTimeout,
                  .accept = accepted(handler_, "PartialObjectMetadata")},
                 &handler);
  if (!parsed) return parsed;
  // An idle watch is not an error. The next request shows whether the server is reachable.
  if (!response && response.error().code == Code::kDeadlineExceeded && is_open) return {};
  const auto ended = checked(std::move(response));
  RETURN_IF_ERROR(ended);
  return {};
}

void Reflector::handle_missing_crd() {
  synced_ = true;
  handler_.begin_list();
  handler_.end_list();
  if (!std::exchange(missing_crd_logged_, true))
    log::notice(fmt::format("{}: the CRD is not installed; checking again every {} s",
                            handler_.name(),
                            std::chrono::duration_cast<seconds>(kCrdPollInterval).count()));
}

void Reflector::failed(const char* what, const Error& error) {
  if (stopped()) return;
  synced_ = false;
  ++failures_;
  // Retry-After is the same for all nodes, so the jitter comes on top of it.
  const milliseconds wait =
      retry_after_ + retry_after(failures_, random_jitter(), kReconnectBackoff);
  retry_after_ = seconds{0};
  log::warning(fmt::format("{}: {} failed, trying again in {} ms: {}", handler_.name(), what,
                           wait.count(), describe(error)));
  pause(wait);
}

void Reflector::succeeded() {
  synced_ = true;
  if (std::exchange(failures_, 0U) > 0)
    log::notice(fmt::format("{}: the API server is reachable again", handler_.name()));
  missing_crd_logged_ = false;
}

bool Reflector::stopped() const {
  pollfd stop{.fd = stop_fd_, .events = POLLIN, .revents = 0};
  return ::poll(&stop, 1, 0) > 0;
}

void Reflector::pause(milliseconds time) const {
  pollfd stop{.fd = stop_fd_, .events = POLLIN, .revents = 0};
  static_cast<void>(::poll(&stop, 1, static_cast<int>(time.count())));
}

}  // namespace lvmd::kube
