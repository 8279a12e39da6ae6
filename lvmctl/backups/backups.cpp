#include "lvmctl/backups/backups.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <ctime>
#include <map>
#include <thread>

#include "lib/api/names.hpp"
#include "lib/base/files.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/this_process.hpp"
#include "lib/base/timestamp.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/volumes/volumes.hpp"

namespace lvmd::cli {
namespace {

std::string replace_all(std::string text, std::string_view from, std::string_view to) {
  for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size()))
    text.replace(at, from.size(), to);
  return text;
}

constexpr std::string_view kRestorePrefix = "lvmctl-";

// lvmd skips a backup whose id is in the repository, so hosts that share one need different ids.
std::string new_backup_id(const Volume& volume) {
  constexpr std::size_t kMaxName = 40;
  std::string name = volume.status.claim().empty() ? volume.name() : volume.status.claim();
  std::ranges::replace_if(name, [](char c) { return c == '/' || c == '+'; }, '_');
  if (name.starts_with('.')) name.front() = '_';
  return fmt::format("{}-{:%Y%m%d-%H%M%S}-{}", name.substr(0, kMaxName),
                     fmt::gmtime(std::time(nullptr)), new_uuid().substr(0, 6));
}

// Hosts can share a repository and the names of their volumes, and often have the same host name.
std::string this_host() {
  const std::string id = first_line("/etc/machine-id");
  return (id.empty() ? host_name() : id) + "/";
}

std::string source_of(const Volume& volume) {
  return this_host() + volume.volume_group + "/" + volume.name();
}

// Returns the scheduled backups of this host, oldest first, by their schedule and their volume.
std::map<std::pair<std::string, std::string>, std::vector<v1::Backup>> scheduled_series(
    std::vector<v1::Backup> backups, const std::string& schedule) {
  std::ranges::stable_sort(backups, {},
                           [](const v1::Backup& one) { return parse_time(one.time()); });
  std::map<std::pair<std::string, std::string>, std::vector<v1::Backup>> series;
  const std::string host = this_host();
  for (v1::Backup& backup : backups) {
    if (backup.schedule().empty()) continue;
    if (!schedule.empty() && backup.schedule() != schedule) continue;
    if (!backup.source().starts_with(host) || !parse_time(backup.time())) continue;
    series[{backup.schedule(), backup.source()}].push_back(std::move(backup));
  }
  return series;
}

std::string mode_name(v1::Mode mode) { return mode == v1::MODE_BLOCKS ? "blocks" : "files"; }

std::string time_of(const v1::Backup& backup) {
  std::string time = backup.time().substr(0, std::string_view{"2006-01-02T15:04:05"}.size());
  std::ranges::replace(time, 'T', ' ');
  return time;
}

Json backup_json(const v1::Backup& backup) {
  return {{"id", backup.id()},
          {"time", backup.time()},
          {"sizeBytes", usable_bytes(backup)},
          {"encrypted", backup.encrypted()},
          {"mode", mode_name(backup.mode())},
          {"content", backup.block_volume() ? "raw block" : backup.fs_type()},
          {"schedule", backup.schedule()},
          {"resticSnapshot", backup.snapshot_id()}};
}

void report_backup(const GlobalOptions& global, const std::string& id, std::string_view sentence) {
  if (is_structured(global.format))
    print(serialize({{"id", id}}, global.format));
  else
    print(printable(global.format == Format::kName ? id : std::string{sentence}) + "\n");
}

// LVM takes no snapshot of a thick volume while it moves the volume to another disk.
Status take_temporary_snapshot(Daemon& daemon, const Volume& volume, const std::string& name,
                               const client::BackupId& backup_id) {
  for (bool has_waited = false; !has_deferred_signal(); has_waited = true) {
    const Status taken = copy(daemon, volume, name, client::AccessType{"ro"}, 0, {}, backup_id);
    if (taken || taken.error().reason != reason::kVolumeGroupLocked) return taken;
    if (!has_waited) note("waiting: " + taken.error().message);
    std::this_thread::sleep_for(std::chrono::seconds{5});
  }
  return fail(Code::kCancelled, "the backup was cancelled");
}

// Creates the volume for a restore unless it exists, and returns the id of the restore.
Result<std::string> prepare_restore(Daemon& daemon, const RestoreOptions& options,
                                    const v1::Backup& backup, client::VolumeName& target) {
  const std::uint64_t needed = usable_bytes(backup);
  std::uint64_t size = needed;
  if (!options.size.empty()) {
    ASSIGN_OR_RETURN(size, parse_size("--size", options.size));
    if (size < needed)
      return fail(Code::kInvalidArgument, "--size {} is too small: the backup needs {} bytes",
                  options.size, needed);
  }
  // lvmd-reconciler names a backup by a UUID.
  if (backup.block_volume() || (is_uuid(backup.id()) && backup.fs_type().empty()))
    RETURN_IF_ERROR(check_name_for_raw_block(options.name));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  const auto existing = find_volume(node, options.name, options.device_class);
  if (!existing && existing.error().code != Code::kNotFound)
    return std::unexpected(existing.error());
  if (existing) {
    if (!existing->status.restore().starts_with(kRestorePrefix))
      return fail(Code::kAlreadyExists,
                  "volume {} exists, and a restore overwrites nothing: choose another name",
                  options.name);
    for (const AttributeKind& kind : kAttributeKinds)
      if (const std::string& value = options.attributes.*kind.member;
          !value.empty() && value != get_attributes(existing->status).*kind.member)
        return fail(Code::kAlreadyExists,
                    "the incomplete volume {0} was created without --{1} {2}: run "
                    "`lvmctl remove {0}`, and repeat the command",
                    options.name, kind.parameter, value);
    target = existing->key();
    return existing->status.restore();
  }
  ASSIGN_OR_RETURN(const auto device_class, find_class(node, options.device_class));
  target = {options.name, device_class.name()};
  // lvmd remembers a restore that has succeeded, even after its volume was removed.
  std::string id = std::string{kRestorePrefix} + new_uuid();
  client::NewVolume wanted{.volume = target,
                           .size = {static_cast<std::int64_t>(size)},
                           .restore = id,
                           .attributes = options.attributes};
  if (backup.encrypted()) wanted.attributes.encryption = kLuks2;
  RETURN_IF_ERROR(daemon.create(wanted));
  return id;
}

}  // namespace

Status back_up(const GlobalOptions& global, const RepositoryOptions& store,
               const BackupOptions& options) {
  if (options.volume.empty())
    return fail(Code::kInvalidArgument, "VOLUME is required: see `lvmctl backup --help`");
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto volume, daemon.volume(options.volume, ""));
  ASSIGN_OR_RETURN(auto repository, Repository::open(daemon, store));
  RETURN_IF_ERROR(repository.confirm_new_password());
  defer_signals();
  const std::string id = new_backup_id(volume);
  client::VolumeName source = volume.key();
  const bool needs_snapshot = !volume.status.read_only();
  if (needs_snapshot) {
    // udev does not read a volume that has a UUID as its name.
    source.name = new_uuid();
    RETURN_IF_ERROR(take_temporary_snapshot(daemon, volume, source.name, client::BackupId{id}));
  }
  auto request = client::make_volume_request<v1::StartBackupRequest>(source);
  request.set_id(id);
  if (options.mode != "auto")
    request.set_mode(options.mode == "files" ? v1::MODE_FILES : v1::MODE_BLOCKS);
  request.set_verify(options.verify);
  request.set_schedule(options.schedule);
  if (!options.schedule.empty()) request.set_source(source_of(volume));
  const auto done = repository.back_up(request);
  if (needs_snapshot)
    if (const auto removed = remove(daemon, source);
        !removed && removed.error().code != Code::kNotFound)
      note(fmt::format("warning: lvmd will remove the temporary snapshot {} later: {}", source.name,
                       removed.error().message));
  if (!done) {
    // The user does not know the temporary snapshot that lvmd names.
    return fail(done.error().code, "{}",
                replace_all(done.error().message, source.name, volume.name()));
  }
  report_backup(global, id,
                fmt::format("Backed up the {} of volume {} as {}.", mode_name(done->mode()),
                            volume.name(), id));
  return {};
}

Status restore(const GlobalOptions& global, const RepositoryOptions& store,
               const RestoreOptions& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(auto repository, Repository::open(daemon, store));
  ASSIGN_OR_RETURN(const auto backup, repository.find(options.backup_id));
  defer_signals();
  client::VolumeName target;
  ASSIGN_OR_RETURN(const auto id, prepare_restore(daemon, options, backup, target));
  auto request = client::make_volume_request<v1::StartRestoreRequest>(target);
  request.set_id(id);
  request.set_backup_id(backup.id());
  const auto done = repository.restore(request);
  // The volume has a sector size that does not suit the backup, so no other attempt can fill it.
  if (!done && done.error().code == Code::kOutOfRange) {
    const auto removed = remove(daemon, target);
    if (removed) return fail(Code::kFailedPrecondition, "{}", done.error().message);
  }
  if (!done)
    return fail(done.error().code, "{}; repeat the command, or remove the incomplete volume {}",
                done.error().message, target.name);
  return report(daemon, global, target,
                fmt::format("Restored backup {} to volume {} in class {}, and verified it.",
                            backup.id(), target.name, target.device_class));
}

Status list_backups(const GlobalOptions& global, const RepositoryOptions& store) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(auto repository, Repository::open(daemon, store));
  ASSIGN_OR_RETURN(const auto backups, repository.list());
  std::vector<Row> rows{
      {"ID", "TIME (UTC)", "SIZE", "MODE", "CONTENT", "SCHEDULE", "RESTIC SNAPSHOT"}};
  Json listed = Json::array();
  std::string ids;
  for (const v1::Backup& backup : backups) {
    listed.push_back(backup_json(backup));
    ids += backup.id() + "\n";
    rows.push_back({backup.id(), time_of(backup), format_size(usable_bytes(backup)),
                    mode_name(backup.mode()), listed.back()["content"].get<std::string>(),
                    backup.schedule(), backup.snapshot_id()});
  }
  constexpr std::size_t kWideOnlyColumns = 2;
  if (global.format != Format::kWide)
    for (Row& row : rows) row.resize(row.size() - kWideOnlyColumns);
  if (is_structured(global.format))
    print(serialize(listed, global.format));
  else
    print(global.format == Format::kName ? printable(ids) : table(std::move(rows)));
  return {};
}

Status list_catalog(const GlobalOptions& global, const RepositoryOptions& store,
                    const CatalogOptions& options) {
  ASSIGN_OR_RETURN(const auto catalog, read_catalog(global, store, options));
  std::vector<Row> rows{
      {"CLAIM", "ID", "TIME (UTC)", "SIZE", "CLASS", "CLAIM UID", "LABELS", "REPOSITORY"}};
  Json listed = Json::array();
  std::string names;
  for (const CatalogClaim& claim : catalog.claims) {
    Json backups = Json::array();
    for (const CatalogBackup& one : claim.backups) {
      const v1::Backup& backup = one.backup;
      backups.emplace_back(backup_json(backup))
          .update({{"claimUID", one.claim_uid()}, {"repository", one.path}});
      rows.push_back({claim.name, backup.id(), time_of(backup), format_size(usable_bytes(backup)),
                      claim.entry.storage_class, one.claim_uid(), claim.entry.labels, one.path});
    }
    listed.push_back({{"claim", claim.name},
                      {"storageClass", claim.entry.storage_class},
                      {"labels", claim.entry.labels},
                      {"backups", std::move(backups)}});
    names += claim.name + "\n";
  }
  constexpr std::size_t kWideOnlyColumns = 3;
  if (global.format != Format::kWide)
    for (Row& row : rows) row.resize(row.size() - kWideOnlyColumns);
  if (is_structured(global.format))
    print(serialize(listed, global.format));
  else
    print(global.format == Format::kName ? names : table(std::move(rows)));
  return report_omissions(catalog.omissions);
}

Status check_backups(const GlobalOptions& global, const RepositoryOptions& store,
                     const std::string& backup_id) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(auto repository, Repository::open(daemon, store));
  ASSIGN_OR_RETURN(const auto backups, repository.select(backup_id));
  defer_signals();
  Json results = Json::array();
  std::size_t failures = 0;
  for (const v1::Backup& backup : backups) {
    const Status verified = repository.verify(backup.id());
    // These errors do not show whether the backup is intact, so they end the command.
    if (!verified &&
        (verified.error().code == Code::kCancelled || verified.error().code == Code::kUnavailable ||
         verified.error().code == Code::kPermissionDenied))
      return verified;
    const std::string problem = verified ? "" : verified.error().message;
    results.push_back(
        {{"id", backup.id()}, {"intact", verified.has_value()}, {"problem", problem}});
    if (!verified) {
      ++failures;
      note(fmt::format("Backup {} cannot be read: {}", backup.id(), problem));
    } else if (!is_structured(global.format)) {
      report_backup(global, backup.id(), fmt::format("Backup {} is intact.", backup.id()));
    }
  }
  if (is_structured(global.format)) print(serialize(results, global.format));
  if (backups.empty()) note("The repository has no backups.");
  if (failures == 0) return {};
  return fail(Code::kFailedPrecondition,
              "{} of {} backups failed the check: back up their volumes to a new repository",
              failures, backups.size());
}

Status delete_backup(const GlobalOptions& global, const RepositoryOptions& store,
                     const DeleteBackupOptions& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(auto repository, Repository::open(daemon, store));
  ASSIGN_OR_RETURN(const auto backup, repository.find(options.backup_id));
  RETURN_IF_ERROR(confirm(options.yes, fmt::format("Delete backup {} from {} permanently?",
                                                   backup.id(), repository.location())));
  defer_signals();
  RETURN_IF_ERROR(repository.remove(backup.id()));
  report_backup(global, backup.id(), fmt::format("Deleted backup {}.", backup.id()));
  return {};
}

Status prune_backups(const GlobalOptions& global, const RepositoryOptions& store,
                     const BackupOptions& options) {
  if (options.keep.is_empty())
    return fail(Code::kInvalidArgument,
                "say what to keep, with --keep-last, --keep-hourly, --keep-daily or --keep-weekly");
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  std::string only_source;
  if (!options.volume.empty()) {
    ASSIGN_OR_RETURN(const auto volume, daemon.volume(options.volume, ""));
    only_source = source_of(volume);
  }
  ASSIGN_OR_RETURN(auto repository, Repository::open(daemon, store));
  ASSIGN_OR_RETURN(auto backups, repository.list());
  std::vector<std::string> expired;
  std::size_t count = 0;
  for (const auto& [key, series] : scheduled_series(std::move(backups), options.schedule)) {
    if (!only_source.empty() && !key.second.starts_with(only_source + "/")) continue;
    count += series.size();
    std::vector<std::int64_t> times;
    for (const v1::Backup& backup : series)
      times.push_back(parse_time(backup.time()).value_or(UnixTime{}).seconds);
    for (const std::size_t index : expired_backups(times, options.keep, std::time(nullptr)))
      expired.push_back(series[index].id());
  }
  note(fmt::format("Keeping {} of {} scheduled backups.", count - expired.size(), count));
  if (!options.dry_run && !expired.empty())
    RETURN_IF_ERROR(
        confirm(options.yes, fmt::format("Delete {} from {} permanently?",
                                         printable(fmt::format("{}", fmt::join(expired, ", "))),
                                         repository.location())));
  defer_signals();
  for (const std::string& id : expired) {
    if (!options.dry_run) RETURN_IF_ERROR(repository.remove(id));
    if (!is_structured(global.format))
      report_backup(global, id,
                    fmt::format("{} backup {}.", options.dry_run ? "Would delete" : "Deleted", id));
  }
  if (is_structured(global.format)) print(serialize(expired, global.format));
  return {};
}

}  // namespace lvmd::cli
