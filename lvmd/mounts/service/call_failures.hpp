// Remembers the CSI node calls that failed and have not succeeded since [P-MOUNT-22]. The list is
// in memory only, because kubelet retries every call that still matters after lvmd restarts.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/error.hpp"

namespace lvmd::mounts {

// The mutating calls of the CSI node service, in the order of a volume's lifecycle.
enum class CsiCall : std::uint8_t { kStage, kPublish, kExpand, kUnpublish, kUnstage };

// Returns the name of the gRPC method, such as "NodeStageVolume".
[[nodiscard]] std::string_view name_of(CsiCall call);

// Thread-safe.
class CallFailures {
 public:
  using Time = std::chrono::steady_clock::time_point;

  // Older failures are obsolete: kubelet retries within 122 s as long as a pod needs the call.
  static constexpr std::chrono::minutes kRetention{10};
  // Beyond this number the oldest failure is dropped.
  static constexpr std::size_t kMaxFailures = 1024;

  struct Failure {
    std::string volume;
    CsiCall call = CsiCall::kStage;
    // The machine-readable reason of the error, or else the name of its gRPC code.
    std::string reason;
    std::string message;

    friend bool operator==(const Failure&, const Failure&) = default;
  };

  // The callback runs on the thread that made the change, without a lock held. Set it before the
  // first call of record().
  void on_change(std::function<void()> callback) { changed_ = std::move(callback); }

  // Records a failure and replaces any earlier failure of the same call for the volume. Ignores
  // ABORTED and RESTORE_UNDER_WAY, which only tell kubelet to retry later.
  void record(std::string_view volume, CsiCall call, const Error& error,
              Time now = std::chrono::steady_clock::now());

  // Drops the failures that this success makes obsolete: those of the same call and of its opposite
  // (stage and unstage, publish and unpublish). A successful publish also drops the failures of
  // stage and unstage. A successful unstage drops all failures of the volume.
  void succeeded(std::string_view volume, CsiCall call);

  // Returns the failures that have not expired, sorted by volume and then by call.
  [[nodiscard]] std::vector<Failure> list(Time now = std::chrono::steady_clock::now());

  // Returns when the next failure expires, or nullopt if there are no failures.
  [[nodiscard]] std::optional<Time> next_expiry() const;

 private:
  struct Key {
    std::string volume;
    CsiCall call;

    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Entry {
    Time at;
    std::string reason;
    std::string message;
  };

  std::function<void()> changed_;
  mutable std::mutex mutex_;
  std::map<Key, Entry> failures_;
};

}  // namespace lvmd::mounts
