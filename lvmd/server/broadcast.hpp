// Sends the newest value of a message to every subscriber.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>

#include "lib/base/reason.hpp"
#include "lib/base/result.hpp"

namespace lvmd::server {

// Each subscriber costs memory for one message, and CPU time on every update.
inline constexpr std::size_t kMaxSubscribers = 1024;

// `Message` must be a protobuf message without map fields. Thread-safe. The broadcast holds its
// lock while it calls subscribers, so that they all see the same order. A subscriber must not block
// or call back into the broadcast.
template <typename Message>
class Broadcast {
 public:
  class Subscriber {
   public:
    virtual void offer(std::shared_ptr<const Message> message) = 0;
    // Ends the subscription. offer() is not called afterwards.
    virtual void end(const Error& reason) = 0;

   protected:
    ~Subscriber() = default;
  };

  // Builds a message with `make` and sends it, unless it equals the previous one [P-WATCH-4].
  // `make` runs under the lock, so concurrent calls send their messages in the order they were
  // built.
  template <typename Make>
  void publish(const Make& make) {
    publish(make, [](const Message& /*sent*/, const Message& /*newer*/) { return true; });
  }

  // Like the overload above, but sends the message only if `is_significant(sent, newer)` is true,
  // where `sent` is the last message sent. A new subscriber always starts with the newest message.
  template <typename Make, typename IsSignificant>
  void publish(const Make& make, const IsSignificant& is_significant) {
    const std::lock_guard lock{mutex_};
    Message message = make();
    std::string bytes = message.SerializeAsString();
    if (newest_ != nullptr && bytes == newest_bytes_) return;
    newest_ = std::make_shared<const Message>(std::move(message));
    newest_bytes_ = std::move(bytes);
    if (sent_ != nullptr && !is_significant(*sent_, *newest_)) return;
    sent_ = newest_;
    for (Subscriber* const subscriber : subscribers_) subscriber->offer(newest_);
  }

  // Adds a subscriber and offers it the newest message, if any. Ends the subscription immediately
  // after end(), or with ResourceExhausted if there are already kMaxSubscribers [P-SOCK-23].
  void add(Subscriber& subscriber) {
    const std::lock_guard lock{mutex_};
    if (ended_) return subscriber.end(*ended_);
    if (subscribers_.size() >= kMaxSubscribers)
      return subscriber.end(make_error(Code::kResourceExhausted,
                                       "{} streams of this kind are open, which is the limit: "
                                       "close unused streams, or try again later",
                                       subscribers_.size())
                                .because(reason::kTooManyStreams)
                                .with(key::kLimit, kMaxSubscribers));
    subscribers_.insert(&subscriber);
    if (newest_ != nullptr) subscriber.offer(newest_);
  }

  // The subscriber is not called after this returns. Ignores an unknown subscriber.
  void remove(Subscriber& subscriber) {
    const std::lock_guard lock{mutex_};
    subscribers_.erase(&subscriber);
  }

  // Ends all current subscriptions. Later subscribers receive messages as usual.
  void end_current(const Error& reason) {
    const std::lock_guard lock{mutex_};
    for (Subscriber* const subscriber : std::exchange(subscribers_, {})) subscriber->end(reason);
  }

  // Ends all current subscriptions and rejects new ones.
  void end(const Error& reason) {
    const std::lock_guard lock{mutex_};
    ended_ = reason;
    for (Subscriber* const subscriber : std::exchange(subscribers_, {})) subscriber->end(reason);
  }

 private:
  std::mutex mutex_;
  std::unordered_set<Subscriber*> subscribers_;
  std::shared_ptr<const Message> newest_;
  std::string newest_bytes_;
  std::shared_ptr<const Message> sent_;
  std::optional<Error> ended_;
};

}  // namespace lvmd::server
