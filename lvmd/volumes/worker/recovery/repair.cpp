#include "lvmd/volumes/worker/recovery/repair.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/worker/execution/kernel_state.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/recovery/refresher.hpp"

namespace lvmd::volumes::worker {

bool BootFlag::is_set(std::string_view subject) const {
  return read_text(file_) == text_for(subject);
}

Status BootFlag::set(std::string_view subject) const {
  std::ofstream file{file_, std::ios::trunc};
  file << text_for(subject);
  if (!file.flush()) return fail(Code::kInternal, "cannot write {}", file_.string());
  return {};
}

std::string BootFlag::text_for(std::string_view subject) const {
  return fmt::format("{} {}\n", boot_id_, subject);
}

std::string read_boot_id() {
  std::ifstream file{"/proc/sys/kernel/random/boot_id"};
  std::string id;
  file >> id;
  return id;
}

namespace {

using std::chrono_literals::operator""s;
using std::chrono_literals::operator""ms;
using Clock = std::chrono::steady_clock;

constexpr auto kLinkWait = 10s;
constexpr std::size_t kMostNames = 20;

bool is_size_different(const model::LogicalVolume& lv) {
  const Status equal = check_device_size(lv);
  return !equal && equal.error().reason == reason::kKernelDiffers;
}

bool has_lvmd_tags(const model::LogicalVolume& lv) {
  return lv.is_visible() && !model::has_reserved_name(lv) && model::creation_of(lv.tags);
}

bool lacks_link(const model::LogicalVolume& lv) {
  return has_lvmd_tags(lv) && lv.is_active() && !resolves_to(lv.path, *lv.device);
}

std::vector<std::string> without_link(const model::VolumeGroup& group) {
  std::vector<std::string> names;
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (lacks_link(lv)) names.push_back(lv.name);
  return names;
}

std::string listed(const std::vector<std::string>& names) {
  if (names.size() <= kMostNames) return fmt::format("{}", fmt::join(names, ", "));
  return fmt::format("{} and {} more", fmt::join(names.begin(), names.begin() + kMostNames, ", "),
                     names.size() - kMostNames);
}

}  // namespace

std::vector<Finding> inspect(const model::LogicalVolume& lv, const std::string& path,
                             bool activate) {
  const auto creation = model::creation_of(lv.tags);
  const bool is_pool = lv.role == model::LvRole::kThinPool;
  std::vector<Finding> findings;
  // A volume that TopoLVM created.
  if (activate && !creation && model::is_managed(lv) && lv.is_visible() &&
      !model::has_reserved_name(lv) && !lv.is_active() && !lv.skips_activation())
    findings.push_back({.what = "is not active", .repair = activate_command(path, lv)});
  if (!is_pool && !has_lvmd_tags(lv)) return findings;
  if (lv.is_active() && lv.device->suspended)
    findings.push_back({.what = "is suspended", .repair = refresh_command(path, lv)});
  // The old and the unfinished copy of a move are inactive on purpose [P-MOVE-6, P-MOVE-10].
  if (is_pool || !creation || model::find_value(lv.tags, model::kRetiredKey) || is_hidden_copy(lv))
    return findings;
  if (!lv.is_active() && activate)
    findings.push_back({.what = "is not active", .repair = activate_command(path, lv)});
  if (!lv.is_active() && !activate)
    findings.push_back({.what = "is not active", .advice = "lvchange -ay"});
  if (creation->access_type == "ro" && lv.writable)
    findings.push_back(
        {.what = "is writable although it was created read-only", .advice = "lvchange -pr"});
  if (lv.is_active() && !lv.device->suspended && is_size_different(lv))
    findings.push_back({.what = "has different sizes in the kernel and in LVM's metadata",
                        .advice = "lvchange --refresh"});
  if (lv.size < creation->size)
    findings.push_back(
        {.what = "is smaller than at its creation", .advice = "lvs -o name,size,tags"});
  return findings;
}

Repair::Repair(std::string volume_group, BootFlag activated, LvmExecutor& executor,
               Recovery& recovery)
    : volume_group_(std::move(volume_group)),
      activated_(std::move(activated)),
      executor_(executor),
      recovery_(recovery) {}

bool Repair::is_skipped(const model::VolumeGroup& group, const model::LogicalVolume& lv) const {
  const model::LogicalVolume* const pool = group.find(lv.pool);
  if (lv.disk_access >= model::DiskAccess::kStale || (pool != nullptr && pool->activation_failed) ||
      model::lost_snapshot_of(group, lv) != nullptr)
    return true;
  return recovery_.failures().contains(lv.name) || recovery_.failures().contains(lv.pool);
}

std::optional<std::chrono::milliseconds> Repair::due() const {
  if (paused_ || stage_ == Stage::kDone) return std::nullopt;
  if (stage_ != Stage::kLinks) return 0ms;
  return std::max(0ms, std::chrono::ceil<std::chrono::milliseconds>(links_due_ - Clock::now()));
}

void Repair::resume_postponed(const model::VolumeGroup& group) {
  std::erase_if(postponed_, [&](const std::string& id) {
    const auto lv = std::ranges::find(group.logical_volumes, id, &model::LogicalVolume::id);
    if (lv == group.logical_volumes.end()) return true;
    if (is_skipped(group, *lv)) return false;
    waiting_.push_back(id);
    return true;
  });
}

void Repair::wake() {
  paused_ = false;
  woken_ = !postponed_.empty();
  if (woken_) stage_ = Stage::kRepair;
}

bool Repair::step(GroupReader& reader) {
  const model::VgState state = reader.read();
  if (!state.group) {
    paused_ = true;
    return false;
  }
  switch (stage_) {
    case Stage::kInspect:
      inspect_all(*state.group);
      return false;
    case Stage::kRepair:
      if (std::exchange(woken_, false)) resume_postponed(*state.group);
      return repair_one(*state.group);
    case Stage::kLinks:
      repair_links(*state.group);
      return false;
    case Stage::kDone:
      return false;
  }
  return false;
}

void Repair::inspect_all(const model::VolumeGroup& group) {
  activate_ = !activated_.is_set(group.id);
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> to_report;
  for (const model::LogicalVolume& lv : group.logical_volumes) {
    if (is_skipped(group, lv)) {
      if (activate_ && !lv.is_active()) postponed_.push_back(lv.id);
      continue;
    }
    for (const Finding& finding : inspect(lv, executor_.path(lv.name), activate_)) {
      if (!finding.repair)
        to_report[{finding.what, finding.advice}].push_back(lv.name);
      else if (waiting_.empty() || waiting_.back() != lv.id)
        waiting_.push_back(lv.id);
    }
  }
  for (const auto& [finding, names] : to_report)
    log::warning(
        fmt::format("volume group {}: each of these volumes {}: {}. lvmd does not change this, "
                    "because it may be intended. If it is not, run `{} {}/NAME`",
                    volume_group_, finding.first, listed(names), finding.second, volume_group_),
        {{log::kVg, volume_group_}, {log::kLv, names.front()}});
  stage_ = Stage::kRepair;
  links_due_ = Clock::now() + kLinkWait;
}

bool Repair::repair_one(const model::VolumeGroup& group) {
  if (waiting_.empty()) {
    if (activate_ && postponed_.empty())
      if (auto set = activated_.set(group.id); !set)
        log::warning(
            fmt::format(
                "{}, so lvmd will activate the volumes of volume group {} again after a restart",
                set.error().message, volume_group_),
            {{log::kVg, volume_group_}});
    stage_ = without_link(group).empty() ? Stage::kDone : Stage::kLinks;
    return std::exchange(changed_, false);
  }
  const std::string id = std::move(waiting_.front());
  waiting_.pop_front();
  const auto lv = std::ranges::find(group.logical_volumes, id, &model::LogicalVolume::id);
  if (lv == group.logical_volumes.end()) return false;
  if (is_skipped(group, *lv)) {
    postponed_.push_back(id);
    return false;
  }
  // Inspect the volume again, because another process may have repaired it.
  for (const Finding& finding : inspect(*lv, executor_.path(lv->name), activate_)) {
    if (!finding.repair) continue;
    const auto repaired = executor_.run(*finding.repair);
    changed_ = true;
    if (!repaired && !lv->is_active()) {
      handle_failed_activation(group, *lv, repaired.error());
      break;
    }
    log::write(repaired ? log::Priority::kNotice : log::Priority::kWarning,
               fmt::format("{} {}: {}", executor_.path(lv->name), finding.what,
                           repaired ? "repaired" : repaired.error().message),
               {{log::kVg, volume_group_}, {log::kLv, lv->name}});
    break;
  }
  return false;
}

void Repair::handle_failed_activation(const model::VolumeGroup& group,
                                      const model::LogicalVolume& lv, const Error& error) {
  // The pool's condition explains this volume and all its other ones.
  if (const auto* const pool = group.find(lv.pool); pool != nullptr && !pool->pool_condition &&
                                                    error.reason == reason::kLvmFailed &&
                                                    !activate_pool(executor_, group, *pool))
    return postponed_.push_back(lv.id);
  recovery_.activation_failed(lv.name, error);
  // Only lock contention is retried repeatedly. A damaged pool needs an administrator.
  if (retried_.insert(lv.id).second || error.code == Code::kAborted) postponed_.push_back(lv.id);
}

void Repair::repair_links(const model::VolumeGroup& group) {
  if (Clock::now() < links_due_) return;
  stage_ = Stage::kDone;
  const std::vector<std::string> names = without_link(group);
  if (names.empty()) return;
  const auto made = executor_.run(lvm::LvmCommand{"vgmknodes"}.operand(volume_group_));
  log::write(
      made ? log::Priority::kNotice : log::Priority::kWarning,
      fmt::format("volume group {}: the symlinks in /dev were missing for {}: {}", volume_group_,
                  listed(names), made ? "lvmd created them" : made.error().message),
      {{log::kVg, volume_group_}, {log::kLv, names.front()}});
}

}  // namespace lvmd::volumes::worker
