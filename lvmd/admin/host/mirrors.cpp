#include "lvmd/admin/host/mirrors.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <sstream>
#include <thread>

#include "lib/base/disks.hpp"
#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmd/admin/host/programs.hpp"
#include "lvmd/lvm/state/arrays.hpp"
#include "lvmd/lvm/state/device_stack.hpp"

namespace lvmd::admin {
namespace {

constexpr std::chrono::milliseconds kPollInterval{500};

std::filesystem::path attribute_of(const model::Array& array, const char* name) {
  return state::directory_of(state::device_number_of(array.device)) / "md" / name;
}

Status set_attribute(const model::Array& array, const char* name, std::string_view value) {
  const std::string path = attribute_of(array, name);
  const UniqueFd fd{::open(path.c_str(), O_WRONLY | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, path);
  return write_all(fd.get(), value, path);
}

bool has_all_copies(const model::Array& array) {
  return array.count(model::ArrayMember::State::kInSync) >= array.slots &&
         array.count(model::ArrayMember::State::kRebuilding) == 0;
}

// Returns the array when md has nothing left to do, or an error unless it is complete then.
Result<model::Array> wait_until_idle(const model::Array& before, const std::string& activity) {
  // The number of polls for which an incomplete array may be idle. md begins a copy a moment after
  // the command, and also pauses between two attempts.
  constexpr int kPatience = 20;
  // After the boot, md copies nothing until the first write.
  if (first_line(attribute_of(before, "array_state")) == "read-auto")
    RETURN_IF_ERROR(run(action::Run{{"mdadm", "--readwrite", before.device}}));
  cli::ProgressDisplay progress;
  for (int idle = 0;; std::this_thread::sleep_for(kPollInterval)) {
    const auto arrays = state::read_arrays(before.device);
    if (arrays.empty() || arrays.front().id != before.id)
      return fail(Code::kFailedPrecondition, "array {} has stopped", before.device);
    const model::Array& array = arrays.front();
    idle = array.action == model::Array::Action::kIdle ? idle + 1 : 0;
    if (idle > 1 && has_all_copies(array)) return array;
    if (idle > kPatience)
      return fail(Code::kFailedPrecondition, "md has stopped, and the kernel's log says why: {}",
                  examine(arrays).message);
    const std::uint64_t total = array.member_size.value;
    if (const auto share = progress_of(array))
      progress.update(activity, static_cast<std::uint64_t>(*share * static_cast<double>(total)),
                      total);
  }
}

Status compare_copies(const model::Array& array, const char* action) {
  RETURN_IF_ERROR(wait_until_idle(array, "waiting for " + array.device));
  // An interrupted check leaves its position here.
  RETURN_IF_ERROR(set_attribute(array, "sync_min", "0"));
  RETURN_IF_ERROR(set_attribute(array, "sync_action", action));
  RETURN_IF_ERROR(wait_until_idle(array, fmt::format("{} {}", action, array.device)));
  if (first_line(attribute_of(array, "sync_min")) == "0") return {};
  return fail(Code::kFailedPrecondition, "the {} of array {} was interrupted: repeat this command",
              action, array.device);
}

struct LegComparison {
  std::uint64_t size = 0;
  std::uint64_t mismatches = 0;
};

// Returns when the kernel neither copies nor compares the legs. The result is empty if the LV has
// been removed.
Result<LegComparison> wait_for_legs(const GroupState& state, const std::string& name,
                                    const std::string& activity) {
  for (cli::ProgressDisplay progress;; std::this_thread::sleep_for(4 * kPollInterval)) {
    ASSIGN_OR_RETURN(
        const auto rows,
        lvm_report(state, {"lvs", "--all", "--select=lv_name=" + name, state.name},
                   "lv_size,sync_percent,raid_sync_action,lv_health_status,raid_mismatch_count"));
    if (rows.empty()) return LegComparison{};
    const ReportRow& row = rows[0];
    const std::string& sync_action = row[2];
    if (sync_action.empty()) return LegComparison{};
    const std::string& health = row[3];
    if (health == "partial" || health.starts_with("refresh"))
      return fail(Code::kFailedPrecondition, "a leg of {} has failed: see `lvmctl status`",
                  state.path_of(name));
    const std::uint64_t size = number_of(row[0]);
    const double share = parse_number<double>(row[1]).value_or(0) / 100;
    const std::string& mismatch_count = row[4];
    if (sync_action == "idle" && share >= 1) return LegComparison{size, number_of(mismatch_count)};
    progress.update(activity, static_cast<std::uint64_t>(share * static_cast<double>(size)), size);
  }
}

// Returns the number of sectors that differ.
Result<std::uint64_t> compare_legs(const GroupState& state, const std::string& name,
                                   const std::string& action) {
  for (;;) {
    ASSIGN_OR_RETURN(const auto before, wait_for_legs(state, name, "waiting for " + name));
    const Status started = run(state, {{"lvchange", "--syncaction", action, state.path_of(name)}});
    ASSIGN_OR_RETURN(const auto after,
                     wait_for_legs(state, name, fmt::format("{} {}", action, name)));
    if (after.size == 0) return 0;
    // An expansion ends the comparison early.
    if (after.size != before.size) continue;
    RETURN_IF_ERROR(started);
    return after.mismatches;
  }
}

// Gives the volume group one tag for each value, and removes its other tags with this prefix.
Status set_group_tags(const GroupState& state, std::string_view prefix,
                      const std::set<std::string>& values) {
  std::vector<std::string> changes;
  changes.reserve(values.size());
  for (const std::string& value : values)
    changes.push_back(fmt::format("--addtag={}{}", prefix, value));
  for (const std::string& tag : state.group.tags)
    if (tag.starts_with(prefix) && !values.contains(tag.substr(prefix.size())))
      changes.push_back("--deltag=" + tag);
  if (changes.empty()) return {};
  changes.insert(changes.begin(), {"vgchange", state.name});
  return run(state, {changes});
}

}  // namespace

std::optional<double> progress_of(const model::Array& array) {
  // "DONE / ALL", "none" or "delayed".
  std::istringstream words{first_line(attribute_of(array, "sync_completed"))};
  double done = 0;
  double all = 0;
  if (char slash = 0; !(words >> done >> slash >> all) || all <= 0) return std::nullopt;
  return done / all;
}

Status wait_for_array(const model::Array& array) {
  // A check can take hours, and md copies nothing meanwhile.
  if (array.action == model::Array::Action::kCheck)
    RETURN_IF_ERROR(set_attribute(array, "sync_action", "idle"));
  RETURN_IF_ERROR(wait_until_idle(array, "copying"));
  return {};
}

Status scrub_array(const model::Array& array, bool repairs) {
  if (repairs) RETURN_IF_ERROR(compare_copies(array, "repair"));
  return compare_copies(array, "check");
}

Status scrub_legs(const GroupState& state, const action::ScrubLegs& scrub) {
  std::set<std::string> differing;
  for (const std::string& name : scrub.volumes) {
    if (scrub.repairs) RETURN_IF_ERROR(compare_legs(state, name, "repair"));
    ASSIGN_OR_RETURN(const auto sectors, compare_legs(state, name, "check"));
    if (sectors != 0) differing.insert(state.owner_of(name)->id);
  }
  return set_group_tags(state, kMismatchTag, differing);
}

Status record_scrub(const GroupState& state) {
  return set_group_tags(state, kScrubbedTag, {std::to_string(std::time(nullptr))});
}

}  // namespace lvmd::admin
