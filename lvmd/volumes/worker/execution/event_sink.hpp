// The interface through which the worker of a volume group (VG) reports its progress and health.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lvmd::volumes::worker {

class WorkerEventSink {
 public:
  WorkerEventSink() = default;
  WorkerEventSink(const WorkerEventSink&) = delete;
  WorkerEventSink& operator=(const WorkerEventSink&) = delete;
  virtual ~WorkerEventSink() = default;

  // Reports a potentially slow step, such as "lvcreate vg0/pvc-1". If the step exceeds `limit`, the
  // VG becomes NOT_SERVING. LVM commands have no limit, because they may take hours.
  virtual void step_started(std::string_view what, std::optional<std::chrono::seconds> limit) = 0;
  virtual void step_ended() = 0;
  // After this call returns, the server hides exactly these volumes from clients.
  virtual void hidden_changed(const std::vector<std::string>& volumes) = 0;
  // Replaces the worker's earlier warnings in the VG's health status.
  virtual void warnings_changed(const std::vector<std::string>& warnings) = 0;
  // Reports erasure progress. `text` appears in the health status and is empty when all is erased.
  virtual void erasure_changed(const std::string& text, std::uint64_t remaining_bytes,
                               std::uint64_t failures) = 0;
};

// The timeout for reading the start and the end of a volume.
inline constexpr std::chrono::seconds kProbeTimeout{10};

// Calls step_started() on construction and step_ended() on destruction.
class StepDeadline {
 public:
  StepDeadline(WorkerEventSink& events, std::string_view what,
               std::optional<std::chrono::seconds> limit = std::nullopt)
      : events_(events) {
    events_.step_started(what, limit);
  }
  StepDeadline(const StepDeadline&) = delete;
  StepDeadline& operator=(const StepDeadline&) = delete;
  ~StepDeadline() { events_.step_ended(); }

 private:
  WorkerEventSink& events_;
};

}  // namespace lvmd::volumes::worker
