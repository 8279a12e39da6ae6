#include "lvmd/lvm/metadata/reading.hpp"

#include <fmt/format.h>

#include <cstdint>
#include <set>
#include <utility>

#include "lvmd/lvm/metadata/disk_layout.hpp"
#include "lvmd/lvm/metadata/group_parser.hpp"

namespace lvmd::metadata {
namespace {

// An LVM commit takes much longer than a read, so commits cannot disturb this many reads in a row.
constexpr int kMaxAttempts = 8;

Result<std::string> read_area_text(const ScannedDevice& device, const ScannedArea& area) {
  ASSIGN_OR_RETURN(const auto file, DeviceFile::open(device.path));
  return read_text(file, area.range, *area.header);
}

}  // namespace

MetadataTexts read_texts(Scan scan, const std::string& vg_name, CopyPolicy copies) {
  MetadataTexts reading;
  std::set<TextKey> seen;
  for (const ScannedDevice& device : scan.devices)
    for (const ScannedArea& area : device.areas) {
      if (!area.header || !area.header->text) continue;
      const TextKey key = key_of(*area.header->text);
      if (seen.contains(key) && copies == CopyPolicy::kReadOne) continue;
      auto text = read_area_text(device, area);
      if (!text) {
        reading.problems.push_back(fmt::format("{}: {}", device.path, text.error().message));
        continue;
      }
      if (!seen.insert(key).second) continue;
      if (is_metadata_of(*text, vg_name)) {
        reading.texts.push_back(*std::move(text));
        reading.keys.push_back(key);
      } else {
        reading.other_group = text->substr(0, text->find_first_of(" {\n"));
      }
    }
  reading.intact = reading.problems.empty() && !scan.has_damage();
  reading.scan = std::move(scan);
  return reading;
}

std::optional<MetadataTexts> read_until_stable(const std::function<MetadataTexts()>& read_once) {
  std::optional<Scan> previous;
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    MetadataTexts reading = read_once();
    if (reading.intact || previous == reading.scan) return reading;
    previous = std::move(reading.scan);
  }
  return std::nullopt;
}

}  // namespace lvmd::metadata
