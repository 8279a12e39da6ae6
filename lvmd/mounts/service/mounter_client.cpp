#include "lvmd/mounts/service/mounter_client.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <utility>
#include <vector>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/mount_job.hpp"

namespace lvmd::mounts {
namespace {

using Clock = std::chrono::steady_clock;
constexpr std::chrono::seconds kSlowAfter{10};
constexpr int kPollMilliseconds = 1000;

Failure mounter_gone(const std::string& problem) {
  return fail(Code::kUnavailable, "lvmd-mounter {}: retry the call to continue", problem)
      .because(reason::kMounterGone);
}

MountResult result_of(ipc::Channel channel) {
  auto received = channel.receive<internal::MountReply>();
  if (!received) return mounter_gone("sent an invalid reply (" + received.error().message + ")");
  if (!*received) return mounter_gone("exited before it finished");
  internal::MountReply& reply = (*received)->message;
  if (reply.has_error()) return std::unexpected(ipc::from_proto(reply.error()));
  if (reply.outcome_case() == internal::MountReply::OUTCOME_NOT_SET)
    return fail(Code::kInternal, "the reply from lvmd-mounter has no outcome");
  return std::move(reply);
}

}  // namespace

MounterClient::~MounterClient() {
  {
    const std::lock_guard lock{mutex_};
    stopping_ = true;
  }
  wake();
  if (reader_.joinable()) reader_.join();
}

Status MounterClient::open() {
  wakeup_.reset(::eventfd(0, EFD_CLOEXEC));
  if (!wakeup_) return fail_errno(errno, "eventfd");
  reader_ = std::thread{[this] { read_replies(); }};
  return {};
}

void MounterClient::wake() const {
  const std::uint64_t one = 1;
  // Fails only when there is no reader, or when the counter is full: then the reader wakes anyway.
  if (wakeup_) static_cast<void>(!::write(wakeup_.get(), &one, sizeof one));
}

void MounterClient::submit(internal::MountJob job, Callback done) {
  const auto number = replies_.add(std::move(done));
  if (!number) return;
  {
    const internal::VolumeDevice& device = ipc::device_of(job);
    const std::lock_guard lock{mutex_};
    jobs_[*number] = {.subject = ipc::subject_of(job),
                      .volume_group = device.volume_group(),
                      .volume = device.name().empty() ? job.unmount().close() : device.name(),
                      .since = Clock::now()};
  }
  internal::ChildEvent event;
  event.mutable_start_mounter()->set_number(*number);
  event.mutable_start_mounter()->mutable_job()->Swap(&job);
  if (const auto sent = send_(event); !sent) complete(*number, std::unexpected(sent.error()));
}

void MounterClient::started(std::uint64_t number, ipc::Channel channel) {
  {
    const std::lock_guard lock{mutex_};
    channels_.insert_or_assign(number, std::move(channel));
  }
  wake();
}

void MounterClient::refused(std::uint64_t number, const Error& error) {
  complete(number, std::unexpected(error));
}

void MounterClient::end(const Error& error) { replies_.end(std::unexpected(error)); }

void MounterClient::complete(std::uint64_t number, const MountResult& result) {
  {
    const std::lock_guard lock{mutex_};
    jobs_.erase(number);
  }
  replies_.complete(number, result);
}

std::string MounterClient::Job::warning() const {
  return fmt::format(
      "a mount operation for {} has been running for {} s: if this lasts, check the kernel log, "
      "and whether the volume is suspended or its thin pool is full",
      subject, std::chrono::duration_cast<std::chrono::seconds>(Clock::now() - since).count());
}

std::vector<MounterClient::Job> MounterClient::slow_jobs() {
  const std::lock_guard lock{mutex_};
  std::vector<Job> slow;
  for (const auto& [number, job] : jobs_)
    if (job.is_slow) slow.push_back(job);
  return slow;
}

bool MounterClient::mark_slow_jobs() {
  const std::lock_guard lock{mutex_};
  bool has_others = false;
  for (auto& [number, job] : jobs_) {
    if (job.is_slow) continue;
    job.is_slow = Clock::now() - job.since >= kSlowAfter;
    if (job.is_slow) log::warning(job.warning());
    has_others = has_others || !job.is_slow;
  }
  return has_others;
}

void MounterClient::read_replies() {
  for (;;) {
    std::vector<pollfd> polled{{.fd = wakeup_.get(), .events = POLLIN, .revents = 0}};
    std::vector<std::uint64_t> numbers{0};
    {
      const std::lock_guard lock{mutex_};
      if (stopping_) return;
      for (const auto& [number, channel] : channels_) {
        polled.push_back({.fd = channel.fd(), .events = POLLIN, .revents = 0});
        numbers.push_back(number);
      }
    }
    if (::poll(polled.data(), polled.size(), mark_slow_jobs() ? kPollMilliseconds : -1) < 0) {
      if (errno != EINTR) log::error(errno_error(errno, "poll for mounters").message);
      continue;
    }
    std::uint64_t ignored = 0;
    if (polled[0].revents != 0) static_cast<void>(!::read(wakeup_.get(), &ignored, sizeof ignored));
    for (std::size_t i = 1; i < polled.size(); ++i) {
      if (polled[i].revents == 0) continue;
      ipc::Channel channel;
      {
        const std::lock_guard lock{mutex_};
        channel = std::move(channels_.extract(numbers[i]).mapped());
      }
      // This does not block for long, because a mounter writes its whole reply at once.
      complete(numbers[i], result_of(std::move(channel)));
    }
  }
}

}  // namespace lvmd::mounts
