#include "lvmd/volumes/observer/reserved_chunks.hpp"

#include <fcntl.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"
#include "lvmd/lvm/metadata/thin_metadata.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::volumes::observer {
namespace {

using metadata::kFirstReservedThinId;
using metadata::kLastThinId;

// Longer than an extension takes, and well below the kernel's default timeout of a minute.
constexpr std::chrono::seconds kLongestExtension{9};
// In a small pool with large chunks, this keeps the reserve below the lowest threshold of 10 %.
constexpr std::uint64_t kChunksPerReservedChunk = 16;

// Opens the metadata device of a pool, which is the first parameter of its table.
Result<UniqueFd> open_metadata(devmapper::DmControl& control, dev_t pool) {
  ASSIGN_OR_RETURN(const auto table, control.table(pool));
  const std::string number = table.substr(0, table.find(' '));
  const std::string path = "/dev/dm-" + number.substr(number.find(':') + 1);
  UniqueFd fd{::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, path);
  return fd;
}

bool has_chunk(const UniqueFd& metadata, std::uint64_t thin_id) {
  bool found = false;
  const auto visit = [&found](std::uint64_t, std::uint64_t) { return found = true; };
  return metadata::visit_thin_chunks(metadata.get(), thin_id, visit) && found;
}

Status reserve_chunk(const devmapper::DmControl& control, dev_t pool, const std::string& pool_id,
                     std::uint64_t thin_id) {
  alignas(4096) static constexpr std::array<char, 4096> kZeroes{};
  const std::string name = fmt::format("{}{}-{}", model::kReservedChunkPrefix, pool_id, thin_id);
  // The device or the thin id can remain from a crash. Other failures also fail the activation.
  static_cast<void>(control.remove(name));
  static_cast<void>(control.send_message(pool, fmt::format("create_thin {}", thin_id)));
  ASSIGN_OR_RETURN(const auto device,
                   control.open_temporary_thin(name, pool, thin_id, {kZeroes.size()}));
  if (::write(device.get(), kZeroes.data(), kZeroes.size()) < 0 || ::fdatasync(device.get()) != 0)
    return fail_errno(errno, "write a chunk");
  return {};
}

// Returns the size of a pool's chunks, which is the third parameter of its table.
Result<model::Bytes> chunk_size(devmapper::DmControl& control, dev_t pool) {
  ASSIGN_OR_RETURN(const auto table, control.table(pool));
  const auto words = split(table, ' ');
  const auto sectors = words.size() > 2 ? parse_number<std::uint64_t>(words[2]).value_or(0) : 0;
  if (sectors == 0) return fail_errno(EINVAL, "parse the table " + table);
  return model::Bytes{sectors * model::kSectorSize};
}

// Adds or frees chunks until the pool has the reserve for `size`, which is none for 0.
Status adjust_reserve(dev_t pool, const std::string& pool_id, model::Bytes size) {
  ASSIGN_OR_RETURN(auto control, devmapper::DmControl::open());
  ASSIGN_OR_RETURN(const auto metadata, open_metadata(control, pool));
  ASSIGN_OR_RETURN(const auto chunk, chunk_size(control, pool));
  const std::uint64_t count = size.value / chunk.value / kChunksPerReservedChunk;
  for (std::uint64_t id = kFirstReservedThinId; id <= kLastThinId; ++id) {
    const bool is_wanted = id - kFirstReservedThinId < count;
    if (has_chunk(metadata, id) == is_wanted) continue;
    RETURN_IF_ERROR(is_wanted ? reserve_chunk(control, pool, pool_id, id)
                              : control.send_message(pool, fmt::format("delete {}", id)));
  }
  return {};
}

// Returns false if no chunk is left.
Result<bool> free_chunk(dev_t pool) {
  ASSIGN_OR_RETURN(auto control, devmapper::DmControl::open());
  ASSIGN_OR_RETURN(const auto metadata, open_metadata(control, pool));
  for (std::uint64_t id = kFirstReservedThinId; id <= kLastThinId; ++id) {
    if (!has_chunk(metadata, id)) continue;
    RETURN_IF_ERROR(control.send_message(pool, fmt::format("delete {}", id)));
    return true;
  }
  return false;
}

bool can_have_reserve(const model::LogicalVolume& pool, const model::ThinPoolState& state) {
  if (!state.usage || state.read_only || state.needs_check || state.device.suspended) return false;
  if (pool.disk_access >= model::DiskAccess::kStale) return false;
  // In its first transaction, LVM deactivates the pool, which fails while a chunk is being written.
  const bool is_past_first_transaction = state.transaction_id > 0;
  // LVM counts its thin ids up from 1, and a transaction adds one or two of them.
  const bool are_reserved_ids_unused = state.transaction_id < kFirstReservedThinId / 2;
  return is_past_first_transaction && are_reserved_ids_unused;
}

// Returns the argument for adjust_reserve(), or nullopt if the reserve should stay as it is.
std::optional<model::Bytes> size_for_reserve(const model::VolumeGroup& group,
                                             const model::ThinPoolTarget& target,
                                             const model::LogicalVolume& pool, double percent) {
  // In outdated metadata, a chunk that seems free can have the data of a volume.
  if (!pool.pool_condition ||
      pool.pool_condition->health() == model::PoolHealth::kTransactionMismatch)
    return std::nullopt;
  if (percent < target.autoextend.value_or(model::Autoextend{}).threshold_percent)
    return target.autoextend ? std::optional{pool.size} : std::nullopt;
  // The volumes may need every chunk of a pool that cannot grow.
  const model::PoolExtension extension = model::next_extension(group, target);
  if (!target.autoextend || (!extension.is_possible() && !extension.obstacle.empty()))
    return model::Bytes{0};
  return std::nullopt;
}

}  // namespace

void ReservedChunks::check(const model::VolumeGroup& group, const model::ThinPoolTarget& target,
                           const std::optional<model::ThinPoolState>& state,
                           Clock::time_point now) {
  Pool& pool = pools_[target.name];
  const auto warn = [&](const std::string& problem) {
    log::warning(fmt::format("thin pool {}/{} {}", group.name, target.name, problem),
                 {{log::kVg, group.name}, {log::kLv, target.name}});
  };
  if (pool.adjusting.valid() &&
      pool.adjusting.wait_for(Clock::duration{}) == std::future_status::ready) {
    const Status done = pool.adjusting.get();
    pool.failures = done ? 0 : pool.failures + 1;
    if (!done) pool.adjusted.reset();
    // A single failure is usually an LVM command that has suspended the pool.
    constexpr unsigned kFailuresBeforeWarning = 3;
    if (pool.failures == kFailuresBeforeWarning)
      warn("has the wrong number of reserved chunks, and lvmd keeps trying: " +
           done.error().message);
  }
  const model::LogicalVolume* const lv = group.find(target.name);
  if (lv == nullptr || !state || !can_have_reserve(*lv, *state)) {
    // A repair of the pool can drop the chunks.
    pool.adjusted.reset();
    pool.full_since.reset();
    return;
  }
  const dev_t device = makedev(state->device.major, state->device.minor);
  const auto size = size_for_reserve(group, target, *lv, state->usage->data_percent);
  if (size && pool.adjusted != std::pair{lv->id, *size} && !pool.adjusting.valid()) {
    pool.adjusted = {lv->id, *size};
    pool.adjusting = std::async(std::launch::async, adjust_reserve, device, lv->id, *size);
  }
  if (!state->out_of_data_space || !model::next_extension(group, target).is_possible())
    return pool.full_since.reset();
  const bool was_resized = std::exchange(pool.size, lv->size) != lv->size;
  if (was_resized || !pool.full_since) pool.full_since = now;
  if (now - *pool.full_since < kLongestExtension) return;
  pool.full_since = now;
  pool.adjusted.reset();
  if (const auto freed = free_chunk(device); !freed)
    warn("is full, and lvmd cannot free a reserved chunk: " + freed.error().message);
  else if (*freed)
    warn("is full and has not grown yet, so lvmd has freed a reserved chunk");
}

}  // namespace lvmd::volumes::observer
