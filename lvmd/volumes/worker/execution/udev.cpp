#include "lvmd/volumes/worker/execution/udev.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <string_view>
#include <system_error>

#include "lib/base/log.hpp"

namespace lvmd::volumes::worker {
namespace {

// Returns true if udev has not scanned the device since LVM activated it. This includes the case
// that udev has not handled the activation yet, because the scan's event is queued behind it.
bool is_unscanned(const std::filesystem::path& database, const model::DeviceState& device,
                  const std::string& link) {
  std::ifstream file{database / fmt::format("b{}:{}", device.major, device.minor)};
  const std::string handled = "S:" + link.substr(std::string_view{"/dev/"}.size());
  bool is_handled = false;
  for (std::string line; std::getline(file, line);) {
    // The rules of LVM 2.03.24 and later store only the second name.
    if (line == "E:DM_NOSCAN=1" || line == "E:DM_SUBSYSTEM_UDEV_FLAG0=1") return true;
    is_handled = is_handled || line == handled;
  }
  return !is_handled;
}

}  // namespace

void UdevScans::add(const model::DeviceState& device, std::string link) {
  volumes_.push_back({.device = device, .link = std::move(link), .limit = now_() + kMaxDelay});
  postpone();
}

void UdevScans::postpone() { idle_at_ = now_() + kIdleDelay; }

std::optional<std::chrono::milliseconds> UdevScans::due() const {
  if (volumes_.empty()) return std::nullopt;
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(
      std::min(idle_at_, volumes_.front().limit) - now_());
  return std::max(left, std::chrono::milliseconds{0});
}

void UdevScans::work() {
  if (volumes_.empty()) return;
  const auto [device, link, limit] = std::move(volumes_.front());
  volumes_.pop_front();
  const std::filesystem::path path =
      devices_ / fmt::format("{}:{}", device.major, device.minor) / "uevent";
  // The volume may have been removed.
  if (!std::filesystem::exists(path) || !is_unscanned(database_, device, link)) return;
  std::ofstream file{path};
  file << "change" << std::flush;
  if (!file)
    log::warning(fmt::format(
        "cannot write {}, so udev scans the device only after a process has written to it",
        path.string()));
}

void UdevScans::finish() {
  while (!volumes_.empty()) work();
}

namespace {

std::pair<std::uint32_t, std::uint32_t> number_of(const model::DeviceState& device) {
  return {device.major, device.minor};
}

}  // namespace

UdevBacklog::UdevBacklog(std::function<devmapper::BlockEvents()> receive,
                         std::function<bool()> is_busy, std::function<Clock::time_point()> now)
    : receive_(std::move(receive)), is_busy_(std::move(is_busy)), now_(std::move(now)) {
  set_unknown();
}

std::size_t UdevBacklog::size() {
  update();
  return events_.size();
}

std::size_t UdevBacklog::limit(Clock::duration waited) const {
  return now_() < no_burst_until_ && waited < kIdleTimeout ? 0 : kBurstEvents;
}

void UdevBacklog::forget_events() {
  update();
  events_.clear();
}

void UdevBacklog::add_removed(const std::string& volume, const model::DeviceState& device) {
  update();
  if (const Number number = number_of(device); removals_.contains(number))
    removed_[volume] = number;
}

bool UdevBacklog::has_pending_removal(const model::LogicalVolume& lv) {
  update();
  return removals_.contains(number_of(*lv.device)) || removed_.contains(lv.name) || is_unknown();
}

void UdevBacklog::update() {
  const devmapper::BlockEvents received = receive_();
  const auto now = now_();
  for (const devmapper::BlockEvent& event : received.events) {
    if (!event.is_device_mapper()) continue;
    const Number number{event.major, event.minor};
    if (!event.handled) {
      if (events_.empty()) working_since_ = now;
      events_.emplace(number, event.seqnum);
      if (event.action == "remove") removals_[number] = event.seqnum;
      continue;
    }
    // udev handles the events of a device in their order.
    events_.erase(events_.lower_bound({number, 0}), events_.upper_bound({number, event.seqnum}));
    if (!events_.empty() && now - working_since_ >= kBurstTime) no_burst_until_ = now + kBurstTime;
    const auto removal = removals_.find(number);
    if (removal == removals_.end() || event.seqnum < removal->second) continue;
    removals_.erase(removal);
    std::erase_if(removed_, [&](const auto& volume) { return volume.second == number; });
  }
  if (received.lost || events_.size() > kMaxEvents) set_unknown();
}

// udev's confirmation of any pending event may be lost, and that event would then stay forever.
void UdevBacklog::set_unknown() {
  unknown_since_ = now_();
  unknown_until_ = unknown_since_ + kUncertainPeriod;
  events_.clear();
  removals_.clear();
  removed_.clear();
}

bool UdevBacklog::is_unknown() {
  const auto now = now_();
  if (now >= unknown_until_) return false;
  if (now < unknown_since_ + kDeliveryDelay || is_busy_()) return true;
  unknown_until_ = {};
  return false;
}

}  // namespace lvmd::volumes::worker
