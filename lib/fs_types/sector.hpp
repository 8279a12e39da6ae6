// Reads the fields of on-disk structures, which are untrusted.
#pragma once

#include <unistd.h>

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

namespace lvmd::fs_types {

inline constexpr std::uint64_t kSectorSize = 512;
using Sector = std::array<char, kSectorSize>;

// Returns nullopt if the sector cannot be read.
[[nodiscard]] inline std::optional<Sector> read_sector(int fd, std::uint64_t number) {
  Sector sector{};
  const auto offset = static_cast<off_t>(number * kSectorSize);
  if (::pread(fd, sector.data(), sector.size(), offset) != std::ssize(sector)) return std::nullopt;
  return sector;
}

// Returns zeros for what lies beyond the end of `bytes`.
[[nodiscard]] inline Sector sector_in(std::string_view bytes, std::size_t number) {
  Sector sector{};
  if (number * kSectorSize < bytes.size())
    bytes.copy(sector.data(), sector.size(), number * kSectorSize);
  return sector;
}

// An integer field at a byte offset in an on-disk structure.
template <typename Number, std::endian kOrder = std::endian::big>
struct Field {
  std::size_t offset;

  // Reads the field of a structure that starts at `base`. Returns all ones if it is out of bounds.
  [[nodiscard]] std::uint64_t in(const Sector& sector, std::size_t base = 0) const {
    Number number{};
    if (base + offset + sizeof number > sector.size()) return static_cast<Number>(-1);
    std::memcpy(&number, &sector.at(base + offset), sizeof number);
    return kOrder == std::endian::native ? number : std::byteswap(number);
  }
};

}  // namespace lvmd::fs_types
