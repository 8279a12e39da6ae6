#include "lvmd/admin/host/executor.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include <memory>

#include "lib/base/files.hpp"
#include "lib/base/split.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmd/admin/host/extents.hpp"
#include "lvmd/admin/host/mirrors.hpp"
#include "lvmd/admin/host/programs.hpp"
#include "lvmd/admin/host/repair.hpp"
#include "lvmd/admin/plan/storage_plan.hpp"
#include "lvmd/lvm/state/arrays.hpp"
#include "lvmd/model/lvm_messages.hpp"

namespace lvmd::admin {
namespace {

Status create_loop_file(model::Bytes size) {
  if (::mkdir(kStateDirectory, 0700) != 0 && errno != EEXIST)
    return fail_errno(errno, kStateDirectory);
  const UniqueFd fd{::open(kLoopFile, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
  if (!fd || ::ftruncate(fd.get(), static_cast<off_t>(size.value)) != 0 || ::syncfs(fd.get()) != 0)
    return fail_errno(errno, kLoopFile);
  if (const std::string shortage = loop_file_shortage(); !shortage.empty())
    cli::note("warning: " + shortage);
  return {};
}

Status create_pool(const GroupState& state, const action::CreatePool& pool) {
  ASSIGN_OR_RETURN(const auto size,
                   pool_size(pool.size, state.group.free(), state.group.extent_size));
  return run(state, {{"lvcreate", "--type=thin-pool", "--zero=y", "--addtag", kSetupTag,
                      fmt::format("--size={}b", size.data.value),
                      fmt::format("--poolmetadatasize={}b", size.metadata.value), "--name",
                      pool.name, state.name}});
}

Status forget_group(const GroupState& state) {
  const std::string selection = fmt::format(R"(vg_name="{}")", state.name);
  // A device is open while another one lies on it, so each round removes only the top layer.
  for (std::string before;;) {
    ASSIGN_OR_RETURN(const auto left, cli::query({"dmsetup", "info", "--columns", "--noheadings",
                                                  "--options=name", "--select", selection}));
    if (model::reports_no_devices(left)) break;
    if (left == before)
      return fail(Code::kFailedPrecondition,
                  "some of these devices are in use: {}. Stop their pods, and repeat this command",
                  fmt::join(split(left), ", "));
    before = left;
    static_cast<void>(run({{"dmsetup", "remove", "--retry", "--select", selection + "&&open=0"}}));
  }
  std::error_code ignored;
  std::filesystem::remove("/dev/" + state.name, ignored);
  return state.was_used ? run({{cli::lvmd_program(), "accept-volume-group", state.name}})
                        : Status{};
}

// Marks all other members as diverged, because their superblocks do not always show that they have
// writes which the chosen member lacks.
Status choose_member(const model::Array& array, const std::string& id) {
  for (const model::ArrayMember& other : array.members) {
    if (other.id == id || other.id.empty()) continue;
    const std::string marker = divergence_marker(other.id);
    RETURN_IF_ERROR(write_durably({.path = marker, .temporary = marker + ".new"}, ""));
  }
  return state::record_current_member(array, id);
}

// Runs one action. Its step was just planned from `state`, so each array, PV and volume that the
// action names exists in `state`.
struct Executor {
  const Job& job;
  const GroupState& state;

  Status operator()(const action::Run& each) const { return run(each); }
  Status operator()(const action::Lvm& each) const { return run(state, each); }
  Status operator()(const action::CreateFile& each) const {
    return cli::create_file(each.path, each.text);
  }
  Status operator()(const action::CreateLoopFile& each) const {
    return create_loop_file(each.size);
  }
  Status operator()(const action::ClearDisk& each) const { return clear_disk(each); }
  Status operator()(const action::CreatePool& each) const { return create_pool(state, each); }
  Status operator()(const action::EndMove& /*each*/) const { return end_move(state); }
  Status operator()(const action::MoveExtents& each) const { return move_extents(job.query, each); }
  Status operator()(const action::RequestErasure& each) const {
    return request_erasure(state, each);
  }
  Status operator()(const action::ErasePv& each) const { return erase_pv(state, each); }
  Status operator()(const action::ForgetGroup& /*each*/) const { return forget_group(state); }
  Status operator()(const action::WaitForArray& each) const {
    return wait_for_array(*state.find_array(each.id));
  }
  Status operator()(const action::EraseMember& each) const { return erase_member(state, each); }
  Status operator()(const action::RecordCurrentMember& each) const {
    return choose_member(*state.find_array(each.array), each.member);
  }
  Status operator()(const action::ScrubArray& each) const {
    return scrub_array(*state.find_array(each.id), each.repairs);
  }
  Status operator()(const action::ScrubLegs& each) const { return scrub_legs(state, each); }
  Status operator()(const action::RecordScrub& /*each*/) const { return record_scrub(state); }
  Status operator()(const action::RepairPool& each) const { return repair_pool(state, each); }
  Status operator()(const action::RepairFileSystem& each) const {
    return run_fsck(state, *state.group.find(each.volume), job.passphrase,
                    each.may_discard_log ? FsckMode::kDiscardLog : FsckMode::kKeepLog);
  }
};

struct RunningJob {
  Job job;
  GroupState state;
  Steps confirmed;
  // Nothing has happened since `state` was read.
  bool is_fresh = false;
  std::set<std::string> done{};

  Status read_again() {
    ASSIGN_OR_RETURN(auto now, read_state(job.query));
    if (state.exists && (!now.exists || now.group.id != state.group.id))
      return fail(
          Code::kFailedPrecondition,
          "volume group {} has disappeared or been replaced since the plan: repeat this command",
          state.name);
    state = std::move(now);
    return {};
  }

  Status run_step(std::size_t number) {
    if (!is_fresh) RETURN_IF_ERROR(read_again());
    ASSIGN_OR_RETURN(const auto current, job.plan(state));
    ASSIGN_OR_RETURN(const Step* const step, step_to_run(confirmed, number, current, done));
    is_fresh = step == nullptr;
    if (step == nullptr) {
      cli::note("This step is no longer needed, or its disk has left.");
      return {};
    }
    for (const Action& each : step->actions)
      RETURN_IF_ERROR(std::visit(Executor{job, state}, each));
    done.insert(step->id);
    return {};
  }
};

}  // namespace

Result<std::vector<cli::Step>> prepare(Job job, GroupState state, bool runs_at_once) {
  ASSIGN_OR_RETURN(auto steps, job.plan(state));
  const auto running = std::make_shared<RunningJob>(
      RunningJob{std::move(job), std::move(state), std::move(steps), runs_at_once});
  std::vector<cli::Step> prepared;
  prepared.reserve(running->confirmed.size());
  for (const Step& step : running->confirmed)
    prepared.push_back({step.description,
                        [running, number = prepared.size()] { return running->run_step(number); }});
  return prepared;
}

}  // namespace lvmd::admin
