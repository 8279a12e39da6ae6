#include <sys/mman.h>

#include <map>
#include <sstream>

#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/metadata/thin_block.hpp"
#include "lvmd/lvm/metadata/thin_metadata.hpp"
#include "tests/catch_runner/catch.hpp"

using namespace lvmd;

namespace {

using metadata::ThinBlock;

metadata::ThinPoolFacts facts() {
  return {.transaction_id = 1, .chunk_sectors = 128, .chunks = 100, .thin_ids = {7}};
}

// The metadata of a pool with 100 chunks and the volume 7.
class ThinImage {
 public:
  using Entries = std::map<std::uint64_t, std::uint64_t>;

  // These return the number of the new block.
  std::uint64_t branch(const Entries& children) { return node(1, 8, children); }
  std::uint64_t mappings(Entries chunks, std::uint64_t time = 0) {
    for (auto& [offset, chunk] : chunks) chunk = (chunk << 24U) | time;
    return node(2, 8, chunks);
  }

  void commit(std::uint64_t root, std::uint64_t chunks, std::uint64_t volume = 7) {
    node(2, 8, {{volume, root}});
    node(2, 24, {{volume, chunks}});
  }

  void commit_with_reserved_chunk(std::uint64_t root, std::uint64_t chunks) {
    node(2, 8, {{7, root}, {metadata::kFirstReservedThinId, mappings({{0, 99}})}});
    node(2, 24, {{7, chunks}, {metadata::kFirstReservedThinId, 1}});
  }

  // Returns a leaf of the data space map with one bitmap, which claims to have no free chunk.
  std::uint64_t space_map(std::uint64_t key, const std::string& reference_counts) {
    return node(2, 16, {{key, add(reference_counts, ThinBlock::kBitmap)}});
  }

  // Like space_map(), for the index of the metadata space map, with two bitmaps.
  std::uint64_t index(const std::string& last_reference_counts) {
    std::string entries;
    put(entries, add("", ThinBlock::kBitmap), 16);
    put(entries, add(last_reference_counts, ThinBlock::kBitmap), 16);
    return add(entries, ThinBlock::kIndex);
  }

  // Writes a superblock with a number at each offset.
  void superblock(const Entries& fields) {
    std::string body;
    for (const auto& [offset, value] : fields) {
      body.resize(offset - 4);
      put(body, value, 8);
    }
    bytes_.replace(0, 4096, with_checksum(body, ThinBlock::kSuperblock));
  }

  // Makes a commit without details the last one. It also has a device that LVM has removed.
  void last_commit(std::uint64_t root) { superblock({{320, node(2, 8, {{3, root}, {7, root}})}}); }

  [[nodiscard]] UniqueFd open() const {
    UniqueFd fd{::memfd_create("metadata", MFD_CLOEXEC)};
    REQUIRE(write_all(fd.get(), bytes_, "the metadata"));
    return fd;
  }

  void damage(std::uint64_t block) { bytes_.at((block * 4096) + 4000) = 1; }

  [[nodiscard]] Result<std::string> recover() const {
    std::ostringstream xml;
    RETURN_IF_ERROR(metadata::recover_thin_metadata(open().get(), facts(), xml));
    return xml.str();
  }

 private:
  static void put(std::string& to, std::uint64_t value, std::size_t size) {
    for (; size > 0; --size, value >>= 8U) to += static_cast<char>(value & 0xffU);
  }

  std::uint64_t add(const std::string& content, std::uint32_t kind) {
    const std::uint64_t block = bytes_.size() / 4096;
    std::string header(4, '\0');
    put(header, block, 8);
    bytes_ += with_checksum(header + content, kind);
    return block;
  }

  std::uint64_t node(std::uint64_t flags, std::size_t value_bytes, const Entries& entries) {
    const std::uint64_t block = bytes_.size() / 4096;
    std::string body;
    put(body, flags, 4);
    put(body, block, 8);
    put(body, entries.size(), 4);
    put(body, entries.size(), 4);
    put(body, value_bytes, 8);
    for (const auto& [key, value] : entries) put(body, key, 8);
    for (const auto& [key, value] : entries) put(body, value, value_bytes);
    bytes_ += with_checksum(body, 121107U);
    return block;
  }

  static std::string with_checksum(std::string body, std::uint32_t kind) {
    body.resize(4092);
    std::uint32_t crc = ~0U;
    for (const char c : body) {
      crc ^= static_cast<unsigned char>(c);
      for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) * 0x82f63b78U);
    }
    std::string block;
    put(block, crc ^ kind, 4);
    return block + body;
  }

  std::string bytes_ = std::string(4096, '\0');
};

}  // namespace

TEST_CASE("thin metadata: the newest intact commit is recovered", "[metadata][P-DISK-7]") {
  ThinImage image;
  image.commit(image.mappings({{0, 10}, {1, 11}, {2, 12}}), 3);
  const std::uint64_t rewritten = image.mappings({{1, 50}}, 1);
  image.commit(image.branch({{0, image.mappings({{0, 10}})}, {1, rewritten}}), 2);
  CHECK(image.recover().value().contains(R"(origin_begin="1" data_begin="50" length="1")"));
  image.damage(rewritten);
  CHECK(image.recover().value().contains(R"(origin_begin="0" data_begin="10" length="3")"));
}

TEST_CASE("thin metadata: reserved chunks do not hide a commit", "[metadata][P-GROW-6]") {
  ThinImage image;
  image.commit(image.mappings({{0, 10}}), 1);
  image.commit_with_reserved_chunk(image.mappings({{0, 10}, {1, 11}}), 2);
  const std::string xml = image.recover().value();
  CHECK(xml.contains(R"(origin_begin="0" data_begin="10" length="2")"));
  CHECK_FALSE(xml.contains(R"(data_begin="99")"));
}

TEST_CASE("thin metadata: an impossible commit is not recovered", "[metadata][P-DISK-7]") {
  ThinImage image;
  SECTION("another volume") { image.commit(image.mappings({{0, 1}}), 1, 8); }
  SECTION("a chunk beyond the pool") { image.commit(image.mappings({{0, 100}}), 1); }
  SECTION("a wrong count") { image.commit(image.mappings({{0, 1}}), 2); }
  SECTION("a cycle") { image.commit(image.branch({{0, 1}}), 0); }
  SECTION("a block beyond the device") { image.commit(image.branch({{0, 1ULL << 51U}}), 0); }
  SECTION("countless paths to an empty leaf") {
    std::uint64_t root = image.mappings({});
    for (int depth = 0; depth < 7; ++depth) {
      ThinImage::Entries children;
      for (std::uint64_t key = 0; key < 250; ++key) children[key] = root;
      root = image.branch(children);
    }
    image.commit(root, 0);
  }
  const auto recovered = image.recover();
  REQUIRE_FALSE(recovered.has_value());
  CHECK(recovered.error().code == Code::kNotFound);
}

TEST_CASE("thin metadata: intact mappings need no details", "[metadata][P-DISK-7]") {
  ThinImage image;
  image.commit(image.mappings({{0, 10}}), 1);
  image.last_commit(image.mappings({{0, 10}, {1, 11}}));
  CHECK(image.recover().value().contains(R"(origin_begin="0" data_begin="10" length="2")"));

  ThinImage repaired;
  const auto is_accepted = [&] {
    return metadata::check_repaired_metadata(image.open().get(), repaired.open().get(), facts())
        .has_value();
  };
  CHECK_FALSE(is_accepted());
  repaired.last_commit(repaired.mappings({{0, 10}}));
  CHECK_FALSE(is_accepted());
  repaired.last_commit(repaired.mappings({{0, 10}, {1, 11}}));
  CHECK(is_accepted());
}

TEST_CASE("thin metadata: the last bitmaps of a large pool are recounted", "[metadata][P-DISK-7]") {
  ThinImage image;
  const auto first = image.space_map(0, "");
  const auto last = image.space_map(1, "\x39\x01");  // The counts are 1, 2, 3, 0 and 1.
  const auto index = image.index("\x01");
  image.superblock({{80, image.branch({{0, first}, {1, last}})}, {192, 2 * 16320}, {208, index}});
  const UniqueFd fd = image.open();
  REQUIRE(metadata::correct_space_maps(fd.get()));
  const auto number = [&fd](std::uint64_t at, std::uint32_t kind, std::size_t offset) {
    ThinBlock block;
    REQUIRE((block.read(fd.get(), at) && block.is_intact(kind)));
    return block(offset, 4);
  };
  CHECK(number(first, ThinBlock::kNode, 48) == 0);
  CHECK(number(last, ThinBlock::kNode, 48) == 16320 - 4);
  CHECK(number(index, ThinBlock::kIndex, 24) == 0);
  CHECK(number(index, ThinBlock::kIndex, 40) == 16320 - 1);
  image.damage(last - 1);
  CHECK_FALSE(metadata::correct_space_maps(image.open().get()));
}
