// Reads the PV labels and metadata area headers of devices. This is much cheaper than reading the
// metadata text, and is enough to detect that the metadata has changed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/metadata/disk_layout.hpp"

namespace lvmd::metadata {

// One metadata area of a PV.
struct ScannedArea {
  DiskRange range;
  // Absent if the header is damaged.
  std::optional<MdaHeader> header;
  // The error message for a damaged header.
  std::string damage{};

  friend bool operator==(const ScannedArea&, const ScannedArea&) = default;
};

struct ScannedDevice {
  std::string path;
  DeviceFile::Identity identity;
  std::string pv_id;
  std::vector<ScannedArea> areas;

  friend bool operator==(const ScannedDevice&, const ScannedDevice&) = default;
};

struct Scan {
  // The devices that have a PV label, in input order. A device with two paths appears once.
  std::vector<ScannedDevice> devices;
  // Error messages for the other devices and for damaged metadata areas.
  std::vector<std::string> problems;

  [[nodiscard]] bool has_damage() const;

  friend bool operator==(const Scan&, const Scan&) = default;
};

// Opens and closes each device once. Reports unreadable devices in `problems` instead of failing.
[[nodiscard]] Scan scan_devices(std::span<const std::string> paths);

}  // namespace lvmd::metadata
