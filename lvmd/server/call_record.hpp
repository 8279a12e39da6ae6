// Collects the details of one RPC, and reports them to the log and the metrics when it finishes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/clock.hpp"
#include "lib/base/error.hpp"
#include "lib/base/log.hpp"
#include "lvmd/server/metrics.hpp"
#include "lvmd/server/peer_table.hpp"

namespace lvmd::server {

class CallRecord {
 public:
  // Starts timing the call and assigns it a request number. `method` is a string literal such as
  // "CreateLV". `success` is the log priority for a successful call. `metrics` must outlive this.
  CallRecord(std::string_view method, std::optional<PeerCredentials> peer, log::Priority success,
             Metrics& metrics);

  // Returns false if the caller's credentials are unknown.
  [[nodiscard]] bool is_from_root() const { return peer_ && peer_->uid == 0; }
  [[nodiscard]] const std::optional<PeerCredentials>& peer() const { return peer_; }

  void set_volume(std::string_view name) { volume_ = name; }
  void set_volume_group(std::string_view name) { volume_group_ = name; }
  // An object other than a volume that the call operates on. The views refer to string literals.
  struct Subject {
    std::string_view log_field;
    // The key under which errors carry `text` in their metadata.
    std::string_view key;
    // For example, "backup x".
    std::string text;
  };
  void set_subject(Subject subject) { subject_ = std::move(subject); }

  // Adds the call's volume, volume group and subject, if known, to the error's metadata. Does not
  // overwrite existing keys [P-CODE-20].
  [[nodiscard]] Error with_context(Error error) const;

  // Writes the log entry, which is rate-limited (peer_log.hpp), and updates the metrics. Call it
  // once, when the result is known. For a successful call, pass kOk and an empty message.
  void finish(Code code, std::string_view message) const;

 private:
  std::string_view method_;
  std::optional<PeerCredentials> peer_;
  log::Priority success_;
  Metrics* metrics_;
  std::uint64_t number_;
  MonotonicTime begin_ = monotonic_now();
  std::string volume_group_;
  std::string volume_;
  std::optional<Subject> subject_;
};

}  // namespace lvmd::server
