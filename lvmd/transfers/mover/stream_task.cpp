#include "lvmd/transfers/mover/stream_task.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/capability.h>
#include <linux/fs.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>

#include "lib/base/failpoint.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/transfers/mover/move_stream.hpp"
#include "lvmd/transfers/mover/sandbox.hpp"
#include "lvmd/transfers/mover/volume.hpp"
#include "lvmd/transfers/record/record_name.hpp"

namespace lvmd::transfers::mover {
namespace {

// The receiver flushes its volume at this interval, and records the position at which it can
// resume.
constexpr std::chrono::seconds kStreamFlushInterval{5};
constexpr std::chrono::minutes kStreamConnectTimeout{1};
// A waiting mover checks at this interval whether it has to stop.
constexpr int kStreamPollMilliseconds = 500;
// After a pause, a throttled stream may catch up on at most this much time.
constexpr std::chrono::milliseconds kStreamBurst{100};

Failure stream_closed() {
  return fail(Code::kUnavailable, "the stream was interrupted").because(kStreamClosedReason);
}

class VolumeStream final : public StreamEnd {
 public:
  VolumeStream(const internal::MoverJob& job, Supervision& supervision)
      : job_(job), stream_(job.stream()), supervision_(supervision) {}

  StepResult<void> run() {
    const Status done = transfer();
    if (stopped_) return std::unexpected(*stopped_);
    if (done) return {};
    if (done.error().reason == reason::kNotEnoughSpace)
      return failed(code::kTargetTooSmall, cause::kMoverFailed, done.error().message, false);
    // The flush records the position, so that the next attempt does not send the same data again.
    if (!is_sender() && device_) static_cast<void>(flush());
    const bool differs = done.error().code == Code::kOutOfRange;
    const bool is_closed = done.error().reason == kStreamClosedReason;
    return failed(differs ? code::kVerification : code::kStream,
                  is_closed ? kStreamClosedReason : cause::kMoverFailed,
                  fmt::format("volume {}: {}", job_.device().name(), done.error().message),
                  !differs);
  }

  Status read(std::uint64_t offset, std::span<char> bytes) override {
    return after_io(::pread(device_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)),
                    bytes.size(), "read");
  }

  Status write(std::uint64_t offset, std::span<const char> bytes) override {
    return after_io(::pwrite(device_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset)),
                    bytes.size(), "write");
  }

  // A thin volume ignores the discard of a part of a chunk, and a pool can ignore all discards.
  Status zero(allocation::Range range) override {
    constexpr std::uint64_t kPiece = std::uint64_t{8} << 20U;
    const std::uint64_t unit = stream_.alignment();
    while (range.begin < range.end) {
      const bool is_aligned = range.begin % unit == 0 && range.end - range.begin >= unit;
      const std::uint64_t end =
          is_aligned ? std::min(range.end, range.begin + std::max(kPiece, unit)) / unit * unit
                     : std::min(range.end, (range.begin / unit + 1) * unit);
      std::array<std::uint64_t, 2> piece{range.begin, end - range.begin};
      const bool is_discarded = is_aligned && job_.settings().has_thin() &&
                                ::ioctl(device_.get(), BLKDISCARD, piece.data()) == 0;
      if (!is_discarded && ::ioctl(device_.get(), BLKZEROOUT, piece.data()) != 0)
        return fail_errno(errno, "write zeros");
      RETURN_IF_ERROR(throttle(is_discarded ? 0 : piece[1]));
      range.begin = end;
    }
    return {};
  }

  allocation::Map allocated() override {
    if (!job_.settings().has_thin()) return {all()};
    // fsync(2) commits the pool's metadata. It fails in a full pool, but that is harmless, because
    // the kernel has committed the metadata when the pool became full.
    static_cast<void>(::fsync(device_.get()));
    const auto map = allocation::read_thin(metadata_.get(), job_.settings().thin().id(),
                                           [this] { return proceed().has_value(); });
    if (!map) log::warning("reading the whole volume: " + map.error().message);
    return map.value_or(allocation::Map{all()});
  }

  Status input(std::span<char> bytes) override {
    while (!bytes.empty()) {
      const ssize_t count = ::recv(socket_.get(), bytes.data(), bytes.size(), 0);
      if (count == 0) return stream_closed();
      if (count < 0) RETURN_IF_ERROR(wait_for(socket_, POLLIN, errno));
      if (count > 0) bytes = bytes.subspan(static_cast<std::size_t>(count));
    }
    return {};
  }

  Status output(std::span<const char> bytes) override {
    while (!bytes.empty()) {
      const ssize_t count = ::send(socket_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (count < 0) RETURN_IF_ERROR(wait_for(socket_, POLLOUT, errno));
      if (count > 0) bytes = bytes.subspan(static_cast<std::size_t>(count));
    }
    return {};
  }

  Status advance(std::uint64_t position, std::uint64_t done, std::uint64_t total) override {
    v1::Progress& progress = *supervision_.record().transfer().mutable_progress();
    progress.set_done_bytes(std::min(done, total));
    progress.set_total_bytes(total);
    position_ = position;
    if (!is_sender() && Clock::now() - flushed_at_ > kStreamFlushInterval) RETURN_IF_ERROR(flush());
    return proceed();
  }

 private:
  using Clock = Supervision::Clock;

  [[nodiscard]] bool is_sender() const { return job_.operation() == v1::OPERATION_SEND; }
  [[nodiscard]] allocation::Range all() const { return {.begin = 0, .end = stream_.size_bytes()}; }

  Status transfer() {
    RETURN_IF_ERROR(open_devices());
    RETURN_IF_ERROR(accept());
    failpoint(is_sender() ? "mover.sending" : "mover.receiving");
    RETURN_IF_ERROR(unshare_namespaces(/*network=*/true));
    RETURN_IF_ERROR(enter_sandbox({.restic_path = {},
                                   .cache_directory = job_.settings().cache_directory(),
                                   .device_path = {}}));
    // The mover needs CAP_CHOWN to give its record file the group of the directory.
    RETURN_IF_ERROR(drop_capabilities_except(Capabilities{1} << CAP_CHOWN));
    supervision_.record().step("copying");
    if (is_sender()) return send_stream(stream_, changes(), *this);
    RETURN_IF_ERROR(receive_stream(stream_, *this));
    return flush();
  }

  Status open_devices() {
    ASSIGN_OR_RETURN(const auto volume, open_volume(job_.device()));
    const bool has_wrong_size = is_sender() ? volume.size_bytes != stream_.size_bytes()
                                            : volume.size_bytes < stream_.size_bytes();
    if (has_wrong_size)
      return fail(Code::kFailedPrecondition, "it has {} bytes, but the stream is for {} bytes",
                  volume.size_bytes, stream_.size_bytes());
    // O_EXCL makes this fail if the volume was mounted just before the move sealed it.
    device_.reset(::open(volume.path.c_str(),
                         (is_sender() ? O_RDONLY : O_RDWR) | O_EXCL | O_DIRECT | O_CLOEXEC));
    if (!device_) return fail_errno(errno, "open it exclusively");
    // An open base cannot be removed. After a removal, the pool would reuse the blocks that hold
    // its mappings while the mover reads them.
    if (job_.has_base()) {
      ASSIGN_OR_RETURN(base_, open_volume(job_.base()));
    }
    metadata_ = open_thin_metadata(job_.settings().thin().metadata());
    return {};
  }

  Status accept() {
    const std::filesystem::path lvmd{job_.settings().lvmd_socket()};
    const std::string path =
        lvmd.parent_path() /
        fmt::format("lvmd-{}.sock", record_name({job_.operation(), job_.id()}));
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    if (path.size() >= sizeof address.sun_path) return fail_errno(ENAMETOOLONG, path);
    path.copy(address.sun_path, path.size());
    struct stat status{};
    if (::stat(lvmd.c_str(), &status) != 0) return fail_errno(errno, lvmd.string());
    const UniqueFd listener{::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    static_cast<void>(::unlink(path.c_str()));
    Status done;
    if (::bind(listener.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
        ::chown(path.c_str(), 0, status.st_gid) != 0 || ::chmod(path.c_str(), 0660) != 0 ||
        ::listen(listener.get(), 1) != 0)
      done = fail_errno(errno, path);
    for (const auto deadline = Clock::now() + kStreamConnectTimeout; done;) {
      const int accepted =
          ::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
      if (accepted >= 0) {
        socket_.reset(accepted);
        break;
      }
      done = wait_for(listener, POLLIN, errno);
      if (Clock::now() > deadline)
        done = fail(Code::kUnavailable, "nobody has connected to {}", path);
    }
    static_cast<void>(::unlink(path.c_str()));
    return done;
  }

  allocation::Changes changes() {
    if (!job_.has_base())
      return {.changed = {all()}, .holes = allocation::select({all()}, all(), allocated())};
    static_cast<void>(::fsync(device_.get()));
    const internal::ThinDevice& thin = job_.settings().thin();
    const auto found = allocation::read_thin_changes(metadata_.get(), thin.base_id(), thin.id(),
                                                     [this] { return proceed().has_value(); });
    if (!found) log::warning("sending the whole volume: " + found.error().message);
    return found.value_or(allocation::Changes{.changed = {all()}, .holes = {}});
  }

  // After a failure, a later fsync(2) would succeed although data is lost.
  Status flush() {
    flushed_at_ = Clock::now();
    if (flushed_ && ::fsync(device_.get()) != 0) flushed_ = fail_errno(errno, "flush");
    if (flushed_) supervision_.record().transfer().set_position(position_);
    return flushed_;
  }

  // Fails if the mover has to stop. Waiting does not count as a stall, because the other mover can
  // be busy for any length of time, and the client notices if that mover is gone.
  Status proceed() {
    supervision_.record().reset_stall_timer();
    if (!stopped_) stopped_ = supervision_.check();
    if (stopped_) return fail(Code::kCancelled, "stopped");
    return {};
  }

  // `error` is the errno of a failed call on the socket.
  Status wait_for(const UniqueFd& socket, short events, int error) {
    if (error != EAGAIN) return stream_closed();
    pollfd polled{.fd = socket.get(), .events = events, .revents = 0};
    return ::poll(&polled, 1, kStreamPollMilliseconds) > 0 ? Status{} : proceed();
  }

  Status after_io(ssize_t count, std::size_t size, std::string_view what) {
    if (count != static_cast<ssize_t>(size)) return fail_errno(count < 0 ? errno : EIO, what);
    return throttle(size);
  }

  Status throttle(std::uint64_t bytes) {
    if (stream_.bytes_per_second() == 0) return proceed();
    const std::chrono::duration<double> cost{static_cast<double>(bytes) /
                                             static_cast<double>(stream_.bytes_per_second())};
    not_before_ = std::max(not_before_, Clock::now() - kStreamBurst) +
                  std::chrono::duration_cast<Clock::duration>(cost);
    for (;;) {
      RETURN_IF_ERROR(proceed());
      const auto rest =
          std::chrono::ceil<std::chrono::milliseconds>(not_before_ - Clock::now()).count();
      if (rest <= 0) return {};
      pollfd polled{.fd = socket_.get(), .events = 0, .revents = 0};
      const auto timeout_ms =
          static_cast<int>(std::min<std::int64_t>(rest, kStreamPollMilliseconds));
      // Only the sender stops at a hangup. The receiver may still have data to read, so it sleeps.
      if (::poll(&polled, is_sender() ? 1 : 0, timeout_ms) > 0) return stream_closed();
    }
  }

  const internal::MoverJob& job_;
  const v1::Stream& stream_;
  Supervision& supervision_;
  UniqueFd device_;
  UniqueFd metadata_;
  Volume base_;
  UniqueFd socket_;
  std::uint64_t position_ = stream_.position();
  Status flushed_;
  Clock::time_point flushed_at_ = Clock::now();
  Clock::time_point not_before_{};
  std::optional<TransferFailure> stopped_;
};

}  // namespace

StepResult<void> run_stream(const internal::MoverJob& job, Supervision& supervision) {
  return VolumeStream{job, supervision}.run();
}

}  // namespace lvmd::transfers::mover
