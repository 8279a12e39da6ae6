#include "lvmd/volumes/observer/observer_loop.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "internal/worker.pb.h"
#include "lib/base/log.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/lvm/metadata/device_scan.hpp"
#include "lvmd/lvm/state/arrays.hpp"
#include "lvmd/lvm/state/pool_monitoring.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::volumes::observer {
namespace {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;

// A hanging disk, thin pool usage and RAID failures cause no event, so they are polled.
constexpr auto kCheckInterval = 5s;
// A disk counts as hung after this timeout, so a hang is detected within 13 s.
constexpr std::chrono::seconds kDiskLimit{8};
// Discovery and `lvm fullreport` have their own timeouts. A step has a margin beyond them.
constexpr auto kMargin = 2s;
constexpr std::chrono::seconds kLvmLimit{state::kReportTimeout + kMargin};
// The smallest read that every disk accepts with O_DIRECT.
constexpr std::size_t kProbeSize = 4096;

// LVs and their mappings appear and disappear often, and are not PVs. A remove event has no
// device-mapper UUID.
bool is_volume(const devmapper::BlockEvent& event) {
  return model::is_lv_or_mapping(event.dm_uuid, event.dm_name) ||
         (event.action == "remove" && event.is_device_mapper());
}

}  // namespace

class ObserverLoop::StepGuard {
 public:
  StepGuard(ObserverLoop& loop, const std::string& what, std::chrono::seconds limit) : loop_(loop) {
    begin(what, limit);
  }
  ~StepGuard() {
    internal::ObserverEvent event;
    event.mutable_idle();
    loop_.send_to_server(event);
    if (!is_slow_) return;
    internal::ChildEvent idle;
    idle.mutable_idle();
    loop_.send_to_supervisor(idle);
  }
  StepGuard(const StepGuard&) = delete;
  StepGuard& operator=(const StepGuard&) = delete;

  // Reports a new phase of the step.
  void begin(const std::string& what, std::chrono::seconds limit) {
    internal::ObserverEvent event;
    event.mutable_busy()->set_command(what);
    event.mutable_busy()->set_since(monotonic_now().nanoseconds);
    event.mutable_busy()->set_limit_seconds(static_cast<std::uint32_t>(limit.count()));
    loop_.send_to_server(event);
    if (limit <= kDiskLimit) return;
    is_slow_ = true;
    internal::ChildEvent busy;
    *busy.mutable_busy() = event.busy();
    loop_.send_to_supervisor(busy);
  }

 private:
  ObserverLoop& loop_;
  // True if the step may take longer than the supervisor's ping timeout.
  bool is_slow_ = false;
};

ObserverLoop::ObserverLoop(const internal::ObserverSetup& setup, model::ClassCatalog catalog,
                           ipc::Channel control, ipc::Channel server,
                           devmapper::UeventListener uevents, devmapper::PvWatch pv_watch)
    : catalog_(std::move(catalog)),
      control_(std::move(control)),
      server_(std::move(server)),
      uevents_(std::move(uevents)),
      pv_watch_(std::move(pv_watch)),
      lvm_(state::lvm_program(setup)),
      discovery_(setup.volume_group(), lvm_, vg_uuid_file(kStateDirectory, setup.volume_group())),
      observation_(setup.volume_group(), setup.lvm_path()),
      search_(setup.volume_group()),
      last_check_(Clock::now()) {}

Status ObserverLoop::run() {
  internal::ChildEvent ready;
  ready.mutable_ready();
  RETURN_IF_ERROR(control_.send(ready));
  while (!stopping_) {
    work();
    RETURN_IF_ERROR(wait_for_events());
  }
  return {};
}

Status ObserverLoop::wait_for_events() {
  std::array<pollfd, 5> polled{{{.fd = control_.fd(), .events = POLLIN, .revents = 0},
                                {.fd = server_.fd(), .events = POLLIN, .revents = 0},
                                {.fd = uevents_.fd(), .events = POLLIN, .revents = 0},
                                {.fd = pv_watch_.fd(), .events = POLLIN, .revents = 0},
                                {.fd = md_events_.get(), .events = POLLPRI, .revents = 0}}};
  if (::poll(polled.data(), polled.size(), timeout()) < 0) {
    if (errno == EINTR) return {};
    return fail_errno(errno, "poll");
  }
  if (polled[4].revents != 0) probe_arrays();
  if (polled[3].revents != 0) on_pv_written();
  if (polled[2].revents != 0) on_uevents();
  if (polled[1].revents != 0) on_server();
  if (polled[0].revents != 0) on_control();
  return {};
}

void ObserverLoop::on_control() {
  const auto frame = control_.receive<internal::ControlFrame>();
  if (!frame || !*frame) {
    stopping_ = true;
    return;
  }
  const auto& message = (*frame)->message;
  internal::ChildEvent event;
  if (message.has_ping()) {
    event.mutable_alive()->set_number(message.ping().number());
  } else if (auto catalog = ipc::from_proto(message.configuration().catalog());
             message.has_configuration() && catalog) {
    catalog_ = std::move(*catalog);
    event.mutable_configured()->set_generation(message.configuration().generation());
  } else {
    log::warning(fmt::format("ignored an unexpected message of type {} from the supervisor",
                             static_cast<int>(message.frame_case())));
    return;
  }
  send_to_supervisor(event);
}

void ObserverLoop::on_server() {
  const auto frame = server_.receive<internal::ObserverRequest>();
  if (!frame || !*frame)
    stopping_ = true;
  else if ((*frame)->message.has_change_begun())
    observation_.postpone(Clock::now());
  else
    log::warning("dropped an unknown request from the server");
}

void ObserverLoop::on_pv_written() {
  const auto changed = pv_watch_.drain();
  if (!changed) log::warning(fmt::format("cannot read PV events: {}", changed.error().message));
  for (const std::string& device : observation_.devices())
    if (!changed || changed->paths.contains(device) || changed->gone.contains(device))
      observation_.mark_written(Clock::now());
  if (changed && changed->gone.contains(discovery_.record().string()))
    observation_.request_discovery(Clock::now());
  if (!observation_.is_absent()) return;
  if (!changed) return observation_.request_discovery(Clock::now());
  for (const std::string& device : changed->gone) candidates_.erase(device);
  for (const std::string& device : changed->paths)
    if (candidates_.contains(device) && search_.may_have_metadata(device))
      return observation_.request_discovery(Clock::now());
}

void ObserverLoop::on_uevents() {
  const auto now = Clock::now();
  const auto drained = uevents_.drain();
  if (!drained) log::warning(fmt::format("cannot read uevents: {}", drained.error().message));
  // Before affects_devices() reads the devices, so that a later write is not lost.
  if (drained && observation_.is_absent()) watch_candidates(drained->events);
  if (!drained || drained->lost ||
      std::ranges::any_of(drained->events, [this](const auto& e) { return affects_devices(e); }))
    observation_.mark_devices_changed(now);
  if (drained)
    for (const devmapper::BlockEvent& event : drained->events)
      // No short circuit: DiskSizes must record every event's disk.
      if (affects_duplicates(event)) observation_.request_discovery(now);
  const std::string prefix = "LVM-" + observation_.id();
  const auto concerns = [&](const devmapper::BlockEvent& event) {
    // The event of a removed device has no dm uuid, so its number identifies it. A PV's device may
    // be a different device of the same name now.
    return event.dm_uuid.starts_with(prefix) ||
           observation_.has_device(makedev(event.major, event.minor)) ||
           std::ranges::contains(observation_.devices(), "/dev/" + event.devname);
  };
  if (!drained || drained->lost || std::ranges::any_of(drained->events, concerns))
    observation_.mark_changed(now);
}

bool ObserverLoop::affects_devices(const devmapper::BlockEvent& event) {
  if (is_volume(event)) return false;
  // Each change of any group also causes events of its PVs. So for an absent group, LVM is queried
  // only if the device may have the group's metadata.
  return event.action == "remove" || !observation_.is_absent() ||
         search_.may_have_metadata("/dev/" + event.devname);
}

bool ObserverLoop::affects_duplicates(const devmapper::BlockEvent& event) {
  const dev_t device = makedev(event.major, event.minor);
  switch (disk_sizes_.update(device)) {
    case DiskSizes::Change::kAppeared:
      return !observation_.is_absent() && !observation_.has_device(device) &&
             search_.may_have_metadata("/dev/" + event.devname);
    case DiskSizes::Change::kGone:
      // Ignore a VG that never existed. Otherwise every detached loop device would cause a query.
      return observation_.exists_but_unreadable();
    case DiskSizes::Change::kNone:
      break;
  }
  return false;
}

void ObserverLoop::work() {
  auto now = Clock::now();
  if (observation_.discovery_due() && *observation_.discovery_due() <= now) discover();
  now = Clock::now();
  if (now - last_check_ >= kCheckInterval) {
    last_check_ = now;
    probe();
    probe_arrays();
    discovery_.retry_record();
    const PoolQuery pools = [this](std::string_view vg_id, std::string_view lv_id) {
      return device_mapper_.thin_pool(vg_id, lv_id);
    };
    const RedundancyQuery redundancy = [this](std::string_view vg_id, std::string_view lv_id) {
      return device_mapper_.redundancy(vg_id, lv_id);
    };
    if (observation_.needs_polling()) {
      const StepGuard step{
          *this,
          fmt::format("read the status of thin pools and RAID volumes of {}", observation_.name()),
          kDiskLimit};
      observation_.check_status(pools, redundancy, now);
      check_reserved_chunks(now);
    }
  }
  if (observation_.due() && *observation_.due() <= now) {
    auto news = [&] {
      StepGuard step{*this, fmt::format("read volume group {}", observation_.name()), kDiskLimit};
      return observation_.read(now, [&] {
        step.begin(fmt::format("lvm fullreport {}", observation_.name()), kLvmLimit);
      });
    }();
    if (news) push(std::move(*news));
    trim_due_ = now + kIdleBeforeTrim;
  }
  // This runs after the state is sent, because a client may be waiting for the state.
  if (observation_.monitoring_due() && *observation_.monitoring_due() <= now) query_monitoring();
  if (trim_due_ && *trim_due_ <= now) {
    trim_due_.reset();
    trim_heap();
  }
}

void ObserverLoop::discover() {
  observation_.discovery_begun(Clock::now());
  auto access = [this] {
    const StepGuard step{*this, fmt::format("vgs {}", observation_.name()),
                         discovery_.next_limit() + kMargin};
    return discovery_.query(discovery_.next_limit());
  }();
  observation_.set_access(std::move(access), Clock::now());
  const auto& former = observation_.former_devices();
  if (observation_.is_absent())
    candidates_.insert(former.begin(), former.end());
  else
    candidates_.clear();
  watch_devices();
}

void ObserverLoop::query_monitoring() {
  // Otherwise LVM would start dmeventd, in the observer's sandbox.
  if (!state::dmeventd_listens()) {
    observation_.set_unmonitored(observation_.pools(), Clock::now());
    return;
  }
  const auto pools = [this] {
    const StepGuard step{*this, fmt::format("lvs {}", observation_.name()), kDiskLimit};
    return state::unmonitored_pools(lvm_, observation_.name(), observation_.devices());
  }();
  observation_.set_unmonitored(pools, Clock::now());
}

void ObserverLoop::probe() {
  std::vector<std::string> unreadable;
  for (const std::string& path : observation_.devices()) {
    const StepGuard step{*this, fmt::format("read {}", path), kDiskLimit};
    const auto device = metadata::DeviceFile::open(path);
    const auto bytes =
        device ? device->read(0, kProbeSize) : Result<std::string>{std::unexpected(device.error())};
    if (bytes) continue;
    unreadable.push_back(path);
    if (std::ranges::contains(unreadable_, path)) continue;
    log::warning(fmt::format("cannot read a physical volume of volume group {}: {}",
                             observation_.name(), bytes.error().message),
                 {{log::kVg, observation_.name()}});
  }
  if (unreadable == unreadable_) return;
  unreadable_ = std::move(unreadable);
  observation_.mark_changed(Clock::now());
}

void ObserverLoop::probe_arrays() {
  md_events_.reset();
  for (const std::string& path : observation_.devices()) {
    // A descriptor reports only the events after its creation, so it must precede the reading.
    if (!md_events_) md_events_ = UniqueFd{::open("/proc/mdstat", O_RDONLY | O_CLOEXEC)};
    if (!md_events_) return;
    const StepGuard step{*this, fmt::format("read the arrays below {}", path), kDiskLimit};
    auto arrays = state::read_arrays(path);
    if (arrays == arrays_[path]) continue;
    arrays_[path] = std::move(arrays);
    observation_.mark_changed(Clock::now());
  }
}

void ObserverLoop::check_reserved_chunks(Clock::time_point now) {
  const model::VolumeGroup* const group = observation_.group();
  if (group == nullptr) return;
  for (const model::DeviceClass& each : catalog_.device_classes) {
    if (each.volume_group != group->name || !each.thin_pool) continue;
    if (const model::LogicalVolume* const pool = group->find(each.thin_pool->name))
      if (const auto state = device_mapper_.thin_pool(group->id, pool->id))
        reserved_chunks_.check(*group, *each.thin_pool, *state, now);
  }
}

void ObserverLoop::push(model::VgState state) {
  internal::ObserverEvent event;
  *event.mutable_state() = states_.write(std::move(state));
  send_to_server(event);
}

void ObserverLoop::send_to_server(const internal::ObserverEvent& event) {
  if (!server_.send(event)) stopping_ = true;
}

void ObserverLoop::send_to_supervisor(const internal::ChildEvent& event) {
  if (!control_.send(event)) stopping_ = true;
}

void ObserverLoop::watch_candidates(std::span<const devmapper::BlockEvent> events) {
  bool changed = false;
  for (const devmapper::BlockEvent& event : events) {
    if (is_volume(event)) continue;
    const std::string path = "/dev/" + event.devname;
    // A device that reappears has a new node.
    changed |=
        event.action == "remove" ? candidates_.erase(path) != 0 : candidates_.insert(path).second;
  }
  if (changed) watch_devices();
}

void ObserverLoop::watch_devices() {
  std::vector<std::string> paths = observation_.devices();
  paths.insert(paths.end(), candidates_.begin(), candidates_.end());
  // `lvmd accept-volume-group` removes the record, perhaps before the watch begins.
  if (std::error_code ignored; std::filesystem::exists(discovery_.record(), ignored))
    paths.push_back(discovery_.record().string());
  const auto watched = pv_watch_.watch(paths);
  if (discovery_.record_has_changed()) observation_.request_discovery(Clock::now());
  // A candidate may be gone already.
  const bool is_gone =
      !watched && observation_.is_absent() && watched.error().code == Code::kNotFound;
  if (!watched && !is_gone)
    log::warning(
        fmt::format("cannot watch devices of the volume group, so changes made by hand may be "
                    "detected late: {}",
                    watched.error().message));
}

int ObserverLoop::timeout() const {
  std::optional<Clock::time_point> wake;
  const auto sooner = [&wake](std::optional<Clock::time_point> at) {
    if (at && (!wake || *at < *wake)) wake = at;
  };
  sooner(observation_.due());
  sooner(observation_.discovery_due());
  sooner(observation_.monitoring_due());
  if (!observation_.devices().empty()) sooner(last_check_ + kCheckInterval);
  sooner(trim_due_);
  if (!wake) return -1;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(*wake - Clock::now());
  return static_cast<int>(std::max(left, 0ms).count());
}

}  // namespace lvmd::volumes::observer
