// Reads LVM2's on-disk structures from a PV: the label, the metadata area (MDA) headers and the
// metadata text. The parsers check all lengths, so they are safe for arbitrary input.
//
// LVM2's lib/format_text/layout.h and lib/label/label.h define the format, which is little-endian.
#pragma once

#include <fcntl.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::metadata {

// A block device or regular file that is open read-only and bypasses the page cache (O_DIRECT). The
// destructor closes it, so that the device does not stay busy. Not thread-safe.
class DeviceFile {
 public:
  static constexpr int kOpenFlags = O_RDONLY | O_DIRECT | O_CLOEXEC;

  [[nodiscard]] static Result<DeviceFile> open(const std::string& path);

  // Reads exactly `size` bytes at `offset`. Neither needs to be aligned. Returns Internal if the
  // device is too short, and errno_error() if the read fails.
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) const;

  // Identifies the device or file by its numbers from stat(2), regardless of the path.
  struct Identity {
    std::uint64_t device = 0;
    std::uint64_t inode = 0;

    friend auto operator<=>(const Identity&, const Identity&) = default;
  };
  [[nodiscard]] Identity identity() const { return identity_; }

 private:
  DeviceFile(std::string path, UniqueFd fd, Identity identity)
      : path_(std::move(path)), fd_(std::move(fd)), identity_(identity) {}

  std::string path_;
  UniqueFd fd_;
  Identity identity_;
};

// LVM's checksum: CRC-32 (reflected polynomial 0xedb88320) without the final inversion. Pass a
// previous result as `seed` to continue it: crc(b, crc(a)) == crc(a + b).
inline constexpr std::uint32_t kCrcSeed = 0xf597a6cfU;
[[nodiscard]] std::uint32_t crc(std::string_view bytes, std::uint32_t seed = kCrcSeed);

inline constexpr std::size_t kSector = 512;
// The label is in one of the first four sectors.
inline constexpr std::size_t kLabelScanSize = 4 * kSector;
inline constexpr std::size_t kMdaHeaderSize = kSector;

struct DiskRange {
  std::uint64_t offset = 0;
  std::uint64_t size = 0;

  friend bool operator==(const DiskRange&, const DiskRange&) = default;
};

struct PvLabel {
  // The PV's UUID without dashes, 32 characters.
  std::string pv_id;
  // The metadata areas, in bytes from the start of the device. Can be empty.
  std::vector<DiskRange> metadata_areas;
};

// Parses the first kLabelScanSize bytes of a device. Returns NotFound if they have no valid label.
[[nodiscard]] Result<PvLabel> parse_label(std::string_view head);

// The location of the committed metadata text in a metadata area. The area is a ring buffer: a text
// that reaches the end continues after the header.
struct TextLocation {
  // In bytes from the start of the area.
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  std::uint32_t checksum = 0;

  friend bool operator==(const TextLocation&, const TextLocation&) = default;
};

struct MdaHeader {
  // The size of the whole area, including the header.
  std::uint64_t area_size = 0;
  // Absent if the area has no text (a PV without VG), or if it has the flag "ignored".
  std::optional<TextLocation> text;

  friend bool operator==(const MdaHeader&, const MdaHeader&) = default;
};

// Parses the kMdaHeaderSize bytes that were read at `area_offset`. Returns Unavailable if the
// checksum, magic number, version or offset is wrong, or if the text lies outside the area.
[[nodiscard]] Result<MdaHeader> parse_mda_header(std::string_view sector,
                                                 std::uint64_t area_offset);

// Returns NotFound if the device has no valid label.
[[nodiscard]] Result<PvLabel> read_label(const DeviceFile& device);

[[nodiscard]] Result<MdaHeader> read_mda_header(const DeviceFile& device, const DiskRange& area);

// Returns the metadata text without its final NUL. Returns Unavailable if the checksum does not
// match `header`: the text is damaged, or LVM has replaced it since the header was read.
[[nodiscard]] Result<std::string> read_text(const DeviceFile& device, const DiskRange& area,
                                            const MdaHeader& header);

}  // namespace lvmd::metadata
