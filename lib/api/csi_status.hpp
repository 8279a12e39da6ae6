// The fields of a LogicalVolume that show how the CSI driver uses the volume: status.csiStatus,
// status.csiPublications and status.csiFailure [R-CSI-1].
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace lvmd::inline api {

struct CsiFailure {
  // The CSI call that failed. Empty if no call failed but the volume is unusable.
  std::string call{};
  // Machine-readable, in CamelCase.
  std::string reason{};
  std::string message{};

  friend bool operator==(const CsiFailure&, const CsiFailure&) = default;
};

struct CsiStatus {
  // The name of a state in csi_lifecycle.hpp, or any text that another controller wrote.
  std::string state{};
  // The number of pods that the volume is published to.
  std::uint32_t publications = 0;
  // Only in the state Failed.
  std::optional<CsiFailure> failure{};

  friend bool operator==(const CsiStatus&, const CsiStatus&) = default;
};

}  // namespace lvmd::inline api
