#include "lvmd/volumes/worker/erasure/eraser.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <thread>

#include "lib/base/failpoint.hpp"
#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/execution/intent_log.hpp"

namespace lvmd::volumes::worker {
namespace {

// A discard transfers no data, and most of a thin volume may be unallocated.
constexpr std::uint64_t kDiscardFactor = 64;
// Signals do not interrupt a request, and the I/O of other volumes waits behind it.
constexpr std::uint64_t kLargestRequestMib = 8;

std::uint64_t number_in(const std::filesystem::path& file) {
  return parse_number<std::uint64_t>(first_line(file)).value_or(0);
}

Status erase_ranges(int fd, const EraserJob& job, std::uint64_t discard_granularity) {
  const bool zeroes = job.method == model::Erase::kZero;
  const std::uint64_t unit = (zeroes ? 1 : kDiscardFactor) << 20U;
  const std::uint64_t per_second = job.rate_mib * unit;
  // A thin pool ignores the discard of a part of a chunk.
  const std::uint64_t grain = zeroes ? 1 : std::max<std::uint64_t>(discard_granularity, 1);
  const std::uint64_t piece =
      (std::min(per_second, kLargestRequestMib * unit) + grain - 1) / grain * grain;
  const std::chrono::duration<double> interval{static_cast<double>(piece) /
                                               static_cast<double>(per_second)};
  std::uint64_t flushed = read_checkpoint(job.checkpoint).value;
  if (flushed > job.size.value) flushed = 0;
  for (std::uint64_t at = flushed; at < job.size.value;) {
    const auto begin = std::chrono::steady_clock::now();
    std::array<std::uint64_t, 2> range{at, std::min(piece, job.size.value - at)};
    if (::ioctl(fd, zeroes ? BLKZEROOUT : BLKDISCARD, range.data()) == 0) {
      at += range[1];
    } else if (const int error = errno; !zeroes && error == EOPNOTSUPP) {
      fmt::print(stderr, "the device does not support discards");
      at = job.size.value;
    } else {
      return fail_errno(error, fmt::format("{} at byte {}", job.node, at));
    }
    if (at == job.size.value || at - flushed >= per_second) {
      if (::fsync(fd) != 0) return fail_errno(errno, "flush " + job.node);
      RETURN_IF_ERROR(write_record(job.checkpoint, fmt::format("{}\n", at)));
      flushed = at;
      failpoint("eraser.flushed");
    }
    std::this_thread::sleep_for(interval - (std::chrono::steady_clock::now() - begin));
  }
  return {};
}

Status erase_device(const EraserJob& job) {
  const UniqueFd fd{::open(job.node.c_str(), O_WRONLY | O_EXCL | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, job.node);
  // While the device is open, the kernel cannot give its number to another volume.
  const std::filesystem::path sysfs = "/sys/block" / std::filesystem::path{job.node}.filename();
  if (first_line(sysfs / "dm/uuid") != job.uuid ||
      number_in(sysfs / "size") * model::kSectorSize != job.size.value)
    return fail(Code::kAborted, "{} does not match the volume's UUID and size", job.node);
  return erase_ranges(fd.get(), job, number_in(sysfs / "queue/discard_granularity"));
}

Result<EraserJob> parse_eraser_job(std::span<char* const> arguments) {
  if (arguments.size() == 7) {
    const auto size = parse_number<std::uint64_t>(arguments[3]).value_or(0);
    const auto method = model::parse_erase(arguments[4]).value_or(model::Erase::kNone);
    const auto rate = parse_number<std::uint32_t>(arguments[5]).value_or(0);
    if (size != 0 && method != model::Erase::kNone && rate != 0)
      return EraserJob{.node = arguments[1],
                       .uuid = arguments[2],
                       .size = {size},
                       .method = method,
                       .rate_mib = rate,
                       .checkpoint = arguments[6]};
  }
  return fail(Code::kInvalidArgument, "invalid arguments: only lvmd-worker starts this program");
}

}  // namespace

Result<Process> start_eraser(const EraserJob& job) {
  const UniqueFd program{::open("/proc/self/exe", O_PATH | O_CLOEXEC)};
  if (!program) return fail_errno(errno, "/proc/self/exe");
  ProcessSpec spec;
  spec.arguments = {kEraserName,
                    job.node,
                    job.uuid,
                    std::to_string(job.size.value),
                    std::string{model::name_of(job.method)},
                    std::to_string(job.rate_mib),
                    job.checkpoint.string()};
  spec.executable = program.get();
  spec.errors = ProcessSpec::kPipe;
  spec.killed_with_caller = true;
  return Process::start(spec);
}

model::Bytes read_checkpoint(const std::filesystem::path& file) { return {number_in(file)}; }

int run_eraser(std::span<char* const> arguments) {
  name_process(kEraserName);
  limit_heap();
  const auto job = parse_eraser_job(arguments);
  const Status done = job ? erase_device(*job) : Status{std::unexpected(job.error())};
  if (!done) fmt::print(stderr, "{}", done.error().message);
  return done ? 0 : 1;
}

}  // namespace lvmd::volumes::worker
