#include "lvmd/lvm/metadata/disk_layout.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <concepts>
#include <cstdlib>
#include <limits>
#include <new>

#include "lib/base/unique_c.hpp"

namespace lvmd::metadata {
namespace {

// O_DIRECT needs offset, length and memory aligned to the logical block size, which is at most
// 4096.
constexpr std::size_t kAlignment = 4096;

}  // namespace

Result<DeviceFile> DeviceFile::open(const std::string& path) {
  UniqueFd fd{::open(path.c_str(), kOpenFlags)};
  if (!fd) return fail_errno(errno, fmt::format("open {}", path));
  struct stat status{};
  if (::fstat(fd.get(), &status) != 0) return fail_errno(errno, fmt::format("stat {}", path));
  const Identity identity = S_ISBLK(status.st_mode)
                                ? Identity{.device = status.st_rdev, .inode = 0}
                                : Identity{.device = status.st_dev, .inode = status.st_ino};
  return DeviceFile{path, std::move(fd), identity};
}

Result<std::string> DeviceFile::read(std::uint64_t offset, std::size_t size) const {
  constexpr auto kMaxOffset = static_cast<std::uint64_t>(std::numeric_limits<off_t>::max());
  if (size > kMaxOffset / 2 || offset > kMaxOffset / 2)
    return fail(Code::kInternal, "{}: offset {} is out of range", path_, offset);
  const std::uint64_t start = offset - offset % kAlignment;
  const auto skipped = static_cast<std::size_t>(offset - start);
  const std::size_t length = (skipped + size + kAlignment - 1) / kAlignment * kAlignment;
  const UniqueC<char, &std::free> buffer{
      static_cast<char*>(std::aligned_alloc(kAlignment, length))};
  if (!buffer) throw std::bad_alloc{};

  std::size_t filled = 0;
  while (filled < skipped + size) {
    const ssize_t count = ::pread(fd_.get(), buffer.get() + filled, length - filled,
                                  static_cast<off_t>(start + filled));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return fail_errno(errno, fmt::format("read {} at {}", path_, start + filled));
    if (count == 0)
      return fail(Code::kInternal, "{} ends at byte {}: cannot read {} bytes at offset {}", path_,
                  start + filled, size, offset);
    filled += static_cast<std::size_t>(count);
  }
  return std::string{buffer.get() + skipped, size};
}

namespace {

constexpr std::uint32_t kPolynomial = 0xedb88320U;

// Tables for several bytes at a time ("slicing"). kTables[n][b] is the checksum of the byte b and n
// zero bytes after it.
constexpr std::size_t kBytesAtOnce = 8;
using Tables = std::array<std::array<std::uint32_t, 256>, kBytesAtOnce>;

constexpr std::uint32_t shifted(std::uint32_t value) {
  for (int bit = 0; bit < 8; ++bit)
    value = (value & 1U) != 0 ? (value >> 1U) ^ kPolynomial : value >> 1U;
  return value;
}

constexpr Tables make_tables() {
  Tables tables{};
  for (std::uint32_t byte = 0; byte < tables[0].size(); ++byte) tables[0][byte] = shifted(byte);
  for (std::size_t zeros = 1; zeros < kBytesAtOnce; ++zeros)
    for (std::size_t byte = 0; byte < tables[0].size(); ++byte) {
      const std::uint32_t before = tables[zeros - 1][byte];
      tables[zeros][byte] = tables[0][before & 0xffU] ^ (before >> 8U);
    }
  return tables;
}

constexpr Tables kTables = make_tables();

std::uint32_t byte_at(std::string_view bytes, std::size_t index) {
  return static_cast<unsigned char>(bytes[index]);
}

}  // namespace

std::uint32_t crc(std::string_view bytes, std::uint32_t seed) {
  std::uint32_t value = seed;
  while (bytes.size() >= kBytesAtOnce) {
    const std::uint32_t mixed = value ^ (byte_at(bytes, 0) | (byte_at(bytes, 1) << 8U) |
                                         (byte_at(bytes, 2) << 16U) | (byte_at(bytes, 3) << 24U));
    value = kTables[7][mixed & 0xffU] ^ kTables[6][(mixed >> 8U) & 0xffU] ^
            kTables[5][(mixed >> 16U) & 0xffU] ^ kTables[4][mixed >> 24U] ^
            kTables[3][byte_at(bytes, 4)] ^ kTables[2][byte_at(bytes, 5)] ^
            kTables[1][byte_at(bytes, 6)] ^ kTables[0][byte_at(bytes, 7)];
    bytes.remove_prefix(kBytesAtOnce);
  }
  for (const char byte : bytes)
    value = kTables[0][(value ^ static_cast<unsigned char>(byte)) & 0xffU] ^ (value >> 8U);
  return value;
}

namespace {

constexpr std::string_view kLabelId = "LABELONE";
constexpr std::string_view kLabelType = "LVM2 001";
constexpr std::string_view kMdaMagic{" LVM2 x[5A%r0N*>", 16};
constexpr std::uint32_t kMdaVersion = 1;
constexpr std::size_t kIdLength = 32;
constexpr std::uint32_t kIgnoredFlag = 1;
// A larger text counts as damaged: LVM's areas have a size of megabytes.
constexpr std::uint64_t kMaxTextSize = std::uint64_t{256} << 20U;

// Reads consecutive fields. After the end of the bytes, every field is absent.
class Cursor {
 public:
  Cursor(std::string_view bytes, std::size_t position) : bytes_(bytes), position_(position) {}

  [[nodiscard]] std::optional<std::string_view> take(std::size_t size) {
    if (position_ > bytes_.size() || bytes_.size() - position_ < size) return std::nullopt;
    const std::string_view result = bytes_.substr(position_, size);
    position_ += size;
    return result;
  }

  template <std::unsigned_integral T>
  [[nodiscard]] std::optional<T> number() {
    const auto bytes = take(sizeof(T));
    if (!bytes) return std::nullopt;
    T value = 0;
    for (std::size_t i = sizeof(T); i-- > 0;)
      value = static_cast<T>(value << 8U) | static_cast<unsigned char>((*bytes)[i]);
    return value;
  }

  // Reads a list that ends with an entry of offset 0. Returns nullopt if it is truncated.
  [[nodiscard]] std::optional<std::vector<DiskRange>> ranges() {
    std::vector<DiskRange> result;
    while (true) {
      const auto offset = number<std::uint64_t>();
      const auto size = number<std::uint64_t>();
      if (!offset || !size) return std::nullopt;
      if (*offset == 0) return result;
      result.push_back({.offset = *offset, .size = *size});
    }
  }

 private:
  std::string_view bytes_;
  std::size_t position_;
};

bool is_id_character(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '!' ||
         c == '#';
}

std::optional<PvLabel> parse_label_sector(std::string_view sector, std::uint64_t number) {
  Cursor header{sector, 0};
  if (header.take(kLabelId.size()) != kLabelId) return std::nullopt;
  if (header.number<std::uint64_t>() != number) return std::nullopt;
  const auto checksum = header.number<std::uint32_t>();
  // The checksum covers all bytes after itself.
  if (checksum != crc(sector.substr(20))) return std::nullopt;
  const auto content = header.number<std::uint32_t>();
  if (!content || header.take(kLabelType.size()) != kLabelType) return std::nullopt;

  Cursor pv{sector, *content};
  const auto id = pv.take(kIdLength);
  const auto device_size = pv.number<std::uint64_t>();
  if (!id || !device_size || !std::ranges::all_of(*id, is_id_character)) return std::nullopt;
  const auto data_areas = pv.ranges();
  auto metadata_areas = pv.ranges();
  if (!data_areas || !metadata_areas) return std::nullopt;
  return PvLabel{.pv_id = std::string{*id}, .metadata_areas = std::move(*metadata_areas)};
}

}  // namespace

Result<PvLabel> parse_label(std::string_view head) {
  for (std::size_t number = 0; (number + 1) * kSector <= std::min(head.size(), kLabelScanSize);
       ++number)
    if (auto label = parse_label_sector(head.substr(number * kSector, kSector), number))
      return *std::move(label);
  return fail(Code::kNotFound, "no intact LVM label");
}

Result<MdaHeader> parse_mda_header(std::string_view sector, std::uint64_t area_offset) {
  const auto damaged = [area_offset](std::string_view what) {
    return fail(Code::kUnavailable, "metadata area at {}: {}", area_offset, what);
  };
  if (sector.size() != kMdaHeaderSize) return damaged("its header is incomplete");
  Cursor header{sector, 0};
  const auto checksum = header.number<std::uint32_t>();
  if (checksum != crc(sector.substr(4))) return damaged("its header has a wrong checksum");
  if (header.take(kMdaMagic.size()) != kMdaMagic)
    return damaged("its header has a wrong magic number");
  if (header.number<std::uint32_t>() != kMdaVersion)
    return damaged("its header has an unknown version");
  if (header.number<std::uint64_t>() != area_offset)
    return damaged("its header records a different offset");

  MdaHeader result{.area_size = header.number<std::uint64_t>().value_or(0), .text = std::nullopt};
  // Slot 0 is the committed text. Slot 1 is a precommitted text, which readers ignore.
  const std::uint64_t offset = header.number<std::uint64_t>().value_or(0);
  const std::uint64_t size = header.number<std::uint64_t>().value_or(0);
  const std::uint32_t text_checksum = header.number<std::uint32_t>().value_or(0);
  const std::uint32_t flags = header.number<std::uint32_t>().value_or(0);
  if (offset == 0 || (flags & kIgnoredFlag) != 0) return result;
  if (result.area_size <= kMdaHeaderSize || offset < kMdaHeaderSize || offset >= result.area_size ||
      size == 0 || size > result.area_size - kMdaHeaderSize || size > kMaxTextSize)
    return damaged("its text lies outside the area");
  result.text = TextLocation{.offset = offset, .size = size, .checksum = text_checksum};
  return result;
}

Result<PvLabel> read_label(const DeviceFile& device) {
  ASSIGN_OR_RETURN(const auto head, device.read(0, kLabelScanSize));
  return parse_label(head);
}

Result<MdaHeader> read_mda_header(const DeviceFile& device, const DiskRange& area) {
  ASSIGN_OR_RETURN(const auto sector, device.read(area.offset, kMdaHeaderSize));
  return parse_mda_header(sector, area.offset);
}

Result<std::string> read_text(const DeviceFile& device, const DiskRange& area,
                              const MdaHeader& header) {
  if (!header.text)
    return fail(Code::kInternal, "the metadata area at offset {} is empty", area.offset);
  const TextLocation& text = *header.text;
  const std::uint64_t before_end = std::min(text.size, header.area_size - text.offset);
  auto result = device.read(area.offset + text.offset, before_end);
  if (!result) return result;
  if (const std::uint64_t rest = text.size - before_end; rest > 0) {
    ASSIGN_OR_RETURN(const auto wrapped, device.read(area.offset + kMdaHeaderSize, rest));
    *result += wrapped;
  }
  if (crc(*result) != text.checksum)
    return fail(Code::kUnavailable, "metadata area at {}: its text has a wrong checksum",
                area.offset);
  while (result->ends_with('\0')) result->pop_back();
  return result;
}

}  // namespace lvmd::metadata
