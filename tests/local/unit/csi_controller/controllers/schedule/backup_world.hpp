// A cluster with one claim and one repository, on which the planner of a schedule runs. Its
// controllers follow the deletion policies, as
// tests/kubernetes/cluster/backups/long_backup_losses.py shows the real ones to do.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "csi_controller/controllers/schedule/plan.hpp"
#include "lib/api/transfer.hpp"

namespace lvmd::controller::backups::test {

inline constexpr std::int64_t kHour = 3600;
inline constexpr std::int64_t kDay = 24 * kHour;

struct BackupWorld {
  using Phase = Volume::Phase;

  Schedule schedule{.name = "nightly",
                    .selector = "backup=nightly",
                    .snapshot_class = "stored",
                    .keep = {.last = 2},
                    .max_age = std::chrono::hours{26}};
  // What etcd has.
  Observed objects{.now = 1'800'000'000};
  // The IDs in the repository, and those that were deleted from it.
  std::vector<std::string> store;
  std::vector<std::string> destroyed;
  // The address that new backups get.
  std::string repository = "s3:https://store/bucket/shop/data";
  // If set, new backups have this error instead of a listing.
  std::string listing_error;
  // What becomes of a backup that is under way.
  Phase outcome = Phase::kStored;
  bool is_node_dead = false;
  bool class_retains = false;
  int serial = 0;

  BackupWorld() { create_claim(); }

  void create_claim() {
    const std::string uid = new_id();
    objects.claims = {{.key = "shop/data",
                       .uid = uid,
                       .volume = "pvc-" + uid,
                       .time = objects.now,
                       .is_selected = true}};
  }

  // Returns its UID, which is also the ID of its backup.
  std::string create_snapshot(const std::string& name, const std::string& snapshot_class) {
    const std::string uid = new_id();
    const Claim& claim = objects.claims.front();
    const bool is_online = snapshot_class != "local";
    objects.snapshots.push_back({.namespace_name = "shop",
                                 .name = name,
                                 .uid = uid,
                                 .claim = claim.key,
                                 .snapshot_class = snapshot_class,
                                 .time = objects.now,
                                 .has_label = true,
                                 .is_ready = !is_online});
    objects.contents.push_back(
        {.name = uid, .snapshot_uid = uid, .handle = uid, .retains = class_retains});
    if (is_online)
      objects.volumes.push_back({.name = "snapshot-" + uid,
                                 .id = uid,
                                 .source = claim.volume,
                                 .claim_uid = claim.uid,
                                 .node = "n1",
                                 .storage = snapshot_class,
                                 .repository = repository});
    return uid;
  }

  // NOLINTNEXTLINE(performance-unnecessary-value-param): the argument may be part of the snapshot.
  void delete_snapshot(std::string uid) {
    std::erase_if(objects.snapshots, [&](const Snapshot& one) { return one.uid == uid; });
    const auto content = std::ranges::find(objects.contents, uid, &Content::snapshot_uid);
    if (content != objects.contents.end() && !content->retains) destroy(uid);
  }

  void delete_namespace() {
    while (!objects.snapshots.empty()) delete_snapshot(objects.snapshots.front().uid);
    objects.claims.clear();
  }

  void let_node_work() {
    for (Volume& volume : objects.volumes) {
      volume.is_node_dead = is_node_dead;
      if (volume.phase != Phase::kUnderWay || is_node_dead) continue;
      volume.phase = outcome;
      if (outcome != Phase::kStored) continue;
      if (volume.storage == "stored" && !has(volume.id)) store.push_back(volume.id);
      volume.message = listing_error;
      if (listing_error.empty())
        for (const std::string& id : store) volume.listing.push_back(api::short_backup_id(id));
      for (Snapshot& snapshot : objects.snapshots)
        if (snapshot.uid == volume.id) snapshot.is_ready = true;
    }
  }

  // Runs a job, which is killed after that many steps. Returns its errors.
  std::string run(int steps = std::numeric_limits<int>::max()) {
    std::string errors;
    for (Run job;; job.is_first_pass = false) {
      for (const Volume& volume : objects.volumes) job.seen.insert(api::short_backup_id(volume.id));
      const Plan plan = plan_pass(schedule, objects, job);
      job.compared.insert(plan.compared.begin(), plan.compared.end());
      for (const Finding& refusal : plan.refusals) errors += refusal.text;
      for (const Step& step : plan.steps) {
        if (steps-- == 0) return "killed";
        execute(step, job);
      }
      let_node_work();
      if (!plan.steps.empty()) continue;
      for (const Finding& error : plan.errors) errors += error.text;
      return errors;
    }
  }

  std::string run_next_day() {
    objects.now += kDay;
    return run();
  }

  [[nodiscard]] Health health() const {
    return plan_pass(schedule, objects, {}).health["shop/data"];
  }
  [[nodiscard]] bool has(const std::string& id) const { return std::ranges::contains(store, id); }

 private:
  std::string new_id() { return fmt::format("{:08x}-uid", ++serial); }

  void destroy(const std::string& id) {
    std::erase_if(objects.contents, [&](const Content& one) { return one.name == id; });
    std::erase_if(objects.volumes, [&](const Volume& one) { return one.id == id; });
    if (std::erase(store, id) != 0) destroyed.push_back(id);
  }

  void execute(const Step& step, Run& job) {
    switch (step.kind) {
      case Step::Kind::kCreateSnapshot:
        job.started[step.claim] = create_snapshot(step.snapshot.name, schedule.snapshot_class);
        break;
      case Step::Kind::kDeleteSnapshot:
        delete_snapshot(step.snapshot.uid);
        break;
      case Step::Kind::kWriteContent:
        *std::ranges::find(objects.contents, step.content.name, &Content::name) = step.content;
        break;
      case Step::Kind::kDeleteContent:
        destroy(step.content.name);
        break;
    }
  }
};

}  // namespace lvmd::controller::backups::test
