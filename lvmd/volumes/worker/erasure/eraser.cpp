#include "lvmd/volumes/worker/erasure/eraser.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <sstream>
#include <thread>

#include "lib/base/failpoint.hpp"
#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/execution/intent_log.hpp"

namespace lvmd::volumes::worker {
namespace {

// A discard transfers no data, so it may be this many times faster than the rate limit.
constexpr std::uint64_t kDiscardFactor = 64;
// Signals do not interrupt a request, and the I/O of other volumes waits behind it.
constexpr std::uint32_t kLargestRequestMib = 8;

std::uint64_t number_in(const std::filesystem::path& file) {
  return parse_number<std::uint64_t>(first_line(file)).value_or(0);
}

struct Unerased {
  // No data follows this offset.
  std::uint64_t end;
  // The number of bytes that remain to be erased. It is 0 only if `end` is 0.
  std::uint64_t bytes;
};

// Returns what the device has before the offset `end`.
Result<Unerased> unerased(int fd, const EraserJob& job, std::uint64_t end) {
  if (!job.is_thin || end == 0) return Unerased{.end = end, .bytes = end};
  struct stat device{};
  if (::fstat(fd, &device) != 0) return fail_errno(errno, job.node);
  ASSIGN_OR_RETURN(auto control, devmapper::DmControl::open());
  // The status of a thin target is the number of its allocated sectors, and the last of them.
  ASSIGN_OR_RETURN(const auto status, control.status(device.st_rdev));
  std::istringstream fields{status};
  std::uint64_t sectors = 0;
  if (!(fields >> sectors))
    return fail(Code::kInternal, "{} has the status \"{}\"", job.node, status);
  if (sectors == 0) end = 0;
  if (std::uint64_t last = 0; fields >> last) end = std::min(end, (last + 1) * model::kSectorSize);
  return Unerased{.end = end, .bytes = std::min(end, sectors * model::kSectorSize)};
}

// Erases one request's worth of bytes before `end`, and returns the offset of the first.
Result<std::uint64_t> erase_before(int fd, const EraserJob& job, std::uint64_t end,
                                   std::uint64_t discard_granularity) {
  const bool zeroes = job.method == model::Erase::kZero;
  const std::uint64_t piece =
      erasure_speed(job.method, job.rate_mib == 0 ? kLargestRequestMib
                                                  : std::min(job.rate_mib, kLargestRequestMib));
  // A thin pool ignores the discard of a part of a chunk.
  const std::uint64_t grain = zeroes ? 1 : std::max<std::uint64_t>(discard_granularity, 1);
  const std::uint64_t start = (end - std::min(end, piece)) / grain * grain;
  std::array<std::uint64_t, 2> range{start, end - start};
  if (::ioctl(fd, zeroes ? BLKZEROOUT : BLKDISCARD, range.data()) == 0) return start;
  if (const int error = errno; zeroes || error != EOPNOTSUPP)
    return fail_errno(error, fmt::format("{} at byte {}", job.node, start));
  fmt::print(stderr, "the device does not support discards");
  return 0;
}

Status erase_ranges(int fd, const EraserJob& job, std::uint64_t discard_granularity) {
  using Clock = std::chrono::steady_clock;
  const std::uint64_t speed = erasure_speed(job.method, job.rate_mib);
  const model::Bytes resumed = job.is_thin ? job.size : read_checkpoint(job.checkpoint, job.size);
  ASSIGN_OR_RETURN(Unerased left, unerased(fd, job, resumed.value));
  std::uint64_t recorded = left.bytes;
  for (auto recorded_at = Clock::now();;) {
    const auto begin = Clock::now();
    const std::uint64_t before = left.bytes;
    if (left.end != 0) {
      ASSIGN_OR_RETURN(const auto start, erase_before(fd, job, left.end, discard_granularity));
      ASSIGN_OR_RETURN(left, unerased(fd, job, start));
    }
    const bool has_used_rate = speed != 0 && recorded - left.bytes >= speed;
    if (left.end == 0 || has_used_rate || Clock::now() - recorded_at >= std::chrono::seconds{1}) {
      // A full pool fails the flush of a thin volume, and commits its discards without one.
      if (!job.is_thin && ::fsync(fd) != 0) return fail_errno(errno, "flush " + job.node);
      RETURN_IF_ERROR(write_record(job.checkpoint, fmt::format("{}\n", left.bytes)));
      failpoint("eraser.flushed");
      recorded = left.bytes;
      recorded_at = Clock::now();
    }
    if (left.end == 0) return {};
    if (speed != 0)
      std::this_thread::sleep_until(
          begin + std::chrono::duration<double>{static_cast<double>(before - left.bytes) /
                                                static_cast<double>(speed)});
  }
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
  if (arguments.size() == 8) {
    const auto size = parse_number<std::uint64_t>(arguments[3]).value_or(0);
    const auto method = model::parse_erase(arguments[4]).value_or(model::Erase::kNone);
    const auto rate = parse_number<std::uint32_t>(arguments[5]);
    if (size != 0 && method != model::Erase::kNone && rate)
      return EraserJob{.node = arguments[1],
                       .uuid = arguments[2],
                       .size = {size},
                       .method = method,
                       .rate_mib = *rate,
                       .is_thin = std::string_view{arguments[6]} == "thin",
                       .checkpoint = arguments[7]};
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
                    job.is_thin ? "thin" : "thick",
                    job.checkpoint.string()};
  spec.executable = program.get();
  spec.errors = ProcessSpec::kPipe;
  spec.killed_with_caller = true;
  return Process::start(spec);
}

model::Bytes read_checkpoint(const std::filesystem::path& file, model::Bytes size) {
  return {std::min(size.value, parse_number<std::uint64_t>(first_line(file)).value_or(size.value))};
}

std::uint64_t erasure_speed(model::Erase method, std::uint32_t rate_mib) {
  return (rate_mib * (method == model::Erase::kZero ? 1 : kDiscardFactor)) << 20U;
}

int run_eraser(std::span<char* const> arguments) {
  name_process(kEraserName);
  limit_heap();
  const auto job = parse_eraser_job(arguments);
  const Status done = job ? erase_device(*job) : Status{std::unexpected(job.error())};
  if (!done) fmt::print(stderr, "{}", done.error().message);
  return done ? 0 : 1;
}

}  // namespace lvmd::volumes::worker
