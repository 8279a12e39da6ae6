// Reads the mappings of a thin pool, also if its superblock is lost [P-DISK-7].
//
// The kernel never overwrites its B-trees in place, so the metadata has the roots of many commits,
// and only the superblock names the last one. thin_repair guesses it, but does not know which
// volumes exist. Its version 0.9 also skips each commit that has an empty volume, and crashes if
// there are more than 16 commits.
#pragma once

#include <cstdint>
#include <functional>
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

// Returns NotFound unless the result of thin_repair(8) has all of the pool's volumes, and as many
// chunks as the original if the mappings of that are intact.
[[nodiscard]] Status check_repaired_metadata(int original_fd, int repaired_fd,
                                             const ThinPoolFacts& pool);

// Reads the metadata device `fd`, and writes the input of thin_restore(8). It takes the commit that
// the superblock names if its mappings are intact. Otherwise, of the intact commits that have
// exactly the pool's volumes, it takes the one with the most chunks that were written since the
// last snapshot. That is the last commit, unless it is damaged or chunks were discarded. Returns
// NotFound if there is none. Omits reserved chunks.
[[nodiscard]] Status recover_thin_metadata(int fd, const ThinPoolFacts& pool, std::ostream& xml);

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
