// Reads the mappings of a thin pool, also if its superblock is lost [P-DISK-7].
//
// The kernel never overwrites its B-trees in place, so the metadata has the roots of many commits,
// and only the superblock names the last one. thin_repair guesses it, but does not know which
// volumes exist. Its version 0.9 also skips each commit that has an empty volume, and crashes if
// there are more than 16 commits. Version 1.1 can take an old commit for the sake of one volume.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <ostream>
#include <set>

#include "lib/base/result.hpp"

namespace lvmd::metadata {

// The ids of the thin devices that hold a pool's reserved chunks [P-GROW-6]. LVM does not know
// them.
inline constexpr std::uint64_t kLastThinId = (1U << 24U) - 1;
inline constexpr std::uint64_t kFirstReservedThinId = kLastThinId - 7;

// What LVM's own metadata says about the pool.
struct ThinPoolFacts {
  std::uint64_t transaction_id = 0;
  std::uint64_t chunk_sectors = 0;
  std::uint64_t chunks = 0;
  std::set<std::uint64_t> thin_ids;
};

// Returns the thin ids of the volumes that have lost mappings in the last commit, or nullopt if the
// superblock no longer leads to that commit. `fd` is the metadata device of an inactive pool.
[[nodiscard]] std::optional<std::set<std::uint64_t>> find_damaged_volumes(
    int fd, const ThinPoolFacts& pool);

// True if an intact superblock shows that either the pool's metadata or LVM's is out of date.
[[nodiscard]] bool is_of_other_transaction(int fd, const ThinPoolFacts& pool);

// True if the result of thin_repair(8) has exactly the readable mappings of the last commit, and if
// it had no need to guess the details of a volume.
[[nodiscard]] bool has_same_mappings(int original_fd, int repaired_fd, const ThinPoolFacts& pool);

enum class CommitChoice : std::uint8_t {
  kOnlyLast,
  // If the last commit is lost: of the intact commits that have exactly the pool's volumes, the one
  // with the most chunks that were written since the last snapshot. After discards, that is an old
  // one, whose chunks may have passed to other volumes.
  kAlsoOld,
};

// Writes the readable mappings of a commit as the input of thin_restore(8), without reserved
// chunks. Returns NotFound if there is no such commit.
[[nodiscard]] Status recover_thin_metadata(int fd, const ThinPoolFacts& pool, CommitChoice choice,
                                           std::ostream& xml);

// Returns how many mappings recover_thin_metadata() writes. A shared chunk counts for each volume.
[[nodiscard]] std::uint64_t count_mappings(int fd, const ThinPoolFacts& pool, CommitChoice choice);

// Calls `visit` with the offset and the length in bytes of each chunk of a thin volume, in
// ascending order, until it returns false. The pool may be in use if `fd` has O_DIRECT, but the
// volume must be flushed and must not change (ADR 57). After an error, the chunks that were visited
// mean nothing.
[[nodiscard]] Status visit_thin_chunks(
    int fd, std::uint64_t thin_id, const std::function<bool(std::uint64_t, std::uint64_t)>& visit);

// Like visit_thin_chunks(), for the chunks in which two volumes of the pool differ. The third
// argument is false if only `base_id` has the chunk. Reads only the leaves that they do not share.
[[nodiscard]] Status visit_thin_changes(
    int fd, std::uint64_t base_id, std::uint64_t thin_id,
    const std::function<bool(std::uint64_t, std::uint64_t, bool)>& visit);

}  // namespace lvmd::metadata
