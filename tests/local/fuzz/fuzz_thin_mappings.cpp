// The chunks and the changes of two thin volumes are right, or the result is an error.
//
// Random bytes would fail at the first checksum, so the input describes the metadata. Each line
// has a letter and then pairs of digits, and any byte is a digit, counted from '0':
//
//   l  a leaf; each pair is a chunk of the volume and a chunk of the pool
//   h  like l, but the chunks of the volume count down from the highest key in powers of two
//   b  a branch; each pair is a key and a block
//   f  forges bytes after the commit; the first pair names the block, and whether the offsets count
//      from byte 4 or 260; each other pair is an offset and a value
//
// The nodes are the blocks from 1 on, and the last two are the roots of the volumes 1 and 2. The
// tree of these roots and that of the details follow them.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "lvmd/lvm/metadata/thin_metadata.hpp"
#include "tests/local/unit/lvm/metadata/thin_image.hpp"

using namespace lvmd;
using metadata::ThinImage;

namespace {

using Entries = ThinImage::Entries;
using Pairs = std::vector<std::pair<std::uint8_t, std::uint8_t>>;
// For each offset, whether the volume has the chunk.
using Visits = std::map<std::uint64_t, bool>;

constexpr std::uint64_t kChunkBytes = 65536;
constexpr std::size_t kMostLines = 24;

void must(bool holds) {
  if (!holds) std::abort();
}

struct Description {
  ThinImage image{1};
  // The mappings below each block, or nothing unless it is the root of a well-formed tree.
  std::vector<std::optional<Entries>> mappings{std::nullopt};
  std::vector<int> depths{0};
  std::vector<Pairs> forgeries;

  void add_leaf(const Entries& entries) {
    image.mappings(entries, mappings.size());
    const bool fits = entries.empty() || entries.rbegin()->first < ~std::uint64_t{0} / kChunkBytes;
    mappings.push_back(fits ? std::optional{entries} : std::nullopt);
    depths.push_back(1);
  }

  void add_branch(const Entries& children) {
    image.branch(children);
    Entries all;
    int depth = 0;
    const bool is_tree = std::ranges::all_of(children, [&](const auto& child) {
      const std::uint64_t block = child.second;
      if (block >= mappings.size() || !mappings[block] || mappings[block]->empty()) return false;
      if (depth != 0 &&
          (depth != depths[block] || mappings[block]->begin()->first <= all.rbegin()->first))
        return false;
      depth = depths[block];
      all.insert(mappings[block]->begin(), mappings[block]->end());
      return true;
    });
    const bool is_valid = is_tree && depth > 0 && depth < metadata::kDeepestTree;
    mappings.push_back(is_valid ? std::optional{all} : std::nullopt);
    depths.push_back(depth + 1);
  }

  void add(const std::string& line) {
    Pairs pairs;
    for (std::size_t at = 1; at + 1 < line.size() && pairs.size() < 250; at += 2)
      pairs.emplace_back(line[at] - '0', line[at + 1] - '0');
    if (line.starts_with('l')) add_leaf({pairs.begin(), pairs.end()});
    if (line.starts_with('h')) {
      Entries high;
      for (const auto& [shift, data] : pairs) high[~std::uint64_t{0} >> (shift % 64U)] = data;
      add_leaf(high);
    }
    if (line.starts_with('b')) add_branch({pairs.begin(), pairs.end()});
    if (line.starts_with('f') && pairs.size() > 1 && pairs.size() <= 9) forgeries.push_back(pairs);
  }

  void commit() {
    const std::uint64_t last = mappings.size() - 1;
    const auto count = [this](std::uint64_t root) {
      return mappings[root].value_or(Entries{}).size();
    };
    image.node(ThinImage::kLeaf, 8, {{1, last - 1}, {2, last}});
    image.node(ThinImage::kLeaf, 24, {{1, count(last - 1)}, {2, count(last)}});
    image.publish(last + 1, last + 2, kChunkBytes / 512);
    for (const Pairs& pairs : forgeries) {
      const std::uint64_t block = pairs[0].first % (last + 3);
      const std::size_t start = pairs[0].second % 2 == 0 ? 4 : 260;
      for (std::size_t i = 1; i < pairs.size(); ++i)
        image.forge(block, start + pairs[i].first, static_cast<char>(pairs[i].second));
    }
  }
};

// Returns the changes since `base_id`, or without that the chunks.
std::optional<Visits> visit(int fd, std::optional<std::uint64_t> base_id, std::uint64_t id) {
  Visits visits;
  std::uint64_t end = 0;
  const auto add = [&](std::uint64_t offset, std::uint64_t length, bool is_allocated = true) {
    visits[offset] = is_allocated;
    const bool ascends = offset >= end && offset + length > offset;
    // After an error, the chunks that were visited mean nothing, so this only records a violation.
    end = ascends ? offset + length : ~std::uint64_t{0};
    return true;
  };
  const Status done = base_id ? metadata::visit_thin_changes(fd, *base_id, id, add)
                              : metadata::visit_thin_chunks(fd, id, add);
  must(done ? end != ~std::uint64_t{0} : !done.error().message.empty());
  return done ? std::optional{visits} : std::nullopt;
}

Visits difference(const Entries& base, const Entries& volume) {
  Visits visits;
  for (const auto& [chunk, data] : base)
    if (!volume.contains(chunk)) visits[chunk * kChunkBytes] = false;
  for (const auto& [chunk, data] : volume)
    if (!base.contains(chunk) || base.at(chunk) != data) visits[chunk * kChunkBytes] = true;
  return visits;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Description pool;
  std::istringstream input{std::string{reinterpret_cast<const char*>(data), size}};
  std::string line;
  for (std::size_t i = 0; i < kMostLines && std::getline(input, line); ++i) pool.add(line);
  if (pool.mappings.size() < 3) return 0;
  pool.commit();
  const UniqueFd fd = pool.image.open();
  const auto before = visit(fd.get(), std::nullopt, 1);
  const auto after = visit(fd.get(), std::nullopt, 2);
  const auto changes = visit(fd.get(), 1, 2);
  if (before && after && changes) {
    for (const auto& [offset, is_allocated] : *changes)
      must(is_allocated ? after->contains(offset)
                        : before->contains(offset) && !after->contains(offset));
    for (const auto& [offset, unused] : *before)
      must(after->contains(offset) || changes->contains(offset));
    for (const auto& [offset, unused] : *after)
      must(before->contains(offset) || changes->contains(offset));
  }
  const auto& base = pool.mappings[pool.mappings.size() - 2];
  const auto& volume = pool.mappings.back();
  if (!pool.forgeries.empty() || !base || !volume) return 0;
  must(before == difference({}, *base) && after == difference({}, *volume));
  must(changes == difference(*base, *volume));
  return 0;
}
