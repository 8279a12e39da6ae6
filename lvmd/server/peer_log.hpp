// Rate-limits, per user, the log entries that clients cause. The log reports the number of
// suppressed entries [P-SOCK-26].
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/clock.hpp"
#include "lib/base/log.hpp"

namespace lvmd::server {

inline constexpr std::uint64_t kEntriesPerSecond = 10;

// Decides which entries may be logged. It does not write to the log. Thread-safe.
class PeerLogLimit {
 public:
  // The client's uid, or nullopt if its credentials are unknown.
  using User = std::optional<uid_t>;

  // Returns whether the user is below the rate limit. If not, counts the entry as suppressed.
  [[nodiscard]] bool admit(User user, MonotonicTime now);
  // Returns the number of entries suppressed since the last call, for each user with any. Removes
  // users that have been inactive for a second.
  [[nodiscard]] std::vector<std::pair<User, std::uint64_t>> drain_suppressed(MonotonicTime now);

 private:
  struct Count {
    // The time of the first entry in the current second.
    MonotonicTime since;
    std::uint64_t admitted = 0;
    std::uint64_t suppressed = 0;
  };

  std::mutex mutex_;
  std::map<User, Count> counts_;
};

// These functions share one process-wide rate limiter.
namespace peer_log {

// Calls log::write(), unless the user has reached the limit for this second.
void write(PeerLogLimit::User user, log::Priority priority, std::string_view message,
           log::Fields fields);

// Logs for each user how many entries were suppressed since the last call. Called every few
// seconds, and before the process ends.
void report_suppressed();

}  // namespace peer_log
}  // namespace lvmd::server
