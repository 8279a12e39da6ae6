#include "reconciler/stores/directory/directory_store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <ranges>
#include <utility>

#include "lib/api/names.hpp"
#include "lib/base/log.hpp"
#include "reconciler/stores/directory/catalog.hpp"
#include "reconciler/stores/directory/directory_monitor.hpp"
#include "reconciler/stores/directory/files.hpp"
#include "reconciler/stores/directory/state_directory.hpp"
#include "reconciler/stores/directory/status_file.hpp"

namespace lvmd::reconciler::directory {
namespace {

// Logs a failed write. The write is not critical, and the next poll retries it.
bool saved(const Status& status) {
  if (!status) log::error(describe(status.error()));
  return status.has_value();
}

std::vector<Key> differences(const std::map<Key, LogicalVolume>& before,
                             const std::map<Key, LogicalVolume>& after) {
  std::vector<Key> keys;
  for (const auto& [key, object] : before)
    if (!after.contains(key)) keys.push_back(key);
  for (const auto& [key, object] : after)
    if (const auto old = before.find(key); old == before.end() || old->second != object)
      keys.push_back(key);
  return keys;
}

class WatchedDirectory final : public DirectoryStore {
 public:
  WatchedDirectory(DirectoryOptions options, Now now, StateDirectory directory, StateContents state,
                   DirectoryIdentity identity, std::string owner)
      : options_(std::move(options)),
        now_(std::move(now)),
        directory_(std::move(directory)),
        state_(std::move(state)),
        trust_(options_.directory, identity, count_recorded(state_)),
        owner_(std::move(owner)) {}
  WatchedDirectory(const WatchedDirectory&) = delete;
  WatchedDirectory& operator=(const WatchedDirectory&) = delete;
  ~WatchedDirectory() override { stop(); }

  Status start(Changed changed) override {
    changed_ = std::move(changed);
    ASSIGN_OR_RETURN(monitor_, DirectoryMonitor::start(
                                   options_.directory, [this] { notify(poll()); },
                                   [this] { return next_due(); }));
    return {};
  }

  void stop() override { monitor_.reset(); }

  bool is_ready() const override {
    const std::lock_guard lock{mutex_};
    return directory_status_ && directory_status_->untrusted_reason.empty();
  }

  std::vector<Key> keys() const override {
    const std::lock_guard lock{mutex_};
    const auto keys = std::views::keys(catalog_.objects);
    return {keys.begin(), keys.end()};
  }

  // An unusable record hides the name of its volume [R-REC-5].
  std::optional<std::vector<VolumeReference>> volume_references() const override {
    const std::lock_guard lock{mutex_};
    if (!directory_status_ || !directory_status_->untrusted_reason.empty() ||
        !state_.broken_records.empty())
      return std::nullopt;
    std::vector<VolumeReference> references;
    for (const auto& [key, record] : state_.records) {
      LogicalVolume object;
      if (const auto status = state_.statuses.find(key); status != state_.statuses.end())
        object.status = status->second;
      references.push_back(
          {.key = key,
           .volume_id = record.uid,
           .device_class = record.device_class,
           .vg_name = {},
           .has_volume = record.created && !record.removing && !may_lack_volume(object)});
    }
    return references;
  }

  // The records are read from disk again, because a volume without a record may be removed.
  Result<std::set<std::string>> all_volume_names() override {
    const std::lock_guard lock{mutex_};
    ASSIGN_OR_RETURN(auto state, directory_.load());
    if (!state.broken_records.empty()) return std::unexpected(state.broken_records.begin()->second);
    std::set<std::string> names;
    for (const auto* const records : {&state.records, &state_.records})
      for (const auto& [key, record] : *records) names.insert(record.uid);
    return names;
  }

  Result<std::vector<LogicalVolume>> dependents_of(const LogicalVolume& source) override {
    const std::lock_guard lock{mutex_};
    return find_dependents(catalog_, state_, source);
  }

  std::string owner() const override { return owner_; }

  std::optional<LogicalVolume> get(const Key& key) const override {
    const std::lock_guard lock{mutex_};
    const auto object = catalog_.objects.find(key);
    if (object == catalog_.objects.end()) return std::nullopt;
    return object->second;
  }

  // The catalog is current, because the monitor reads every change of the directory immediately.
  Result<LogicalVolume> reread(const Key& key) override {
    const std::lock_guard lock{mutex_};
    return current(key);
  }

  Result<LogicalVolume> add_finalizer(const LogicalVolume& volume) override {
    const std::lock_guard lock{mutex_};
    auto object = current(volume.key);
    if (!object) return object;
    if (object->has_finalizer) {
      if (volume.restore_from.empty() || volume.restore_from == object->restore_from) return object;
      Record decided = state_.records.at(volume.key);
      decided.restore_from = volume.restore_from;
      return object_with(std::move(decided));
    }
    ASSIGN_OR_RETURN(auto uid, random_uuid());
    return object_with({.key = volume.key,
                        .uid = std::move(uid),
                        .device_class = volume.spec.device_class,
                        .restore_from = volume.restore_from,
                        .encryption = volume.spec.attributes.encryption});
  }

  // [R-DEL-4, R-REC-3]
  Result<LogicalVolume> begin_removal(const LogicalVolume& volume) override {
    std::vector<Key> others;
    Result<LogicalVolume> result =
        fail(Code::kAborted, "the removal of {} is no longer requested", to_string(volume.key));
    {
      const std::lock_guard lock{mutex_};
      const auto before = catalog_.objects;
      read();
      others = differences(before, catalog_.objects);
      const auto record = state_.records.find(volume.key);
      const auto object = current(volume.key);
      if (object && object->removal_wanted && record != state_.records.end()) {
        Record removing = record->second;
        removing.removing = true;
        result = object_with(std::move(removing));
      }
    }
    notify(others);
    return result;
  }

  Result<LogicalVolume> write_status(const LogicalVolume& volume,
                                     const VolumeStatus& status) override {
    const std::lock_guard lock{mutex_};
    const auto record = state_.records.find(volume.key);
    const bool has_record = record != state_.records.end();
    // A volume that was created is recorded even if the document was removed meanwhile.
    if (!has_record && !catalog_.objects.contains(volume.key)) return current(volume.key);
    if (has_record && !status.volume_id.empty() && !record->second.created) {  // [R-REC-3]
      Record created = record->second;
      created.created = true;
      RETURN_IF_ERROR(save(created));
    }
    RETURN_IF_ERROR(save(volume.key, status));
    rebuild();
    return current(volume.key);
  }

  // The record is removed last, so that the removal is finished after a crash [R-DEL-7].
  Status remove_finalizer(const LogicalVolume& volume) override {
    const Key& key = volume.key;
    bool has_document = false;
    {
      const std::lock_guard lock{mutex_};
      has_document = std::ranges::any_of(
          reading_.manifests, [&](const Manifest& manifest) { return manifest.object.key == key; });
      const VolumeStatus removed{.message = is_abandoned(volume) ? "abandoned: the volume is kept"
                                                                 : "removed"};
      Status written = has_document ? directory_.save_status(key, "", removed)  // [R-DEL-1]
                                    : directory_.remove_status(key);
      if (!written) return written;
      RETURN_IF_ERROR(directory_.remove_record(key));
      state_.records.erase(key);
      state_.statuses.erase(key);
      if (has_document) state_.statuses[key] = removed;
      rebuild();
    }
    // A document that was added again meanwhile is a new object [R-REC-4].
    if (has_document) notify({key});
    return {};
  }

  // The log and the status already have the message.
  void record_event(const LogicalVolume& /*object*/, const Event& /*event*/) override {}
  // No scheduler chooses nodes here.
  Status publish(const Capacity& /*capacity*/) override { return {}; }

  std::vector<Key> poll() override {
    const std::lock_guard lock{mutex_};
    const auto before = catalog_.objects;
    read();
    return differences(before, catalog_.objects);
  }

  Time next_due() const override {
    const std::lock_guard lock{mutex_};
    return catalog_.next_due.value_or(Time::max());
  }

 private:
  // All private functions except notify() require the lock.

  void read() {
    reading_ = read_directory(options_.directory);
    DirectoryStatus status{.untrusted_reason = trust_.evaluate(
                               reading_, count_wanted(reading_, state_, options_.node_name)),
                           .problems = reading_.problems};
    if (status.untrusted_reason.empty() && trust_.can_add_birth_time(reading_) &&
        saved(directory_.save_directory_record(reading_.identity)))
      trust_.set_identity(reading_.identity);
    problem_log_.report(reading_, status);
    removal_blocker_ = status.untrusted_reason;
    if (removal_blocker_.empty() && !status.problems.empty())
      removal_blocker_ = fmt::format("{} cannot be read: {}", status.problems.front().name,
                                     status.problems.front().message);
    if (directory_status_ != status && saved(directory_.save_directory_status(status)))
      directory_status_ = std::move(status);
    rebuild();
    write_missing();
    if (removal_blocker_.empty()) remove_stale();
  }

  void rebuild() {
    catalog_ = make_catalog(reading_, state_,
                            {.node_name = options_.node_name,
                             .delete_after = options_.delete_after,
                             .now = now_(),
                             .removal_blocker = removal_blocker_},
                            missing_since_);
  }

  void write_missing() {
    for (const auto& [key, message] : catalog_.missing) {
      VolumeStatus status = state_.statuses[key];
      if (status.message == message) continue;
      status.message = message;
      log::notice(fmt::format("{}: {}", to_string(key), message));
      saved(save(key, status));
    }
  }

  void remove_stale() {
    for (const Key& key : stale_statuses(reading_, state_))
      if (saved(directory_.remove_status(key))) state_.statuses.erase(key);
  }

  Status save(Record record) {
    RETURN_IF_ERROR(directory_.save_record(record));
    const Key key = record.key;
    state_.records[key] = std::move(record);
    return {};
  }

  // Saves the record and returns the updated object.
  Result<LogicalVolume> object_with(Record record) {
    const Key key = record.key;
    RETURN_IF_ERROR(save(std::move(record)));
    rebuild();
    return current(key);
  }

  Status save(const Key& key, const VolumeStatus& status) {
    const auto record = state_.records.find(key);
    const std::string uid = record == state_.records.end() ? "" : record->second.uid;
    RETURN_IF_ERROR(directory_.save_status(key, uid, status));
    state_.statuses[key] = status;
    return {};
  }

  Result<LogicalVolume> current(const Key& key) const {
    const auto object = catalog_.objects.find(key);
    if (object == catalog_.objects.end())
      return fail(Code::kNotFound, "the manifest of {} was removed", to_string(key));
    return object->second;
  }

  void notify(const std::vector<Key>& keys) const {
    if (!changed_) return;
    for (const Key& key : keys) changed_(key);
  }

  const DirectoryOptions options_;
  const Now now_;
  mutable std::mutex mutex_;
  StateDirectory directory_;
  StateContents state_;
  DirectoryTrust trust_;
  const std::string owner_;
  ProblemLog problem_log_;
  DirectoryScan reading_;
  std::optional<DirectoryStatus> directory_status_;
  std::string removal_blocker_;
  MissingSince missing_since_;
  Catalog catalog_;
  Changed changed_;
  std::unique_ptr<DirectoryMonitor> monitor_;
};

}  // namespace

Result<std::unique_ptr<DirectoryStore>> DirectoryStore::open(DirectoryOptions options, Now now) {
  ASSIGN_OR_RETURN(auto directory, StateDirectory::open(options.state_directory));
  RETURN_IF_ERROR(check_distinct(options.directory, options.state_directory));
  ASSIGN_OR_RETURN(auto state, directory.load());
  ASSIGN_OR_RETURN(auto identity, directory.directory_record());
  if (!identity) {
    ASSIGN_OR_RETURN(const auto made, register_manifest_directory(options.directory, directory));
    identity = made;
  }
  ASSIGN_OR_RETURN(auto owner, directory.owner_id(options.node_name));
  return std::make_unique<WatchedDirectory>(std::move(options), std::move(now),
                                            std::move(directory), std::move(state), *identity,
                                            "directory/" + owner);
}

}  // namespace lvmd::reconciler::directory
