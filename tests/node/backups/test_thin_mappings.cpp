// lvmd reads the same mappings as thin_dump and thin_delta from metadata that the kernel has
// written.
#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <random>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/metadata/thin_metadata.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::system_tests;

namespace {

constexpr std::uint64_t kThinChunkBytes = 65536;
constexpr std::uint64_t kThinChunks = 100'000;
// A node has at most 252 entries, so a tree with more chunks has at least three levels.
constexpr std::uint64_t kChunksOfTwoLevels = std::uint64_t{252} * 252;

// Ascending chunks, and whether the volume has each.
using ChunkList = std::vector<std::pair<std::uint64_t, bool>>;

// Reads the output of thin_dump or thin_delta, which has one element in each line.
ChunkList chunks_in_xml(const std::string& xml) {
  ChunkList chunks;
  std::istringstream lines{xml};
  for (std::string line; std::getline(lines, line);) {
    const auto number = [&line](const std::string& name) -> std::uint64_t {
      return std::stoull(line.substr(line.find('"', line.find(" " + name + "=")) + 1));
    };
    const auto add = [&](const std::string& begin, bool is_allocated) {
      const std::uint64_t first = number(begin);
      const std::uint64_t end = first + number("length");
      for (std::uint64_t chunk = first; chunk < end; ++chunk)
        chunks.emplace_back(chunk, is_allocated);
    };
    if (line.contains("<single_mapping ")) chunks.emplace_back(number("origin_block"), true);
    if (line.contains("<range_mapping ")) add("origin_begin", true);
    if (line.contains("<different ") || line.contains("<right_only ")) add("begin", true);
    if (line.contains("<left_only ")) add("begin", false);
  }
  return chunks;
}

// Catch2 would print both lists completely.
void check_same_chunks(const ChunkList& of_lvmd, const ChunkList& of_tool) {
  const auto [ours, theirs] = std::ranges::mismatch(of_lvmd, of_tool);
  const auto describe = [](auto at, const ChunkList& list) {
    return at == list.end() ? "the end"
                            : fmt::format("chunk {}, allocated: {}", at->first, at->second);
  };
  CHECK(describe(ours, of_lvmd) == describe(theirs, of_tool));
}

// A thin pool whose data device stores nothing, so that a volume with many chunks needs no space.
// The kernel writes the same metadata as for a pool of LVM.
class DatalessPool {
 public:
  DatalessPool()
      : metadata_(output_of("truncate -s 64M /run/mappings && losetup -f --show /run/mappings")) {}
  DatalessPool(const DatalessPool&) = delete;
  DatalessPool& operator=(const DatalessPool&) = delete;
  ~DatalessPool() {
    volumes_.clear();
    static_cast<void>(shell(
        "udevadm settle; for name in $(dmsetup ls | grep -o '^mappings_[0-9]\\+') mappings_pool "
        "mappings_data; do dmsetup remove --retry $name; done; rm /run/mappings; losetup -d " +
        metadata_));
  }

  void start() const {
    must(fmt::format(
        "dmsetup create mappings_data --table '0 {0} zero' && dmsetup create mappings_pool --table "
        "'0 {0} thin-pool {1} /dev/mapper/mappings_data {2} 0 2 skip_block_zeroing "
        "no_discard_passdown'",
        4 * kSectors, metadata_, kThinChunkBytes / 512));
  }

  void create(std::uint64_t id) {
    must(fmt::format("dmsetup message mappings_pool 0 'create_thin {}'", id));
    activate(id);
  }

  void snapshot(std::uint64_t origin, std::uint64_t id) {
    must(fmt::format(
        "dmsetup suspend mappings_{0} && dmsetup message mappings_pool 0 'create_snap {1} {0}'; "
        "code=$?; dmsetup resume mappings_{0} && exit $code",
        origin, id));
    activate(id);
  }

  void write(std::uint64_t id, std::uint64_t chunk) const {
    alignas(4096) static constexpr std::array<char, 4096> kData{};
    if (::pwrite(volumes_.at(id).get(), kData.data(), kData.size(),
                 static_cast<off_t>(chunk * kThinChunkBytes)) != std::ssize(kData))
      FAIL("cannot write chunk " << chunk << " of volume " << id);
  }

  void discard(std::uint64_t id, std::uint64_t first, std::uint64_t count) const {
    std::array range{first * kThinChunkBytes,
                     std::min(count, kThinChunks - first) * kThinChunkBytes};
    REQUIRE(::ioctl(volumes_.at(id).get(), BLKDISCARD, range.data()) == 0);
  }

  // Like a mover, this flushes the volume and reads the metadata of the active pool. It returns the
  // changes since `base`, or the chunks if that is the volume itself.
  [[nodiscard]] ChunkList read(std::uint64_t base, std::uint64_t id) const {
    REQUIRE((::fsync(volumes_.at(base).get()) == 0 && ::fsync(volumes_.at(id).get()) == 0));
    const lvmd::UniqueFd fd{::open(metadata_.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC)};
    ChunkList chunks;
    const auto add = [&](std::uint64_t offset, std::uint64_t length, bool is_allocated = true) {
      chunks.emplace_back(offset / kThinChunkBytes, is_allocated);
      return offset % kThinChunkBytes == 0 && length == kThinChunkBytes;
    };
    REQUIRE((base == id ? lvmd::metadata::visit_thin_chunks(fd.get(), id, add)
                        : lvmd::metadata::visit_thin_changes(fd.get(), base, id, add)));
    return chunks;
  }

  // Compares the chunks of a volume, and its changes from and to each other volume.
  void compare(std::uint64_t id) const {
    compare(id, id);
    for (const auto& [other, fd] : volumes_) {
      if (other == id) continue;
      compare(other, id);
      compare(id, other);
    }
  }

 private:
  static constexpr std::uint64_t kSectors = kThinChunks * kThinChunkBytes / 512;

  void activate(std::uint64_t id) {
    must(fmt::format(
        "dmsetup create mappings_{0} --table '0 {1} thin /dev/mapper/mappings_pool {0}'", id,
        kSectors));
    const std::string path = fmt::format("/dev/mapper/mappings_{}", id);
    volumes_[id].reset(::open(path.c_str(), O_RDWR | O_DIRECT | O_CLOEXEC));
    REQUIRE(volumes_[id].get() >= 0);
  }

  void compare(std::uint64_t base, std::uint64_t id) const {
    CAPTURE(base, id);
    // lvmd reads first, because a snapshot of the metadata would commit what the flush has not.
    const ChunkList of_lvmd = read(base, id);
    const std::string tool = base == id ? fmt::format("thin_dump --dev-id {}", id)
                                        : fmt::format("thin_delta --snap1 {} --snap2 {}", base, id);
    check_same_chunks(
        of_lvmd, chunks_in_xml(output_of(fmt::format(
                     "dmsetup message mappings_pool 0 reserve_metadata_snap && {} {} -m; code=$?; "
                     "dmsetup message mappings_pool 0 release_metadata_snap && exit $code",
                     tool, metadata_))));
  }

  std::string metadata_;
  std::map<std::uint64_t, lvmd::UniqueFd> volumes_;
};

}  // namespace

TEST_CASE(
    "the mappings of thin volumes are those of thin_dump and thin_delta [P-XFER-28] [P-MOVE-1]",
    "[.][long]") {
  // NOLINTNEXTLINE(bugprone-random-generator-seed,cert-msc*): a failure must be repeatable
  std::mt19937_64 random{1};
  DatalessPool pool;
  pool.start();
  pool.create(0);
  pool.create(1);
  pool.compare(1);
  for (std::uint64_t i = 0; i < kThinChunks * 11 / 10; ++i) pool.write(1, random() % kThinChunks);
  REQUIRE(pool.read(1, 1).size() > kChunksOfTwoLevels);
  pool.compare(1);

  constexpr std::uint64_t kLast = 5;
  for (std::uint64_t id = 2; id <= kLast; ++id) {
    const std::uint64_t origin = 1 + (random() % (id - 1));
    pool.snapshot(origin, id);
    REQUIRE(pool.read(origin, id).empty());
    // Both sides change, and the first rounds leave most leaves shared.
    for (std::uint64_t edit = 0; edit < 10 * id * id; ++edit) {
      const std::uint64_t volume = random() % 2 == 0 ? origin : id;
      const std::uint64_t first = random() % kThinChunks;
      if (edit % 4 == 0) {
        pool.discard(volume, first, 1 + (random() % (edit % 20 == 0 ? 3000 : 10)));
        continue;
      }
      const std::uint64_t end = std::min(first + 1 + (random() % 20), kThinChunks);
      for (std::uint64_t chunk = first; chunk < end; ++chunk) pool.write(volume, chunk);
    }
    REQUIRE_FALSE(pool.read(origin, id).empty());
    pool.compare(id);
  }

  // The tree loses its levels again.
  for (const std::uint64_t kept : {5000U, 50U, 0U}) {
    CAPTURE(kept);
    pool.discard(kLast, kept, kThinChunks);
    REQUIRE(pool.read(kLast, kLast).size() <= kept);
    pool.compare(kLast);
  }
}
