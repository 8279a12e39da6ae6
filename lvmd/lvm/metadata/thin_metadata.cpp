// The format is that of dm-btree-internal.h and dm-thin-metadata.c in Linux.
#include "lvmd/lvm/metadata/thin_metadata.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "lib/base/files.hpp"
#include "lib/base/fnv.hpp"
#include "lvmd/lvm/metadata/thin_block.hpp"

namespace lvmd::metadata {
namespace {

// Byte offsets in struct thin_disk_superblock.
constexpr std::size_t kVersion = 40;
constexpr std::size_t kTransactionId = 48;
constexpr std::size_t kMappingRoot = 320;
constexpr std::size_t kDetailsRoot = 328;
constexpr std::size_t kChunkSectors = 336;
// The newest version of the format that this reader understands (THIN_VERSION).
constexpr std::uint64_t kNewestThinVersion = 2;
constexpr std::uint64_t kThinSectorBytes = 512;
// The size of struct disk_device_details, which begins with the number of the volume's chunks.
constexpr std::size_t kDetailsBytes = 24;
// The upper bits of a mapping are the chunk of the pool. The lower 24 bits are its time, which is
// the number of snapshots that the pool had taken when it made the mapping.
constexpr unsigned kTimeBits = 24;
constexpr std::uint64_t kTimeMask = (1U << kTimeBits) - 1;

struct BtreeNode {
  bool is_leaf = false;
  // Each key, with the first word of its value.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> entries;
};

// Orders commits by their likely age. It compares the latest time of any mapping, then the number
// of mappings with that time, and then the number of all mappings.
struct Recency {
  std::uint64_t time = 0;
  std::uint64_t chunks_of_time = 0;
  std::uint64_t chunks = 0;

  void add(const Recency& other) {
    if (other.time > time) chunks_of_time = 0;
    time = std::max(time, other.time);
    if (other.time == time) chunks_of_time += other.chunks_of_time;
    chunks += other.chunks;
  }
  friend auto operator<=>(const Recency&, const Recency&) = default;
};

class ThinTrees {
 public:
  using Visitor = std::function<bool(std::uint64_t key, std::uint64_t value)>;

  ThinTrees(int fd, const ThinPoolFacts& pool) : fd_(fd), pool_(pool) {}

  // Returns false if the tree is damaged, or as soon as `visit` does.
  [[nodiscard]] bool walk(std::uint64_t block, std::size_t value_bytes, const Visitor& visit,
                          int depth = 0) const {
    const auto node = read(block, value_bytes);
    if (!node || depth >= kDeepestTree) return false;
    // Only a root can be empty.
    if (depth != 0 && node->entries.empty()) return false;
    return std::ranges::all_of(node->entries, [&](const auto& entry) {
      return node->is_leaf ? visit(entry.first, entry.second)
                           : walk(entry.second, value_bytes, visit, depth + 1);
    });
  }

  [[nodiscard]] std::optional<std::uint64_t> look_up(std::uint64_t block, std::size_t value_bytes,
                                                     std::uint64_t key) const {
    for (int depth = 0; depth < kDeepestTree; ++depth) {
      const auto node = read(block, value_bytes);
      if (!node) break;
      const auto above = std::ranges::find_if(
          node->entries, [key](const auto& entry) { return entry.first > key; });
      if (above == node->entries.begin()) break;
      const auto [found, value] = *std::prev(above);
      if (node->is_leaf) return found == key ? std::optional{value} : std::nullopt;
      block = value;
    }
    return std::nullopt;
  }

  // Returns the values of a tree whose keys are the pool's thin ids, and nothing for another tree.
  [[nodiscard]] std::vector<std::uint64_t> of_volumes(std::uint64_t root,
                                                      std::size_t value_bytes) const {
    std::vector<std::uint64_t> values;
    auto next = pool_.thin_ids.begin();
    const bool is_intact = walk(root, value_bytes, [&](std::uint64_t id, std::uint64_t value) {
      if (next == pool_.thin_ids.end()) return id >= kFirstReservedThinId && id <= kLastThinId;
      values.push_back(value);
      return *next++ == id;
    });
    if (!is_intact || next != pool_.thin_ids.end()) values.clear();
    return values;
  }

  // Describes the readable mappings below a node.
  struct Mappings {
    Recency recency{};
    std::uint64_t first = 0;
    std::uint64_t end = 0;
    // Depends on the mappings, but not on the shape of the tree.
    std::uint64_t hash = 0;
    bool is_complete = false;
  };

  // Summarizes the mappings of one volume. Commits share most nodes, so each is read once.
  Mappings summarize(std::uint64_t block, int depth = 0) {
    if (depth == kDeepestTree) return {};
    const auto [known, is_new] = summaries_.try_emplace(block);
    const auto node = is_new ? read(block, kWordBytes) : std::nullopt;
    if (!node) return known->second;
    Mappings all{.is_complete = depth == 0 || !node->entries.empty()};
    for (const auto& [key, value] : node->entries) {
      const Mappings part = summarize_entry(*node, key, value, depth);
      const bool is_usable = follows(part, std::max(key, all.end));
      all.is_complete = all.is_complete && is_usable && part.is_complete;
      if (!is_usable) continue;
      if (all.end == 0) all.first = part.first;
      all.end = part.end;
      all.hash += part.hash;
      all.recency.add(part.recency);
    }
    return known->second = all;
  }

  // Visits the mappings that summarize() has counted, in ascending order.
  void visit_readable(std::uint64_t block, const Visitor& visit, int depth = 0) {
    const auto node = depth < kDeepestTree ? read(block, kWordBytes) : std::nullopt;
    if (!node) return;
    std::uint64_t end = 0;
    for (const auto& [key, value] : node->entries) {
      const Mappings part = summarize_entry(*node, key, value, depth);
      if (!follows(part, std::max(key, end))) continue;
      end = part.end;
      if (node->is_leaf)
        visit(key, value);
      else
        visit_readable(value, visit, depth + 1);
    }
  }

  // Returns the blocks of the leaves in the order of their keys. All have the same depth.
  [[nodiscard]] std::optional<std::vector<std::uint64_t>> leaves(std::uint64_t root) const {
    // The kernel uses at most 16 GiB of metadata.
    constexpr std::size_t kMostNodes = std::size_t{1} << 22U;
    std::vector level{root};
    for (int depth = 0; depth < kDeepestTree; ++depth) {
      std::vector<std::uint64_t> children;
      for (const std::uint64_t block : level) {
        const auto node = read(block, kWordBytes);
        if (node && node->is_leaf && children.empty()) return level;
        const bool has_children = node && !node->is_leaf && !node->entries.empty();
        if (!has_children || children.size() > kMostNodes) return std::nullopt;
        for (const auto& [key, child] : node->entries) children.push_back(child);
      }
      level = children;
      // An intact tree refers to each node once. Without this check, a few damaged blocks could
      // cause millions of reads.
      std::ranges::sort(children);
      if (std::ranges::adjacent_find(children) != children.end()) break;
    }
    return std::nullopt;
  }

  [[nodiscard]] std::optional<BtreeNode> read(std::uint64_t block,
                                              std::size_t leaf_value_bytes) const {
    ThinBlock on_disk;
    if (!on_disk.read(fd_, block)) return std::nullopt;
    BtreeNode node{.is_leaf = on_disk.is_leaf(), .entries = {}};
    const std::uint64_t count = on_disk.entry_count();
    const std::uint64_t capacity = on_disk.max_entries();
    const std::size_t value_bytes = node.is_leaf ? leaf_value_bytes : kWordBytes;
    // The header is followed by room for `capacity` keys, and then by the values.
    const std::uint64_t values_offset = kNodeHeaderBytes + (capacity * kWordBytes);
    const bool has_valid_layout = on_disk.bytes_per_value() == value_bytes && count <= capacity &&
                                  values_offset + (capacity * value_bytes) <= kNodeBytes;
    if (!has_valid_layout || !on_disk.is_intact(ThinBlock::kNode)) return std::nullopt;
    for (std::size_t i = 0; i < count; ++i)
      node.entries.emplace_back(on_disk(kNodeHeaderBytes + (i * kWordBytes), kWordBytes),
                                on_disk(values_offset + (i * value_bytes), kWordBytes));
    return node;
  }

 private:
  static bool follows(const Mappings& part, std::uint64_t chunk) {
    return part.end != 0 && part.first >= chunk;
  }

  Mappings summarize_entry(const BtreeNode& node, std::uint64_t key, std::uint64_t value,
                           int depth) {
    if (!node.is_leaf) return summarize(value, depth + 1);
    const std::array<std::uint64_t, 2> mapping{key, value >> kTimeBits};
    if (mapping[1] >= pool_.chunks) return {};
    return {.recency = {.time = value & kTimeMask, .chunks_of_time = 1, .chunks = 1},
            .first = key,
            .end = key + 1,
            .hash = fnv1a({reinterpret_cast<const char*>(mapping.data()), sizeof mapping}),
            .is_complete = true};
  }

  int fd_;
  const ThinPoolFacts& pool_;
  std::map<std::uint64_t, Mappings> summaries_;
};

struct ThinVolume {
  std::uint64_t root = 0;
  std::uint64_t chunks = 0;
  std::uint64_t chunk_bytes = 0;

  // False if the chunk would be empty, or if its end in bytes would overflow.
  [[nodiscard]] bool can_have(std::uint64_t chunk) const {
    return chunk_bytes != 0 && chunk < ~std::uint64_t{0} / chunk_bytes;
  }
};

// Reads the last commit of a pool that may be in use.
std::optional<ThinVolume> find_thin_volume(int fd, const ThinTrees& trees, std::uint64_t thin_id) {
  // A commit during an attempt invalidates what that attempt has read.
  constexpr int kMostSuperblockReads = 1000;
  for (int attempt = 0; attempt < kMostSuperblockReads; ++attempt) {
    ThinBlock superblock;
    if (!superblock.read(fd, 0)) break;
    if (!superblock.is_intact(ThinBlock::kSuperblock)) continue;
    const auto root = trees.look_up(superblock(kMappingRoot, kWordBytes), kWordBytes, thin_id);
    const auto chunks = trees.look_up(superblock(kDetailsRoot, kWordBytes), kDetailsBytes, thin_id);
    // The kernel reuses the nodes of a commit only after the next commit, so the results are valid
    // if the superblock is unchanged. The nodes below the root of a volume stay valid for as long
    // as that volume does not change.
    if (ThinBlock again; !again.read(fd, 0) || *again.page != *superblock.page) continue;
    if (!root || !chunks || superblock(kVersion, kHalfWordBytes) > kNewestThinVersion) break;
    return ThinVolume{*root, *chunks, superblock(kChunkSectors, kHalfWordBytes) * kThinSectorBytes};
  }
  return std::nullopt;
}

Failure unreadable_mappings(std::uint64_t thin_id) {
  return fail(Code::kUnavailable, "cannot read the mappings of thin device {} from its pool",
              thin_id);
}

// Iterates over the mappings in those leaves of a volume that another volume does not have.
class UnsharedMappings {
 public:
  static constexpr std::uint64_t kEnd = ~std::uint64_t{0};

  UnsharedMappings(const ThinTrees& trees, std::vector<std::uint64_t> own,
                   std::vector<std::uint64_t> other)
      : trees_(trees), leaves_(std::move(own)) {
    std::ranges::sort(other);
    std::erase_if(leaves_,
                  [&](std::uint64_t leaf) { return std::ranges::binary_search(other, leaf); });
    advance();
  }

  void advance() {
    while (entry_ == leaf_.entries.size() && next_leaf_ < leaves_.size() && !is_damaged) {
      leaf_ = trees_.read(leaves_[next_leaf_++], kWordBytes).value_or(BtreeNode{});
      is_damaged = !leaf_.is_leaf;
      entry_ = 0;
    }
    const std::uint64_t previous = std::exchange(chunk, kEnd);
    if (entry_ == leaf_.entries.size()) return;
    chunk = leaf_.entries[entry_].first;
    data = leaf_.entries[entry_++].second >> kTimeBits;
    const bool is_out_of_order = previous != kEnd && chunk <= previous;
    if (chunk == kEnd || is_out_of_order) is_damaged = true;
  }

  // The chunk of the volume, or kEnd, and the chunk of the pool that holds it.
  std::uint64_t chunk = kEnd;
  std::uint64_t data = 0;
  bool is_damaged = false;

 private:
  const ThinTrees& trees_;
  std::vector<std::uint64_t> leaves_;
  std::size_t next_leaf_ = 0;
  BtreeNode leaf_;
  std::size_t entry_ = 0;
};

// The state of a pool's volumes at one time.
struct ThinCommit {
  // The root of the mappings of each volume, by its thin id. A volume without a root has no
  // mappings.
  std::map<std::uint64_t, std::uint64_t> roots{};
  std::set<std::uint64_t> damaged{};
  bool lacks_details = false;
};

// Returns the commit that the superblock names, or nullopt if it leads to none of the volumes.
// Ignores other devices, such as that of a volume whose removal a crash has interrupted.
std::optional<ThinCommit> last_commit(int fd, ThinTrees& trees, const ThinPoolFacts& pool) {
  ThinBlock superblock;
  if (!superblock.read(fd, 0) || !superblock.is_intact(ThinBlock::kSuperblock))
    return pool.thin_ids.empty() ? std::optional{ThinCommit{}} : std::nullopt;
  ThinCommit commit;
  for (const std::uint64_t id : pool.thin_ids) {
    const auto root = trees.look_up(superblock(kMappingRoot, kWordBytes), kWordBytes, id);
    const auto mappings = root ? trees.summarize(*root) : ThinTrees::Mappings{};
    // Damaged details do not mean that data is lost. If the details are readable, a different
    // number of chunks reveals a lost write.
    const auto chunks = trees.look_up(superblock(kDetailsRoot, kWordBytes), kDetailsBytes, id);
    if (root) commit.roots[id] = *root;
    if (!chunks) commit.lacks_details = true;
    if (!mappings.is_complete || (chunks && *chunks != mappings.recency.chunks))
      commit.damaged.insert(id);
  }
  if (commit.roots.empty() && !pool.thin_ids.empty()) return std::nullopt;
  return commit;
}

// Searches all blocks for an intact commit. It has a tree of mappings and a tree of details, whose
// numbers of chunks must agree.
std::optional<ThinCommit> newest_commit(int fd, ThinTrees& trees, const ThinPoolFacts& pool) {
  const auto blocks =
      static_cast<std::uint64_t>(std::max<off_t>(::lseek(fd, 0, SEEK_END), 0)) / kNodeBytes;
  std::set<std::vector<std::uint64_t>> details;
  for (std::uint64_t block = 1; block < blocks; ++block)
    details.insert(trees.of_volumes(block, kDetailsBytes));
  details.erase(std::vector<std::uint64_t>{});
  std::optional<ThinCommit> best;
  Recency newest;
  for (std::uint64_t block = 1; block < blocks; ++block) {
    const auto roots = trees.of_volumes(block, kWordBytes);
    std::vector<std::uint64_t> counts;
    Recency recency;
    for (const std::uint64_t root : roots)
      if (const auto mappings = trees.summarize(root); mappings.is_complete) {
        counts.push_back(mappings.recency.chunks);
        recency.add(mappings.recency);
      }
    if (!details.contains(counts) || recency < newest) continue;
    newest = recency;
    best = ThinCommit{};
    auto id = pool.thin_ids.begin();
    for (const std::uint64_t root : roots) best->roots[*id++] = root;
  }
  return best;
}

std::optional<ThinCommit> choose_commit(int fd, ThinTrees& trees, const ThinPoolFacts& pool,
                                        CommitChoice choice) {
  auto last = last_commit(fd, trees, pool);
  if (!last && choice != CommitChoice::kOnlyLast) return newest_commit(fd, trees, pool);
  return last;
}

// Writes the mappings below `root` as ranges of adjacent chunks, and returns the number of chunks.
std::uint64_t write_mappings(ThinTrees& trees, std::uint64_t root, std::ostream& xml) {
  std::uint64_t first = 0;
  std::uint64_t mapping = 0;
  std::uint64_t length = 0;
  const auto end_range = [&] {
    if (length != 0)
      xml << fmt::format(
                 R"(<range_mapping origin_begin="{}" data_begin="{}" length="{}" time="{}"/>)",
                 first, mapping >> kTimeBits, std::exchange(length, 0), mapping & kTimeMask)
          << '\n';
  };
  std::uint64_t chunks = 0;
  trees.visit_readable(root, [&](std::uint64_t key, std::uint64_t value) {
    ++chunks;
    if (key != first + length || value != mapping + (length << kTimeBits)) {
      end_range();
      first = key;
      mapping = value;
    }
    ++length;
    return true;
  });
  end_range();
  return chunks;
}

}  // namespace

Status visit_thin_chunks(int fd, std::uint64_t thin_id,
                         const std::function<bool(std::uint64_t, std::uint64_t)>& visit) {
  const ThinPoolFacts unused;
  const ThinTrees trees{fd, unused};
  const auto volume = find_thin_volume(fd, trees, thin_id);
  if (!volume) return unreadable_mappings(thin_id);
  std::uint64_t count = 0;
  std::uint64_t next = 0;
  const bool is_intact =
      trees.walk(volume->root, kWordBytes, [&](std::uint64_t chunk, std::uint64_t /*mapping*/) {
        ++count;
        const bool ascends = chunk >= next;
        next = chunk + 1;
        return ascends && volume->can_have(chunk) &&
               visit(chunk * volume->chunk_bytes, volume->chunk_bytes);
      });
  return is_intact && count == volume->chunks ? Status{} : unreadable_mappings(thin_id);
}

Status visit_thin_changes(int fd, std::uint64_t base_id, std::uint64_t thin_id,
                          const std::function<bool(std::uint64_t, std::uint64_t, bool)>& visit) {
  const ThinPoolFacts unused;
  const ThinTrees trees{fd, unused};
  const auto base = find_thin_volume(fd, trees, base_id);
  const auto volume = find_thin_volume(fd, trees, thin_id);
  const auto old_leaves = base ? trees.leaves(base->root) : std::nullopt;
  const auto new_leaves = volume ? trees.leaves(volume->root) : std::nullopt;
  if (!old_leaves || !new_leaves) return unreadable_mappings(thin_id);
  UnsharedMappings before{trees, *old_leaves, *new_leaves};
  UnsharedMappings after{trees, *new_leaves, *old_leaves};
  while (!before.is_damaged && !after.is_damaged) {
    const std::uint64_t chunk = std::min(before.chunk, after.chunk);
    if (chunk == UnsharedMappings::kEnd) return {};
    if (!volume->can_have(chunk)) break;
    const bool differs = before.chunk != after.chunk || before.data != after.data;
    const bool is_mapped = after.chunk == chunk;
    if (differs && !visit(chunk * volume->chunk_bytes, volume->chunk_bytes, is_mapped)) break;
    if (before.chunk == chunk) before.advance();
    if (after.chunk == chunk) after.advance();
  }
  return unreadable_mappings(thin_id);
}

std::optional<std::set<std::uint64_t>> find_damaged_volumes(int fd, const ThinPoolFacts& pool) {
  ThinTrees trees{fd, pool};
  const auto commit = last_commit(fd, trees, pool);
  return commit ? std::optional{commit->damaged} : std::nullopt;
}

bool is_of_other_transaction(int fd, const ThinPoolFacts& pool) {
  ThinBlock superblock;
  if (!superblock.read(fd, 0) || !superblock.is_intact(ThinBlock::kSuperblock)) return false;
  // LVM records a transaction before it sends its messages to the kernel, so it can be one ahead.
  const std::uint64_t id = superblock(kTransactionId, kWordBytes);
  return id != pool.transaction_id && id + 1 != pool.transaction_id;
}

bool has_same_mappings(int original_fd, int repaired_fd, const ThinPoolFacts& pool) {
  ThinTrees original_trees{original_fd, pool};
  ThinTrees repaired_trees{repaired_fd, pool};
  const auto original = last_commit(original_fd, original_trees, pool);
  const auto repaired = last_commit(repaired_fd, repaired_trees, pool);
  // The details have the time of a volume's last snapshot. With a wrong guess, a write to the
  // volume would change that snapshot.
  if (!original || original->lacks_details || !repaired || !repaired->damaged.empty()) return false;
  return std::ranges::all_of(repaired->roots, [&](const auto& volume) {
    const auto root = original->roots.find(volume.first);
    const std::uint64_t hash =
        root == original->roots.end() ? 0 : original_trees.summarize(root->second).hash;
    return hash == repaired_trees.summarize(volume.second).hash;
  });
}

std::uint64_t count_mappings(int fd, const ThinPoolFacts& pool, CommitChoice choice) {
  ThinTrees trees{fd, pool};
  const ThinCommit commit = choose_commit(fd, trees, pool, choice).value_or(ThinCommit{});
  std::uint64_t count = 0;
  for (const auto& [id, root] : commit.roots) count += trees.summarize(root).recency.chunks;
  return count;
}

Status recover_thin_metadata(int fd, const ThinPoolFacts& pool, CommitChoice choice,
                             std::ostream& xml) {
  ThinTrees trees{fd, pool};
  const auto commit = choose_commit(fd, trees, pool, choice);
  if (!commit)
    return fail(Code::kNotFound, "the metadata has no intact commit with the volumes of the pool");
  // Each volume gets a snapshot time that is later than all mappings. The kernel then treats every
  // chunk as shared and copies it before a write, which is always safe.
  std::uint64_t time = 1;
  for (const auto& [id, root] : commit->roots)
    time = std::max(time, trees.summarize(root).recency.time + 1);
  xml << fmt::format(
      R"(<superblock uuid="" time="{}" transaction="{}" version="2" data_block_size="{}" nr_data_blocks="{}">)",
      time, pool.transaction_id, pool.chunk_sectors, pool.chunks);
  for (const std::uint64_t id : pool.thin_ids) {
    const auto root = commit->roots.find(id);
    const std::uint64_t chunks =
        root == commit->roots.end() ? 0 : trees.summarize(root->second).recency.chunks;
    xml << fmt::format(
        R"(<device dev_id="{}" mapped_blocks="{}" transaction="0" creation_time="0" snap_time="{}">)",
        id, chunks, time);
    if (chunks != 0 && write_mappings(trees, root->second, xml) != chunks)
      return fail(Code::kInternal, "cannot read the metadata again");
    xml << "</device>\n";
  }
  if (!(xml << "</superblock>\n").flush())
    return fail(Code::kInternal, "cannot write the mappings");
  return {};
}

}  // namespace lvmd::metadata
