#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <tuple>
#include <vector>

#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/metadata/thin_block.hpp"
#include "lvmd/lvm/metadata/thin_metadata.hpp"
#include "tests/local/unit/lvm/metadata/thin_image.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;

namespace {

using metadata::ThinBlock;
using metadata::ThinImage;

// A pool with 100 chunks and the volume 7.
metadata::ThinPoolFacts facts() {
  return {.transaction_id = 1, .chunk_sectors = 128, .chunks = 100, .thin_ids = {7}};
}

Result<std::string> recover(const ThinImage& image,
                            metadata::CommitChoice choice = metadata::CommitChoice::kAlsoOld) {
  std::ostringstream xml;
  RETURN_IF_ERROR(metadata::recover_thin_metadata(image.open().get(), facts(), choice, xml));
  return xml.str();
}

// The offset, the length, and whether the volume has the chunk.
using ThinVisits = std::vector<std::tuple<std::uint64_t, std::uint64_t, bool>>;

Result<ThinVisits> thin_chunks(const UniqueFd& fd, std::uint64_t id) {
  ThinVisits visits;
  RETURN_IF_ERROR(metadata::visit_thin_chunks(fd.get(), id, [&](auto offset, auto length) {
    visits.emplace_back(offset, length, true);
    return true;
  }));
  return visits;
}

Result<ThinVisits> thin_changes(const UniqueFd& fd, std::uint64_t base, std::uint64_t id) {
  ThinVisits visits;
  RETURN_IF_ERROR(metadata::visit_thin_changes(fd.get(), base, id, [&](auto... visit) {
    visits.emplace_back(visit...);
    return true;
  }));
  return visits;
}

// Commits the volumes 1 and 2, which have the same number of chunks.
void publish_pair(ThinImage& image, std::uint64_t first_root, std::uint64_t second_root,
                  std::uint64_t chunks, std::uint64_t chunk_sectors = 128) {
  const auto roots = image.node(ThinImage::kLeaf, 8, {{1, first_root}, {2, second_root}});
  image.publish(roots, image.node(ThinImage::kLeaf, 24, {{1, chunks}, {2, chunks}}), chunk_sectors);
}

// A pool of volumes that descend from each other. Each is a map, and also a B-tree in the image.
class RandomThinPool {
 public:
  using Entries = ThinImage::Entries;

  explicit RandomThinPool(std::uint64_t seed) : random_(seed), image_(below(300)) {
    const std::uint64_t span = std::uint64_t{4} << below(8);
    const std::uint64_t first = below(2) << 33U;
    std::uint64_t id = below(2);
    for (std::uint64_t count = 2 + below(5); count > 0; --count, id += 2 + below(1000)) {
      Entries volume;
      if (!volumes.empty() && below(6) != 0)
        volume = std::next(volumes.begin(), static_cast<long>(below(volumes.size())))->second;
      else if (below(4) != 0)
        for (std::uint64_t i = 0; i < span; ++i) volume[first + below(span)] = new_mapping();
      for (std::uint64_t edits = below(6); edits > 0; --edits) {
        const std::uint64_t begin = first + below(span);
        edit(volume, begin, begin + 1 + below(below(4) == 0 ? span : 3));
      }
      volumes[id] = std::move(volume);
    }
    Entries roots;
    Entries details;
    for (const auto& [thin_id, volume] : volumes) {
      // Other cuts give the same mappings in other leaves, as after a split or a merge.
      if (below(5) == 0) cuts_ = random_();
      std::size_t depth = 0;
      roots[thin_id] = write_tree(volume, 8, fanout_, depth);
      details[thin_id] = volume.size();
      depths.insert(depth);
    }
    std::size_t unused = 0;
    const auto root = write_tree(roots, 8, 2, unused);
    image_.publish(root, write_tree(details, 24, 2, unused), chunk_bytes_ / 512);
  }

  [[nodiscard]] UniqueFd open() const { return image_.open(); }

  [[nodiscard]] ThinVisits difference(const Entries& base, const Entries& volume) const {
    Entries all = base;
    all.insert(volume.begin(), volume.end());
    ThinVisits visits;
    for (const auto& [chunk, mapping] : all)
      if (!base.contains(chunk) || !volume.contains(chunk) ||
          base.at(chunk) >> 24U != volume.at(chunk) >> 24U)
        visits.emplace_back(chunk * chunk_bytes_, chunk_bytes_, volume.contains(chunk));
    return visits;
  }

  // The mappings of each thin id. A mapping has the pool's chunk above a time of 24 bits.
  std::map<std::uint64_t, Entries> volumes;
  std::set<std::size_t> depths;
  std::size_t shared_leaves = 0;
  std::size_t shared_branches = 0;

 private:
  // The distributions of the standard library differ between its implementations.
  std::uint64_t below(std::uint64_t limit) { return random_() % limit; }
  std::uint64_t new_mapping() { return (next_data_++ << 24U) | below(3); }

  void edit(Entries& volume, std::uint64_t begin, std::uint64_t end) {
    const std::uint64_t kind = below(5);
    for (std::uint64_t chunk = begin; chunk < end; ++chunk) {
      if (kind == 0 || kind == 1)
        volume.erase(chunk);
      else if (kind == 2 || !volume.contains(chunk))
        volume[chunk] = new_mapping();
      else  // This changes only the highest bit of the time, or only that of the pool's chunk.
        volume[chunk] ^= std::uint64_t{1} << (kind == 3 ? 23U : 63U);
    }
  }

  // The keys decide where a node ends, so volumes get equal nodes where their mappings are equal.
  std::uint64_t write_tree(Entries level, std::size_t value_bytes, std::uint64_t fanout,
                           std::size_t& depth) {
    for (depth = 1;; ++depth) {
      std::vector<Entries> nodes(1);
      for (const auto& entry : level) {
        const std::uint64_t hash = ((entry.first + 1) * ((cuts_ * depth) | 1U)) >> 40U;
        if (nodes.back().size() == 252 ||
            (!nodes.back().empty() && depth < 6 && hash % fanout == 0))
          nodes.emplace_back();
        nodes.back().insert(entry);
      }
      level.clear();
      std::uint64_t end = 0;
      for (const Entries& node : nodes) {
        const std::uint64_t block = write_node(depth == 1, depth == 1 ? value_bytes : 8, node);
        if (nodes.size() == 1) return block;
        // After a removal, the key in a parent can be lower than the first key of its leaf.
        const std::uint64_t key = node.begin()->first;
        level[depth == 1 && key % 2 == 0 ? end : key] = block;
        end = node.rbegin()->first + 1;
      }
    }
  }

  // Most equal nodes are shared. The others are copies, as the kernel makes them before a change.
  std::uint64_t write_node(bool is_leaf, std::size_t value_bytes, const Entries& entries) {
    std::uint64_t& block = blocks_[{is_leaf, value_bytes, entries}];
    if (block != 0 && below(10) != 0)
      ++(is_leaf ? shared_leaves : shared_branches);
    else
      block = image_.node(is_leaf ? ThinImage::kLeaf : ThinImage::kBranch, value_bytes, entries);
    return block;
  }

  std::mt19937_64 random_;
  ThinImage image_;
  std::uint64_t chunk_bytes_ = (1 + below(16)) << 16U;
  std::uint64_t fanout_ = std::uint64_t{3} << (below(2) == 0 ? 0 : below(9));
  std::uint64_t cuts_ = random_();
  std::uint64_t next_data_ = 0;
  std::map<std::tuple<bool, std::size_t, Entries>, std::uint64_t> blocks_;
};

}  // namespace

TEST_CASE("thin metadata: the newest intact commit is recovered", "[metadata][P-DISK-7]") {
  ThinImage image;
  image.commit(image.mappings({{0, 10}, {1, 11}, {2, 12}}), 3);
  const std::uint64_t rewritten = image.mappings({{1, 50}}, 1);
  image.commit(image.branch({{0, image.mappings({{0, 10}})}, {1, rewritten}}), 2);
  CHECK(recover(image).value().contains(R"(origin_begin="1" data_begin="50" length="1")"));
  image.damage(rewritten);
  CHECK(recover(image).value().contains(R"(origin_begin="0" data_begin="10" length="3")"));
}

TEST_CASE("thin metadata: an old commit is taken only on request", "[metadata][P-DISK-11]") {
  ThinImage image;
  image.commit(image.mappings({{0, 10}}), 1);
  SECTION("the superblock is damaged") {}
  SECTION("the kernel has written the superblock of an empty pool") {
    image.publish(image.node(ThinImage::kLeaf, 8, {}), image.node(ThinImage::kLeaf, 24, {}), 128);
  }
  CHECK_FALSE(metadata::find_damaged_volumes(image.open().get(), facts()));
  CHECK_FALSE(recover(image, metadata::CommitChoice::kOnlyLast));
  CHECK(recover(image).value().contains(R"(data_begin="10")"));
}

TEST_CASE("thin metadata: damage costs only the mappings below it", "[metadata][P-DISK-11]") {
  ThinImage image;
  const auto shared = image.mappings({{0, 10}});
  const auto own = image.mappings({{1, 11}});
  const auto last = image.mappings({{2, 12}});
  const auto first_root = image.branch({{0, shared}, {1, own}, {2, last}});
  const auto second_root = image.branch({{0, shared}, {1, image.mappings({{1, 21}, {5, 25}})}});
  publish_pair(image, first_root, second_root, 3);
  metadata::ThinPoolFacts pool = facts();
  pool.thin_ids = {1, 2};
  using Ids = std::set<std::uint64_t>;
  // The block, the damaged volumes, and the first chunk of each range that is left.
  const std::vector<std::tuple<std::uint64_t, Ids, std::vector<int>>> cases{
      {own, {1}, {10, 12, 10, 21, 25}},
      {shared, {1, 2}, {11, 21, 25}},
      {first_root, {1}, {10, 21, 25}},
      // The details.
      {second_root + 2, {}, {10, 10, 21, 25}}};
  for (const auto& [block, damaged, firsts] : cases) {
    CAPTURE(block);
    ThinImage copy = image;
    copy.damage(block);
    CHECK(metadata::find_damaged_volumes(copy.open().get(), pool) == damaged);
    std::ostringstream xml;
    REQUIRE(metadata::recover_thin_metadata(copy.open().get(), pool,
                                            metadata::CommitChoice::kOnlyLast, xml));
    std::vector<int> found;
    std::istringstream words{xml.str()};
    for (std::string word; words >> word;)
      if (word.starts_with("data_begin="))
        found.push_back(std::stoi(word.substr(word.find('"') + 1)));
    CHECK(found == firsts);
    std::uint64_t mappings = 0;
    words = std::istringstream{xml.str()};
    for (std::string word; words >> word;)
      if (word.starts_with("length=")) mappings += std::stoul(word.substr(word.find('"') + 1));
    CHECK(metadata::count_mappings(copy.open().get(), pool, metadata::CommitChoice::kOnlyLast) ==
          mappings);
  }
  // A write of the tree is lost, so it disagrees with the details.
  publish_pair(image, image.branch({{0, shared}}), second_root, 3);
  CHECK(metadata::find_damaged_volumes(image.open().get(), pool) == Ids{1});
}

TEST_CASE("thin metadata: reserved chunks do not hide a commit", "[metadata][P-GROW-6]") {
  ThinImage image;
  image.commit(image.mappings({{0, 10}}), 1);
  image.commit_with_reserved_chunk(image.mappings({{0, 10}, {1, 11}}), 2);
  const std::string xml = recover(image).value();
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
  const auto recovered = recover(image);
  REQUIRE_FALSE(recovered.has_value());
  CHECK(recovered.error().code == Code::kNotFound);
}

TEST_CASE("thin metadata: intact mappings need no details", "[metadata][P-DISK-7]") {
  ThinImage image;
  image.commit(image.mappings({{0, 10}}), 1);
  image.last_commit(image.mappings({{0, 10}, {1, 11}}));
  CHECK(recover(image).value().contains(R"(origin_begin="0" data_begin="10" length="2")"));

  CHECK_FALSE(metadata::has_same_mappings(image.open().get(), image.open().get(), facts()));
}

TEST_CASE("thin metadata: the result of thin_repair must be the same", "[metadata][P-DISK-7]") {
  ThinImage image;
  image.publish(image.node(ThinImage::kLeaf, 8, {{7, image.mappings({{0, 10}, {1, 11}})}}),
                image.node(ThinImage::kLeaf, 24, {{7, 2}}), 128);
  ThinImage repaired;
  const auto is_accepted = [&] {
    return metadata::has_same_mappings(image.open().get(), repaired.open().get(), facts());
  };
  CHECK_FALSE(is_accepted());
  repaired.last_commit(repaired.mappings({{0, 10}}));
  CHECK_FALSE(is_accepted());
  repaired.last_commit(repaired.mappings({{0, 10}, {1, 12}}));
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

TEST_CASE("thin metadata: chunks and changes are those of a map",
          "[metadata][P-XFER-28][P-MOVE-1]") {
  std::set<std::size_t> depths;
  std::size_t shared_leaves = 0;
  std::size_t shared_branches = 0;
  std::size_t empty_volumes = 0;
  for (std::uint64_t seed = 0; seed < 100; ++seed) {
    const RandomThinPool pool{seed};
    const UniqueFd fd = pool.open();
    for (const auto& [id, volume] : pool.volumes) {
      CAPTURE(seed, id);
      REQUIRE(thin_chunks(fd, id) == pool.difference({}, volume));
      for (const auto& [base_id, base] : pool.volumes) {
        CAPTURE(base_id);
        REQUIRE(thin_changes(fd, base_id, id) == pool.difference(base, volume));
      }
      // No two ids are neighbours.
      REQUIRE_FALSE(thin_chunks(fd, id + 1));
      REQUIRE_FALSE(thin_changes(fd, id + 1, id));
      REQUIRE_FALSE(thin_changes(fd, id, id - 1));
      if (volume.empty()) ++empty_volumes;
    }
    depths.insert(pool.depths.begin(), pool.depths.end());
    shared_leaves += pool.shared_leaves;
    shared_branches += pool.shared_branches;
  }
  // The seeds must produce all of these shapes.
  CHECK(std::ranges::includes(depths, std::set<std::size_t>{1, 2, 3, 4, 5}));
  CHECK(shared_leaves > 1000);
  CHECK(shared_branches > 100);
  CHECK(empty_volumes > 5);
}

TEST_CASE("thin metadata: a visit is complete or fails", "[metadata][P-XFER-28][P-MOVE-1]") {
  ThinImage image;
  const auto first = image.mappings({{0, 10}});
  const auto shared = image.mappings({{1, 11}});
  const auto before = image.mappings({{2, 12}});
  const auto after = image.mappings({{2, 13}});
  const auto base = image.branch({{0, first}, {1, shared}, {2, before}});
  const auto root = image.branch({{0, first}, {1, shared}, {2, after}});
  publish_pair(image, base, root, 3);
  const ThinVisits last_chunk{{2 * 65536, 65536, true}};
  REQUIRE(thin_changes(image.open(), 1, 2) == last_chunk);
  SECTION("the caller stops it") {
    int calls = 0;
    const auto stop = [&calls](auto...) { return ++calls < 0; };
    CHECK_FALSE(metadata::visit_thin_chunks(image.open().get(), 2, stop));
    CHECK_FALSE(metadata::visit_thin_changes(image.open().get(), 1, 2, stop));
    CHECK(calls == 2);
  }
  SECTION("the changes do not need a shared leaf") {
    image.damage(shared);
    CHECK_FALSE(thin_chunks(image.open(), 2));
    CHECK(thin_changes(image.open(), 1, 2) == last_chunk);
  }
  SECTION("any other block is damaged") {
    for (const std::uint64_t block :
         {std::uint64_t{0}, before, after, base, root, root + 1, root + 2}) {
      CAPTURE(block);
      ThinImage damaged = image;
      damaged.damage(block);
      CHECK(thin_chunks(damaged.open(), 2).has_value() == (block == before || block == base));
      CHECK_FALSE(thin_changes(damaged.open(), 1, 2));
    }
  }
  SECTION("a chunk is missing") {
    publish_pair(image, base, root, 4);
    CHECK_FALSE(thin_chunks(image.open(), 2));
  }
}

TEST_CASE("thin metadata: impossible mappings are not visited", "[metadata][P-XFER-28][P-MOVE-1]") {
  ThinImage image;
  const auto empty = image.mappings({});
  const auto leaf = image.mappings({{5, 10}});
  const auto check_refused = [&image] {
    CHECK_FALSE(thin_chunks(image.open(), 2));
    CHECK_FALSE(thin_changes(image.open(), 1, 2));
    CHECK_FALSE(thin_changes(image.open(), 2, 1));
  };
  SECTION("a newer version") {
    publish_pair(image, empty, leaf, 1);
    image.forge(0, 40, 3);
    check_refused();
  }
  SECTION("a chunk twice") {
    publish_pair(image, empty, image.branch({{0, leaf}, {5, image.mappings({{5, 11}})}}), 2);
    check_refused();
  }
  SECTION("a cycle") {
    publish_pair(image, empty, image.branch({{0, leaf + 1}}), 0);
    check_refused();
  }
  SECTION("chunks without a size") {
    publish_pair(image, empty, leaf, 1, 0);
    check_refused();
  }
  SECTION("a chunk that ends beyond 64 bits") {
    publish_pair(image, empty, image.mappings({{(1ULL << 48U) - 1, 10}}), 1);
    check_refused();
  }
  SECTION("the highest key") {
    publish_pair(image, empty, image.mappings({{~0ULL, 10}}), 1);
    check_refused();
  }
  SECTION("several paths to a leaf") {
    publish_pair(image, empty, image.branch({{0, empty}, {1, empty}}), 0);
    check_refused();
  }
}
