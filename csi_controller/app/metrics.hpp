// The Prometheus metrics and the HTTP probes of csi-controller. See C-SERVE-2 in
// docs/internals/csi.md.
#pragma once

#include <prometheus/counter.h>
#include <prometheus/family.h>
#include <prometheus/histogram.h>
#include <prometheus/registry.h>

#include <chrono>
#include <string>
#include <string_view>

#include "csi_controller/controllers/moves/move_runner.hpp"
#include "csi_controller/controllers/schedule/backup_ages.hpp"
#include "csi_controller/service/object_store.hpp"
#include "lib/base/error.hpp"
#include "lib/http/endpoint.hpp"

namespace lvmd::controller {

// Thread-safe. Only scheduled claims and running moves have series of their own.
class Metrics {
 public:
  // Each argument may be null, and must otherwise outlive the object.
  explicit Metrics(const BackupAges* ages = nullptr, const MoveRunner* moves = nullptr);

  void call_ended(std::string_view method, Code code, std::chrono::nanoseconds duration);

  // Returns all metrics in the Prometheus text format.
  [[nodiscard]] std::string text(const ObjectStore& store) const;

 private:
  const BackupAges* ages_;
  const MoveRunner* moves_;
  prometheus::Registry registry_;
  prometheus::Family<prometheus::Counter>& calls_;
  prometheus::Family<prometheus::Histogram>& seconds_;
};

// Returns the handlers of /healthz, /readyz and /metrics. The arguments must outlive them.
[[nodiscard]] http::Pages make_pages(const ObjectStore& store, const Metrics& metrics);

}  // namespace lvmd::controller
