// Decides which scheduled backups of one volume are kept, in a cluster and on a host [C-SCHED-2].
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace lvmd::inline api {

// The numbers of backups to keep: the newest ones, and the newest one of each of the last hours,
// days and weeks that have a backup. Periods are in UTC, and a week begins on Monday. A backup can
// count for several of them.
struct Retention {
  std::int64_t last = 0;
  std::int64_t hourly = 0;
  std::int64_t daily = 0;
  std::int64_t weekly = 0;

  [[nodiscard]] bool is_empty() const { return last + hourly + daily + weekly == 0; }
};

inline constexpr std::int64_t kClockSkewSeconds = 300;

// `times` are those of the complete backups, oldest first, in seconds since 1970. Returns the
// ascending indexes of those to delete, which never include the newest one. A backup from more than
// five minutes after `now` is kept and does not count, because a clock was wrong.
[[nodiscard]] std::vector<std::size_t> expired_backups(std::span<const std::int64_t> times,
                                                       const Retention& keep, std::int64_t now);

}  // namespace lvmd::inline api
