#include "lvmd/mounts/service/use_watch.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "lib/base/log.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"

namespace lvmd::mounts {
namespace {

// The volume name and the volume group. The name is first because failed calls have no VG.
using Key = std::pair<std::string, std::string>;

struct Use {
  bool staged = false;
  std::set<std::string> pods{};
  std::vector<const CallFailures::Failure*> failures{};
};

using Uses = std::map<Key, Use>;

void add(const filesystem::MountPoint& mount, const filesystem::KubeletTarget& target,
         const VolumeOf& volume_of, Uses& uses) {
  auto volume = volume_of(mount);
  if (!volume) return;
  Use& use = uses[{std::move(volume->volume), std::move(volume->volume_group)}];
  if (target.pod.empty())
    use.staged = true;
  else
    use.pods.insert(target.pod);
}

Use& use_of(const std::string& volume, Uses& uses) {
  const auto found = uses.lower_bound({volume, ""});
  if (found != uses.end() && found->first.first == volume) return found->second;
  return uses[{volume, ""}];
}

v1::VolumesInUse to_message(const Uses& uses) {
  v1::VolumesInUse message;
  for (const auto& [key, use] : uses) {
    v1::VolumeInUse& volume = *message.add_volumes();
    volume.set_name(key.first);
    volume.set_volume_group(key.second);
    volume.set_staged(use.staged);
    volume.set_publications(static_cast<std::uint32_t>(use.pods.size()));
    for (const CallFailures::Failure* const failure : use.failures) {
      v1::FailedCall& call = *volume.add_failures();
      call.set_call(std::string{name_of(failure->call)});
      call.set_reason(failure->reason);
      call.set_message(failure->message);
    }
  }
  return message;
}

}  // namespace

v1::VolumesInUse volumes_in_use(const filesystem::KubeletRoot& kubelet,
                                const std::vector<filesystem::MountPoint>& table,
                                const VolumeOf& volume_of,
                                const std::vector<CallFailures::Failure>& failures) {
  Uses uses;
  // The server may lack the permission to resolve the links in kubelet's directory.
  for (const filesystem::MountPoint& mount : table)
    if (const auto target = filesystem::parse_target_suffix(mount.target, kubelet))
      add(mount, *target, volume_of, uses);
  for (const CallFailures::Failure& failure : failures)
    use_of(failure.volume, uses).failures.push_back(&failure);
  v1::VolumesInUse message = to_message(uses);
  message.set_csi_driver(kubelet.driver);
  return message;
}

namespace {

constexpr int kRetryMilliseconds = 1000;
constexpr int kForever = -1;

}  // namespace

UseWatch::UseWatch(std::optional<filesystem::KubeletRoot> kubelet, CallFailures& failures,
                   IsConfiguredGroup is_configured_group, KernelTables tables)
    : kubelet_(std::move(kubelet)),
      failures_(failures),
      is_configured_group_(std::move(is_configured_group)),
      tables_(std::move(tables)) {}

Status UseWatch::start() {
  if (!kubelet_) {
    feed_.publish([] { return v1::VolumesInUse{}; });
    return {};
  }
  changed_.reset(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  stop_.reset(::eventfd(0, EFD_CLOEXEC));
  if (!changed_ || !stop_) return fail_errno(errno, "eventfd");
  // Opened before the first read, so that no change is missed.
  mounts_.reset(::open(tables_.mountinfo.c_str(), O_RDONLY | O_CLOEXEC));
  if (!mounts_) return fail_errno(errno, tables_.mountinfo);
  failures_.on_change([this] { refresh(); });
  thread_ = std::thread{[this, published = publish()]() mutable { watch(published); }};
  return {};
}

void UseWatch::stop() {
  if (!thread_.joinable()) return;
  ::eventfd_write(stop_.get(), 1);
  thread_.join();
}

void UseWatch::refresh() const {
  if (changed_) ::eventfd_write(changed_.get(), 1);
}

bool UseWatch::publish() {
  const auto table = filesystem::read_mount_table(
      tables_.mountinfo,
      [](const std::string& /*path*/) { return std::optional<filesystem::DeviceNumber>{}; });
  if (!table) {
    log::warning(
        fmt::format("cannot determine which CSI volumes are in use: {}", table.error().message));
    return false;
  }
  const auto volume = [this](const filesystem::MountPoint& mount) {
    auto found = filesystem::volume_of(mount, tables_.sysfs);
    if (found && !is_configured_group_(found->volume_group)) found.reset();
    return found;
  };
  feed_.publish([&] { return volumes_in_use(*kubelet_, *table, volume, failures_.list()); });
  return true;
}

int UseWatch::timeout_milliseconds(bool published) const {
  if (!published) return kRetryMilliseconds;
  const auto end = failures_.next_expiry();
  if (!end) return kForever;
  const auto left =
      std::chrono::ceil<std::chrono::milliseconds>(*end - std::chrono::steady_clock::now());
  return static_cast<int>(std::max(left.count(), std::chrono::milliseconds::rep{0}));
}

void UseWatch::watch(bool published) {
  for (;;) {
    std::array<pollfd, 3> polled{{{.fd = stop_.get(), .events = POLLIN, .revents = 0},
                                  {.fd = changed_.get(), .events = POLLIN, .revents = 0},
                                  {.fd = mounts_.get(), .events = POLLPRI, .revents = 0}}};
    if (::poll(polled.data(), polled.size(), timeout_milliseconds(published)) < 0) {
      if (errno == EINTR) continue;
      log::error(errno_error(errno, "poll for changes of the mount table").message);
      return;
    }
    if (polled[0].revents != 0) return;
    eventfd_t ignored = 0;
    static_cast<void>(::eventfd_read(changed_.get(), &ignored));
    published = publish();
    // A starting pod creates many mounts, which should result in one message.
    if (::poll(polled.data(), 1, static_cast<int>(kDebounceInterval.count())) > 0) return;
  }
}

}  // namespace lvmd::mounts
