// Reads the metadata texts of a volume group (VG) from its PVs, and retries if LVM rewrites them.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lvmd/lvm/metadata/device_scan.hpp"

namespace lvmd::metadata {

// Identifies a metadata text by size and checksum, as LVM does. All copies normally have the same
// key.
using TextKey = std::pair<std::uint64_t, std::uint32_t>;

[[nodiscard]] inline TextKey key_of(const TextLocation& text) { return {text.size, text.checksum}; }

// Each metadata area of a VG holds a copy of the text. This selects how many copies to read.
enum class CopyPolicy : std::uint8_t {
  kReadOne,    // read one copy of each distinct text
  kVerifyAll,  // read all copies, to detect damaged ones
};

// The result of one attempt to read the metadata.
struct MetadataTexts {
  Scan scan;
  // The distinct, intact texts of the VG, and their keys in the same order.
  std::vector<std::string> texts;
  std::vector<TextKey> keys;
  // The name of another VG whose metadata is on the devices. Empty if there is none.
  std::string other_group;
  // Error messages for the texts that are damaged or unreadable.
  std::vector<std::string> problems;
  // True if no header or text is damaged.
  bool intact = true;
};

// Reads the texts that the headers in `scan` point to, and keeps those of the VG `vg_name`.
[[nodiscard]] MetadataTexts read_texts(Scan scan, const std::string& vg_name,
                                       CopyPolicy copies = CopyPolicy::kReadOne);

// Calls `read_once` until the result is intact, because a concurrent LVM commit can look like
// damage. If two consecutive attempts see the same headers, the damage is real, and the function
// returns that result. Returns nullopt if the headers keep changing.
[[nodiscard]] std::optional<MetadataTexts> read_until_stable(
    const std::function<MetadataTexts()>& read_once);

}  // namespace lvmd::metadata
