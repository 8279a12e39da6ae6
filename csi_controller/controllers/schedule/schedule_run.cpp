#include "csi_controller/controllers/schedule/schedule_run.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <ranges>
#include <set>
#include <thread>

#include "csi_controller/controllers/schedule/observation.hpp"
#include "lib/base/log.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/snapshot_json.hpp"

namespace lvmd::controller {
namespace {

using backups::Step;
using RunClock = std::chrono::steady_clock;

// One slow backup must not delay the next backups of the other claims for long.
constexpr std::chrono::minutes kLongestWait{10};
// A VolumeSnapshot from which a claim is being restored can stay for hours.
constexpr std::chrono::seconds kLongestDeletion{30};
constexpr std::chrono::seconds kPollInterval{2};
// A run spends at most about a tenth of its time on the lists of a large cluster.
constexpr int kPauseFactor = 10;

class ScheduleRun {
 public:
  ScheduleRun(kube::HttpClient& http, api::Group group, const Schedule& schedule)
      : http_(http), group_(group), schedule_(schedule) {}

  Status run() {
    RETURN_IF_ERROR(check_class());
    const auto deadline = RunClock::now() + kLongestWait;
    auto changed_at = RunClock::now();
    for (;; run_.is_first_pass = false) {
      const auto began = RunClock::now();
      ASSIGN_OR_RETURN(const auto observed, backups::observe(http_, group_, schedule_));
      const auto pause =
          std::max<RunClock::duration>(kPollInterval, kPauseFactor * (RunClock::now() - began));
      for (const backups::Volume& volume : observed.volumes)
        run_.seen.insert(api::short_backup_id(volume.id));
      const backups::Plan plan = plan_pass(schedule_, observed, run_);
      run_.compared.insert(plan.compared.begin(), plan.compared.end());
      for (const backups::Finding& refusal : plan.refusals) report(refusal);
      const bool has_changed = execute(plan.steps);
      const auto now = RunClock::now();
      if (has_changed) changed_at = now;
      const bool waits =
          plan.awaits_backup || (plan.awaits_deletion && now < changed_at + kLongestDeletion);
      if (now > deadline || (!has_changed && !waits)) return end(plan);
      if (!has_changed) std::this_thread::sleep_for(pause);
    }
  }

 private:
  // [C-SCHED-4]
  Status check_class() {
    const std::string& name = schedule_.snapshot_class;
    const auto body = kube::body_of(http_.send(
        {.path = fmt::format("{}/volumesnapshotclasses/{}", backups::kSnapshotApi, name)}));
    if (!body && body.error().code == Code::kNotFound)
      return fail(Code::kFailedPrecondition,
                  "VolumeSnapshotClass {} does not exist: create it, or correct snapshotClass of "
                  "schedule {}",
                  name, schedule_.name);
    RETURN_IF_ERROR(body);
    ASSIGN_OR_RETURN(const auto found, kube::parse_snapshot_class(*body));
    if (found.mode == api::kOnlineMode) return {};
    return fail(Code::kFailedPrecondition,
                "VolumeSnapshotClass {} makes no backups, because its snapshots stay on the node: "
                "schedule {} needs a class with the parameter topolvm.io/snapshotMode: online",
                name, schedule_.name);
  }

  // Returns true if the objects have changed, so that another pass is due.
  bool execute(const std::vector<Step>& steps) {
    bool has_changed = false;
    std::set<std::string> halted;
    for (const Step& step : steps) {
      if (halted.contains(step.claim) && step.kind != Step::Kind::kCreateSnapshot) continue;
      const Status done = execute(step);
      if (!done) halted.insert(step.claim);
      // Another run or a controller was faster.
      const bool is_outdated =
          !done && step.kind != Step::Kind::kCreateSnapshot && done.error().code == Code::kNotFound;
      if (done || is_outdated || done.error().code == Code::kAborted)
        has_changed = true;
      else
        report({step.claim, done.error().message});
    }
    return has_changed;
  }

  Status execute(const Step& step) {
    const backups::Snapshot& snapshot = step.snapshot;
    const backups::Content& content = step.content;
    const std::string snapshots = fmt::format("{}/namespaces/{}/volumesnapshots",
                                              backups::kSnapshotApi, snapshot.namespace_name);
    const std::string path =
        fmt::format("{}/volumesnapshotcontents/{}", backups::kSnapshotApi, content.name);
    std::string done;
    switch (step.kind) {
      case Step::Kind::kCreateSnapshot:
        return create(snapshots, snapshot);
      case Step::Kind::kDeleteSnapshot:
        RETURN_IF_ERROR(remove(snapshots + "/" + snapshot.name, snapshot.uid));
        done = "deleted " + snapshot.name;
        break;
      case Step::Kind::kWriteContent:
        RETURN_IF_ERROR(send("PATCH", path, content_patch(content, schedule_)));
        done = fmt::format("left {} to its owner", content.name);
        break;
      case Step::Kind::kDeleteContent:
        RETURN_IF_ERROR(send("PATCH", path, deletion_patch(content)));
        RETURN_IF_ERROR(remove(path, content.uid));
        done = fmt::format("deleted {} and its backup", content.name);
        break;
    }
    if (!step.why.empty())
      log::notice(fmt::format("claim {}: {}, because {}", step.claim, done, step.why));
    return {};
  }

  // csi-snapshotter deletes only a content that has this annotation of the snapshot controller.
  static nlohmann::json deletion_patch(const backups::Content& content) {
    return {{"metadata",
             {{"resourceVersion", content.resource_version},
              {"annotations",
               {{"snapshot.storage.kubernetes.io/volumesnapshot-being-deleted", "yes"}}}}},
            {"spec", {{"deletionPolicy", "Delete"}}}};
  }

  Status create(const std::string& path, const backups::Snapshot& snapshot) {
    const std::string claim = snapshot.claim.substr(snapshot.claim.find('/') + 1);
    const nlohmann::json object{
        {"apiVersion", "snapshot.storage.k8s.io/v1"},
        {"kind", "VolumeSnapshot"},
        {"metadata",
         {{"name", snapshot.name}, {"labels", {{backups::kScheduleLabel, schedule_.name}}}}},
        {"spec",
         {{"volumeSnapshotClassName", schedule_.snapshot_class},
          {"source", {{"persistentVolumeClaimName", claim}}}}}};
    ASSIGN_OR_RETURN(const auto body, send("POST", path, object));
    ASSIGN_OR_RETURN(const auto created, kube::parse_response(body));
    run_.started[snapshot.claim] = kube::string_member(kube::member(created, "metadata"), "uid");
    log::notice(fmt::format("claim {}: created {}", snapshot.claim, snapshot.name));
    return {};
  }

  Result<std::string> remove(const std::string& path, const std::string& uid) {
    return send("DELETE", path, {{"preconditions", {{"uid", uid}}}});
  }

  Result<std::string> send(const char* method, const std::string& path,
                           const nlohmann::json& body) {
    return kube::body_of(http_.send({.method = method, .path = path, .body = kube::to_body(body)}));
  }

  void report(const backups::Finding& error) {
    if (errors_[error.claim].insert(error.text).second)
      log::error(fmt::format("claim {}: {}", error.claim, error.text));
  }

  Status end(const backups::Plan& plan) {
    if (std::ranges::none_of(plan.health, [](const auto& one) { return one.second.is_scheduled; }))
      log::warning(fmt::format("no bound claim has the labels {}", schedule_.selector));
    for (const backups::Finding& notice : plan.notices)
      log::notice(fmt::format("claim {}: {}", notice.claim, notice.text));
    for (const backups::Finding& error : plan.errors) report(error);
    if (errors_.empty()) return {};
    return fail(Code::kUnavailable, "schedule {} has failed for the claims {}", schedule_.name,
                fmt::join(std::views::keys(errors_), ", "));
  }

  kube::HttpClient& http_;
  api::Group group_;
  const Schedule& schedule_;
  backups::Run run_;
  // By the key of the claim.
  std::map<std::string, std::set<std::string>> errors_;
};

}  // namespace

Status run_schedule(kube::HttpClient& http, api::Group group, const Schedule& schedule) {
  return ScheduleRun{http, group, schedule}.run();
}

}  // namespace lvmd::controller
