#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lvmd/transfers/mover/block_device.hpp"
#include "lvmd/transfers/mover/block_stream.hpp"
#include "lvmd/transfers/mover/sandbox.hpp"
#include "lvmd/transfers/mover/task.hpp"
#include "lvmd/transfers/mover/volume.hpp"

namespace lvmd::transfers::mover {
namespace {

// Returns the parts of the volume's first `size` bytes that may not be zeros [P-XFER-28].
allocation::Map allocated_parts(const Task& task, std::uint64_t size) {
  const allocation::Range all{.begin = 0, .end = size};
  if (!task.job.settings().has_thin()) return {all};
  // This commits the pool's metadata. It fails in a full pool, which has committed when it filled.
  static_cast<void>(::fsync(task.volume.fd.get()));
  const auto map = allocation::read_thin(task.volume.thin_metadata.get(),
                                         task.job.settings().thin().id(), [&task] {
                                           task.record().reset_stall_timer();
                                           return !task.supervision().check();
                                         });
  if (map) return allocation::select(*map, all);
  log::warning(fmt::format("reading all of volume {}: {}", task.volume.name, map.error().message));
  return {all};
}

// Reads the volume and encodes it as a block stream.
class BlockSource {
 public:
  BlockSource(const Task& task, std::uint64_t size)
      : task_(task),
        path_(kDevicePath),
        fd_(::open(path_.c_str(), O_RDONLY | O_CLOEXEC)),
        ranges_(allocated_parts(task, size)),
        writer_(size) {
    task.transfer().mutable_progress()->set_total_bytes(allocation::bytes_in(ranges_));
  }

  // Returns the next chunk, or "" at the end.
  StepResult<std::string> next() {
    if (!fd_) return unreadable(errno_error(errno, path_));
    if (!begun_) {
      begun_ = true;
      return writer_.header();
    }
    while (index_ < ranges_.size()) {
      if (auto failure = task_.supervision().check()) return std::unexpected(*std::move(failure));
      allocation::Range& range = ranges_[index_];
      const std::uint64_t offset = range.begin;
      // The runs, and so the hash of the stream, must not depend on what is allocated.
      const std::size_t count =
          std::min<std::uint64_t>(range.end - offset, kMaxRunBytes - (offset % kMaxRunBytes));
      const auto bytes = read_at(fd_.get(), offset, count, fmt::format("read {}", path_));
      if (!bytes) return unreadable(bytes.error());
      if (bytes->size() != count)
        return unreadable(
            make_error(Code::kInternal, "{} is shorter than its reported size", path_));
      range.begin += count;
      if (range.begin == range.end) ++index_;
      done_ += count;
      task_.transfer().mutable_progress()->set_done_bytes(done_);
      if (std::string runs = writer_.runs(offset, *bytes); !runs.empty()) return runs;
    }
    if (ended_) return std::string{};
    ended_ = true;
    return writer_.trailer();
  }

  [[nodiscard]] const std::string& hash() const { return writer_.hash(); }

 private:
  [[nodiscard]] std::unexpected<TransferFailure> unreadable(const Error& error) const {
    return failed(task_.supervision().code(), cause::kMoverFailed,
                  fmt::format("volume {}: {}", task_.volume.name, error.message));
  }

  const Task& task_;
  std::string path_;
  UniqueFd fd_;
  allocation::Map ranges_;
  BlockStreamWriter writer_;
  std::size_t index_ = 0;
  std::uint64_t done_ = 0;
  bool begun_ = false;
  bool ended_ = false;
};

// Reads the written data back from the device and compares the hash of its stream.
StepResult<void> verify_blocks(const Task& task, const BlockStreamReader& stream) {
  task.supervision().set_code(code::kVerification);
  task.record().step("verifying");
  task.record().reset_progress();
  BlockSource source{task, stream.device_size()};
  for (;;) {
    ASSIGN_OR_RETURN(const auto bytes, source.next());
    if (bytes.empty()) break;
  }
  v1::Verification& verification = *task.transfer().mutable_verification();
  verification.set_checked_bytes(stream.device_size());
  verification.set_result(source.hash() == stream.hash() ? v1::Verification::RESULT_MATCHES
                                                         : v1::Verification::RESULT_DIFFERS);
  if (source.hash() == stream.hash()) return {};
  return failed(
      code::kVerification, cause::kMoverFailed,
      fmt::format("the data read back from volume {} differs from the data written: check the "
                  "underlying disks",
                  task.volume.name));
}

}  // namespace

StepResult<Snapshot> create_block_backup(const Task& task, SnapshotTags tags) {
  task.record().step("copying");
  BlockSource source{task, task.volume.size_bytes};
  tags.allocated_bytes = task.transfer().progress().total_bytes();
  std::string snapshot_id;
  const auto lines =
      by_lines([&snapshot_id](std::string_view line) -> std::optional<TransferFailure> {
        const OutputMessage message = parse_output(line);
        if (const auto* end = std::get_if<BackupSummary>(&message)) snapshot_id = end->snapshot_id;
        return std::nullopt;
      });
  const auto ended = task.restic.call({.name = "backup",
                                       .command = task.restic.commands().back_up_blocks(tags),
                                       .reads_are_progress = false,
                                       .on_output = lines,
                                       .input = [&source] { return source.next(); }});
  RETURN_IF_ERROR(ended);
  if (snapshot_id.empty())
    return failed(code::kBackup, cause::kMoverFailed, "restic exited without creating a snapshot");
  return Snapshot{.id = snapshot_id, .time = {}, .tags = to_tags(tags)};
}

StepResult<void> restore_blocks(const Task& task, const std::string& snapshot_id) {
  const auto failure = [&task](const Error& error) {
    std::string_view reason = cause::kMoverFailed;
    if (error.code == Code::kOutOfRange) reason = cause::kDamaged;
    if (error.code == Code::kInvalidArgument) reason = cause::kSectorSize;
    return failed(code::kRestore, reason,
                  fmt::format("volume {}: {}", task.volume.name, error.message))
        .error();
  };
  task.record().step("copying");
  std::optional<TransferFailure> stopped;
  const auto on_progress = [&](std::uint64_t done) -> Status {
    v1::Progress& progress = *task.transfer().mutable_progress();
    progress.set_done_bytes(done);
    progress.set_total_bytes(std::max(done, progress.total_bytes()));
    stopped = task.supervision().check();
    if (stopped) return fail(Code::kCancelled, "stopped");
    return {};
  };
  auto device = BlockDevice::open(std::string{kDevicePath}, on_progress);
  if (!device) return std::unexpected(failure(device.error()));
  (*device)->set_sector_bytes(task.volume.sector_bytes);
  BlockStreamReader stream{**device};
  const auto on_output = [&](std::string_view bytes) -> std::optional<TransferFailure> {
    const auto taken = stream.add(bytes);
    if (stopped) return stopped;
    if (!taken) return failure(taken.error());
    return std::nullopt;
  };
  const auto ended = task.restic.call({.name = "dump",
                                       .command = task.restic.commands().dump_blocks(snapshot_id),
                                       .reads_are_progress = false,
                                       .on_output = on_output});
  RETURN_IF_ERROR(ended);
  if (auto whole = stream.finish(); !whole) return std::unexpected(failure(whole.error()));
  const auto written =
      (*device)->finish([&] { return allocated_parts(task, stream.device_size()); });
  if (stopped) return std::unexpected(*std::move(stopped));
  if (!written) return std::unexpected(failure(written.error()));
  device->reset();
  if (auto dropped = drop_cache(std::string{kDevicePath}); !dropped)
    return std::unexpected(failure(dropped.error()));
  return verify_blocks(task, stream);
}

}  // namespace lvmd::transfers::mover
