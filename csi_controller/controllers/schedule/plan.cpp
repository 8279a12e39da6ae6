#include "csi_controller/controllers/schedule/plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "lib/api/backup_location.hpp"
#include "lib/base/parse_number.hpp"

namespace lvmd::controller::backups {
namespace {

// The snapshot controller reports transient errors in the same field as lasting ones.
constexpr std::int64_t kErrorGraceSeconds = 60;
// While its repository is unreachable, a failed backup keeps its snapshot on the node. A claim with
// this many of them gets no new backup, so that the snapshots do not pile up.
constexpr std::ptrdiff_t kMaxUndeleted = 3;

enum class State : std::uint8_t {
  kUnderWay,
  // Its node is dead. The store may have the complete backup, so it is never deleted for that.
  kStalled,
  kFailed,
  kStored,
  // It was stored, but its repository lacks it, or its LogicalVolume does not confirm it.
  kLost,
  kBeingDeleted,
};

// Each of the objects can be missing.
struct Backup {
  const Snapshot* snapshot = nullptr;
  const Content* content = nullptr;
  const Volume* volume = nullptr;
  // What the content has, or is to get.
  Record record{};
  State state = State::kUnderWay;

  [[nodiscard]] bool is_recorded() const { return content != nullptr && content->record; }
  [[nodiscard]] bool was_stored() const {
    return record.is_compared || (snapshot != nullptr && snapshot->is_ready);
  }
  [[nodiscard]] bool is_confirmed() const {
    return volume != nullptr && volume->phase == Volume::Phase::kStored;
  }
  [[nodiscard]] bool lists(const Backup& other) const {
    return std::ranges::contains(volume->listing, api::short_backup_id(other.volume->id));
  }
  // True if its listing is that of the repository in which a restore would look for `older`.
  [[nodiscard]] bool covers(const Backup& older) const {
    const std::string base = api::base_of_repository(volume->repository);
    return !volume->listing.empty() && volume->listing.size() < api::kMaxListedBackups &&
           volume->storage == older.volume->storage &&
           volume->repository == api::relocate_repository(older.volume->repository, base);
  }
};

// Oldest first.
using Backups = std::vector<Backup*>;

State state_of(const Backup& backup, std::int64_t now) {
  using Phase = Volume::Phase;
  const Snapshot* const snapshot = backup.snapshot;
  const Phase phase = backup.volume != nullptr ? backup.volume->phase : Phase::kWithoutBackup;
  const bool is_being_deleted =
      backup.is_recorded() ? backup.content->is_being_deleted : snapshot->is_being_deleted;
  if (is_being_deleted || phase == Phase::kBeingDeleted) return State::kBeingDeleted;
  if (phase == Phase::kStored) return backup.record.is_lost ? State::kLost : State::kStored;
  if (backup.was_stored()) return State::kLost;
  if (phase == Phase::kFailed) return State::kFailed;
  if (phase == Phase::kUnderWay)
    return backup.volume->is_node_dead ? State::kStalled : State::kUnderWay;
  const bool has_error = snapshot == nullptr ||
                         (!snapshot->error.empty() && now - snapshot->time > kErrorGraceSeconds);
  return has_error ? State::kFailed : State::kUnderWay;
}

std::string failure_of(const Backup& backup) {
  if (backup.volume != nullptr && !backup.volume->message.empty()) return backup.volume->message;
  return backup.snapshot != nullptr ? backup.snapshot->error : "its VolumeSnapshot was deleted";
}

std::string describe_stall(const Backup& backup) {
  return fmt::format("{} has failed, because node {} is down", backup.record.snapshot,
                     backup.volume->node);
}

// Returns the backups that count for the retention and the metrics. A backup with a time in the
// future does not count, because a clock was wrong.
Backups counted(Backups backups, std::int64_t now) {
  std::erase_if(backups, [now](const Backup* one) {
    return one->state != State::kStored || one->record.time > now + api::kClockSkewSeconds;
  });
  return backups;
}

template <typename T>
const T* find_in(const std::map<std::string, const T*>& index, const std::string& key) {
  const auto found = index.find(key);
  return found == index.end() ? nullptr : found->second;
}

class Planner {
 public:
  Planner(const Schedule& schedule, const Observed& observed, const Run& run)
      : schedule_(schedule), observed_(observed), run_(run) {}

  Plan plan() && {
    index_objects();
    find_backups();
    for (Backup& backup : backups_) {
      backup.state = state_of(backup, observed_.now);
      by_claim_[backup.record.claim].push_back(&backup);
    }
    for (const Claim& claim : observed_.claims)
      if (claim.is_selected) by_claim_[claim.key];
    for (auto& [key, backups] : by_claim_) {
      // Within a second, the number at the end of the name decides.
      std::ranges::sort(backups, {}, [](const Backup* one) {
        const Record& record = one->record;
        return std::tuple{record.time, record.snapshot.size(), std::string_view{record.snapshot}};
      });
      plan_claim(key, backups);
    }
    return std::move(plan_);
  }

 private:
  void index_objects() {
    for (const Claim& claim : observed_.claims) claims_[claim.key] = &claim;
    for (const Snapshot& snapshot : observed_.snapshots) {
      snapshots_[snapshot.uid] = &snapshot;
      taken_names_.insert(snapshot.namespace_name + "/" + snapshot.name);
    }
    for (const Content& content : observed_.contents) {
      contents_[content.snapshot_uid] = &content;
      handles_.insert(content.handle);
    }
    for (const Volume& volume : observed_.volumes) {
      volumes_[volume.name] = &volume;
      if (volume.phase == Volume::Phase::kStored) stored_[volume.id] = &volume;
      known_ids_.insert(api::short_backup_id(volume.id));
    }
  }

  // csi-snapshotter names the LogicalVolume after the UID of the VolumeSnapshot.
  [[nodiscard]] const Volume* volume_of(const std::string& snapshot_uid) const {
    return find_in(volumes_, "snapshot-" + snapshot_uid);
  }

  void find_backups() {
    for (const Content& content : observed_.contents)
      if (content.record && content.has_label) add_recorded(content);
    for (const Snapshot& snapshot : observed_.snapshots) {
      const Content* const content = find_in(contents_, snapshot.uid);
      if (snapshot.has_label && (content == nullptr || !content->record))
        add_new(snapshot, content);
    }
  }

  void add_recorded(const Content& content) {
    // Objects that were restored have other UIDs, but the same handle.
    const Volume* const stored = find_in(stored_, content.handle);
    const Backup backup{.snapshot = find_in(snapshots_, content.snapshot_uid),
                        .content = &content,
                        .volume = stored != nullptr ? stored : volume_of(content.snapshot_uid),
                        .record = *content.record};
    if (backup.snapshot != nullptr && !backup.snapshot->has_label)
      release(backup, "its VolumeSnapshot has lost the label");
    else
      backups_.push_back(backup);
  }

  void add_new(const Snapshot& snapshot, const Content* content) {
    const auto& namespaces = schedule_.namespaces;
    const Volume* const volume = volume_of(snapshot.uid);
    const bool is_local = volume == nullptr && snapshot.is_ready;
    // The schedule may have had another class under version 0.2.0, which did not record the UID.
    const bool is_older =
        volume != nullptr && volume->claim_uid.empty() && volume->phase == Volume::Phase::kStored;
    const bool has_class = snapshot.snapshot_class == schedule_.snapshot_class || is_older;
    if (is_local || !has_class || snapshot.claim.empty()) return;
    const bool is_in_scope =
        namespaces.empty() || std::ranges::contains(namespaces, snapshot.namespace_name);
    if (!is_in_scope) return;
    backups_.push_back({.snapshot = &snapshot,
                        .content = content,
                        .volume = volume,
                        .record = {.claim = snapshot.claim,
                                   .claim_uid = series_of(snapshot, volume),
                                   .time = snapshot.time,
                                   .snapshot = snapshot.name}});
  }

  // A claim that is created again under the same name starts a new series. Otherwise the backups of
  // its empty volume would make those of the lost volume expire.
  [[nodiscard]] std::string series_of(const Snapshot& snapshot, const Volume* volume) const {
    if (volume != nullptr && !volume->claim_uid.empty()) return volume->claim_uid;
    // Version 0.2.0 did not record the UID. A move changes the volume of a claim.
    const Claim* const claim = find_in(claims_, snapshot.claim);
    const std::string source = volume != nullptr ? volume->source : "";
    const bool is_own =
        claim != nullptr && (source == claim->volume || snapshot.time >= claim->time);
    return is_own ? claim->uid : source;
  }

  void plan_claim(const std::string& key, const Backups& backups) {
    const Claim* const claim = find_in(claims_, key);
    const bool is_selected = claim != nullptr && claim->is_selected;
    Health& health = plan_.health[key];
    health.is_scheduled = is_selected && !claim->is_being_deleted;
    compare_with_store(backups);
    std::map<std::string, Backups> series;
    // NOLINTNEXTLINE(misc-const-correctness): the series has pointers that are not const.
    for (Backup* const backup : backups) series[backup->record.claim_uid].push_back(backup);
    const Backups own = claim != nullptr ? std::move(series[claim->uid]) : Backups{};
    if (claim != nullptr) series.erase(claim->uid);
    for (const auto& [uid, earlier] : series) count_absence(earlier);

    // Nothing else happens to a backup until all records are written.
    const bool is_recorded = write_records(backups);
    if (is_selected) report(*claim, own);
    for (const Backup* const backup : backups)
      if (backup->state == State::kLost) report_loss(*backup);
    if (is_recorded) {
      for (const Backup* const backup : backups) clean_up(*backup, claim);
      for (const auto& [uid, earlier] : series) expire_deleted(earlier);
      if (health.is_scheduled) expire(counted(own, observed_.now));
    }
    if (health.is_scheduled && run_.is_first_pass) start(*claim, own, backups);
  }

  // Only the listing of the newest backup says what the repository has now [C-SCHED-6].
  void compare_with_store(const Backups& backups) {
    const Backups stored = counted(backups, observed_.now);
    if (!stored.empty() && !stored.back()->record.is_compared) {
      find_unknown(*stored.back(), stored.size() > 1 ? stored[stored.size() - 2] : nullptr);
      find_lost(*stored.back(), backups);
      const Volume& newest = *stored.back()->volume;
      const bool has_listing_failed = newest.listing.empty() && !newest.message.empty();
      if (!has_listing_failed) plan_.compared.insert(newest.id);
    }
    for (Backup* const backup : backups)
      if (backup->is_confirmed()) backup->record.is_compared = true;
  }

  void find_unknown(Backup& newest, const Backup* previous) const {
    for (const std::string& id : newest.volume->listing) {
      if (known_ids_.contains(id) || run_.seen.contains(id)) continue;
      const auto has = [&id](const std::vector<std::string>& ids) {
        return std::ranges::contains(ids, id);
      };
      const bool had_object = previous != nullptr && has(previous->volume->listing) &&
                              !has(previous->record.unknown) && !has(previous->record.doubtful);
      (had_object ? newest.record.doubtful : newest.record.unknown).push_back(id);
    }
  }

  void find_lost(const Backup& newest, const Backups& backups) const {
    for (Backup* const other : backups) {
      if (!other->is_confirmed() || !newest.covers(*other)) continue;
      // If `other` lists the newest backup, it began earlier but ended later. It is then missing
      // from the newest listing without being lost.
      other->record.is_lost = !newest.lists(*other) && !other->lists(newest);
      other->state = state_of(*other, observed_.now);
    }
  }

  // Counts how long the claim of a series has been gone. A run adds at most maxAge, so that a clock
  // that jumps ahead cannot use up the time for which its backups are kept [C-SCHED-7].
  void count_absence(const Backups& series) const {
    if (!schedule_.keep_deleted || !run_.is_first_pass) return;
    Record& record = series.back()->record;
    if (record.absent_until != 0)
      record.absent_seconds += std::clamp<std::int64_t>(observed_.now - record.absent_until, 0,
                                                        schedule_.max_age.count());
    record.absent_until = observed_.now;
  }

  // Returns true if no record has to be written [C-SCHED-5].
  bool write_records(const Backups& backups) {
    const std::size_t before = plan_.steps.size();
    for (const Backup* const backup : backups) {
      if (backup->content == nullptr || backup->content->record == backup->record) continue;
      if (backup->state == State::kBeingDeleted) continue;
      Content content = *backup->content;
      if (!content.record) {
        if (backup->volume == nullptr || backup->state == State::kFailed) continue;
        content.is_retained_by_schedule = !content.retains;
        content.has_label = content.retains = true;
      }
      content.record = backup->record;
      add(Step::Kind::kWriteContent, *backup, {}).content = std::move(content);
    }
    return plan_.steps.size() == before;
  }

  void report(const Claim& claim, const Backups& series) {
    const auto started = run_.started.find(claim.key);
    if (started != run_.started.end() &&
        std::ranges::none_of(series, [this](const Backup* one) { return is_own(*one); }))
      plan_.errors.push_back({claim.key, "its VolumeSnapshot was deleted before it was complete"});
    for (const Backup* const backup : series) report_progress(*backup, claim);
    const Backups stored = counted(series, observed_.now);
    if (stored.empty()) return;
    const Backup& newest = *stored.back();
    std::vector<std::string> unknown = newest.record.unknown;
    std::erase_if(unknown, [this](const std::string& id) { return known_ids_.contains(id); });
    Health& health = plan_.health[claim.key];
    health.newest = newest.record.time;
    health.unknown = unknown.size();
    health.is_unindexed = !newest.volume->message.empty();
    if (health.is_unindexed) plan_.notices.push_back({claim.key, newest.volume->message});
    const auto is_uncovered = [&newest](const Backup* one) { return !newest.covers(*one); };
    if (const auto count = std::ranges::count_if(stored, is_uncovered); count != 0)
      plan_.notices.push_back(
          {claim.key, fmt::format("{} of its {} backups were not compared with the store, because "
                                  "its newest backup has no complete listing of their repository. "
                                  "`lvmctl backup catalog` shows whether they exist",
                                  count, stored.size())});
    if (!unknown.empty())
      plan_.errors.push_back(
          {claim.key,
           fmt::format("its repository has backups without an object, which never expire; "
                       "their IDs begin with {}. Create their objects with `lvmctl backup "
                       "export`, or remove them with `lvmctl backup delete`",
                       fmt::join(unknown, ", "))});
  }

  void report_progress(const Backup& backup, const Claim& claim) {
    const auto say = [&](std::vector<Finding>& findings, std::string_view text) {
      findings.push_back({claim.key, fmt::format("{} {}", backup.record.snapshot, text)});
    };
    if (backup.state == State::kFailed && is_own(backup))
      say(plan_.errors, "has failed: " + failure_of(backup));
    if (backup.state == State::kStalled && blocks(backup, claim))
      plan_.errors.push_back({claim.key, describe_stall(backup)});
    if (backup.state == State::kUnderWay && is_overdue(backup))
      say(plan_.errors, "is not complete after maxAge: see the status of its LogicalVolume");
    else if (backup.state == State::kUnderWay)
      say(plan_.notices, is_own(backup) ? "continues after this run"
                                        : "is not complete yet, so the claim was skipped");
    if (!is_own(backup)) return;
    const bool is_stored = backup.state == State::kStored;
    if (is_stored) say(plan_.notices, "is complete");
    if (backup.state == State::kUnderWay ||
        (is_stored && backup.snapshot != nullptr && !backup.snapshot->is_ready))
      plan_.awaits_backup = true;
  }

  void report_loss(const Backup& backup) {
    if (backup.content == nullptr) return;
    ++plan_.health[backup.record.claim].lost;
    const std::string first =
        backup.snapshot == nullptr
            ? ""
            : fmt::format("kubectl -n {} delete volumesnapshot {} && ",
                          backup.snapshot->namespace_name, backup.snapshot->name);
    plan_.errors.push_back(
        {backup.record.claim,
         fmt::format(
             "backup {0} is lost, because {1}. Repair that, or give the backup up: `{3}kubectl "
             "patch volumesnapshotcontent {2} --type merge --patch "
             "'{{\"spec\":{{\"deletionPolicy\":\"Delete\"}}}}' && kubectl delete "
             "volumesnapshotcontent {2}`",
             backup.record.snapshot,
             backup.is_confirmed() ? "its repository does not have it"
                                   : "no LogicalVolume says that it is stored",
             backup.content->name, first)});
  }

  // A VolumeSnapshot that is not ready keeps its claim from being deleted.
  void clean_up(const Backup& backup, const Claim* claim) {
    // A failed snapshot stays until the next run, so that a person can examine it.
    if (backup.state == State::kFailed && !is_own(backup))
      remove(backup, "its backup has failed: " + failure_of(backup));
    // With the policy Delete, the following steps would destroy the backup.
    if (backup.content != nullptr && !backup.content->retains) return;
    if (backup.state == State::kStalled && backup.snapshot != nullptr) {
      delete_snapshot(backup, "its node is down");
      // The claim may be gone by the last pass, whose errors count.
      plan_.refusals.push_back({backup.record.claim, describe_stall(backup)});
    }
    if (backup.state == State::kLost && backup.is_confirmed())
      delete_snapshot(backup, "its repository does not have it");
    if (backup.state == State::kUnderWay && is_overdue(backup) && claim != nullptr &&
        claim->is_being_deleted)
      delete_snapshot(backup, "it is overdue, and its claim is being deleted");
  }

  // Backups expire only after this run has compared a new listing with the objects. Otherwise the
  // store might already have lost the backups that the retention keeps.
  void expire(const Backups& stored) {
    if (stored.empty() || !run_.compared.contains(stored.back()->volume->id)) return;
    std::vector<std::int64_t> times;
    for (const Backup* const backup : stored) times.push_back(backup->record.time);
    for (const std::size_t index : api::expired_backups(times, schedule_.keep, observed_.now))
      remove(*stored[index], "it has expired");
  }

  void expire_deleted(const Backups& series) {
    const auto& limit = schedule_.keep_deleted;
    if (!limit || series.back()->record.absent_seconds < limit->count()) return;
    // The record of the newest backup says how long the claim has been gone, so that backup is
    // removed last.
    const auto stays = [](const Backup* one) { return one->state != State::kBeingDeleted; };
    const auto is_slow = [&](const Backup* one) { return stays(one) && one->snapshot != nullptr; };
    const bool waits = std::any_of(series.begin(), series.end() - 1, is_slow);
    for (const Backup* const backup : series)
      if (stays(backup) && (backup != series.back() || !waits))
        remove(*backup, "its claim was deleted");
  }

  // The VolumeSnapshot is deleted first, and the content in a later pass. The content keeps the
  // policy Retain until then, so the deletion of a tenant's object never destroys a stored backup.
  void remove(const Backup& backup, const std::string& why) {
    const Content* const content = backup.content;
    if (content != nullptr && !content->handle.empty() && handles_.count(content->handle) > 1) {
      plan_.notices.push_back({backup.record.claim, fmt::format("{} stays, because a second "
                                                                "VolumeSnapshotContent names it",
                                                                backup.record.snapshot)});
    } else if (backup.snapshot != nullptr) {
      delete_snapshot(backup, why);
      plan_.awaits_deletion = plan_.awaits_deletion || backup.is_recorded();
    } else if (content->is_retained_by_schedule) {
      add(Step::Kind::kDeleteContent, backup, why);
    } else {
      release(backup, why);
    }
  }

  void delete_snapshot(const Backup& backup, const std::string& why) {
    if (backup.snapshot != nullptr && !backup.snapshot->is_being_deleted)
      add(Step::Kind::kDeleteSnapshot, backup, why);
  }

  void release(const Backup& backup, const std::string& why) {
    add(Step::Kind::kWriteContent, backup, why).content.has_label = false;
  }

  void start(const Claim& claim, const Backups& series, const Backups& of_the_name) {
    if (std::ranges::any_of(series, [&](const Backup* one) { return blocks(*one, claim); })) return;
    const auto is_undeleted = [](const Backup* one) {
      return one->state == State::kBeingDeleted && !one->was_stored();
    };
    if (std::ranges::count_if(series, is_undeleted) >= kMaxUndeleted) {
      plan_.refusals.push_back(
          {claim.key, fmt::format("{} failed backups are still being deleted: see the condition "
                                  "SnapshotDeleteEnsured of their LogicalVolumes",
                                  kMaxUndeleted)});
      return;
    }
    plan_.steps.push_back({.kind = Step::Kind::kCreateSnapshot,
                           .claim = claim.key,
                           .snapshot = next_snapshot(claim, of_the_name)});
  }

  // Concurrent runs choose the same name, so only one of them creates a snapshot.
  Snapshot next_snapshot(const Claim& claim, const Backups& backups) {
    // An object's name has at most 253 characters, including the schedule's name and the number.
    constexpr std::size_t kLongestClaim = 170;
    std::uint64_t number = 0;
    for (const Backup* const backup : backups) {
      const std::string& name = backup->record.snapshot;
      number = std::max<std::uint64_t>(
          number, parse_number<std::uint32_t>(name.substr(name.rfind('-') + 1)).value_or(0));
    }
    const std::size_t slash = claim.key.find('/');
    std::string prefix = claim.key.substr(slash + 1, kLongestClaim);
    if (prefix.ends_with('.')) prefix.pop_back();
    Snapshot snapshot{.namespace_name = claim.key.substr(0, slash), .claim = claim.key};
    do {
      snapshot.name = fmt::format("{}-{}-{}", prefix, schedule_.name, ++number);
    } while (!taken_names_.insert(snapshot.namespace_name + "/" + snapshot.name).second);
    return snapshot;
  }

  // Returns true if the backup keeps the next one from starting. A backup on a dead node no longer
  // does so once the claim has another volume, such as the accepted copy of a move.
  static bool blocks(const Backup& backup, const Claim& claim) {
    return backup.state == State::kUnderWay ||
           (backup.state == State::kStalled && backup.volume->source == claim.volume);
  }

  [[nodiscard]] bool is_own(const Backup& backup) const {
    const auto started = run_.started.find(backup.record.claim);
    return started != run_.started.end() &&
           started->second ==
               (backup.snapshot != nullptr ? backup.snapshot->uid : backup.content->snapshot_uid);
  }

  [[nodiscard]] bool is_overdue(const Backup& backup) const {
    return observed_.now - backup.record.time > schedule_.max_age.count();
  }

  Step& add(Step::Kind kind, const Backup& backup, std::string why) {
    return plan_.steps.emplace_back(
        Step{.kind = kind,
             .claim = backup.record.claim,
             .snapshot = backup.snapshot != nullptr ? *backup.snapshot : Snapshot{},
             .content = backup.content != nullptr ? *backup.content : Content{},
             .why = std::move(why)});
  }

  const Schedule& schedule_;
  const Observed& observed_;
  const Run& run_;
  // Claims by their keys, snapshots and contents by the snapshot's UID, and volumes by their names.
  std::map<std::string, const Claim*> claims_;
  std::map<std::string, const Snapshot*> snapshots_;
  std::map<std::string, const Content*> contents_;
  std::map<std::string, const Volume*> volumes_;
  // By their IDs.
  std::map<std::string, const Volume*> stored_;
  std::set<std::string> taken_names_;
  std::multiset<std::string> handles_;
  std::set<std::string> known_ids_;
  std::vector<Backup> backups_;
  std::map<std::string, Backups> by_claim_;
  Plan plan_;
};

}  // namespace

Plan plan_pass(const Schedule& schedule, const Observed& observed, const Run& run) {
  return Planner{schedule, observed, run}.plan();
}

}  // namespace lvmd::controller::backups
