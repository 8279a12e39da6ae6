#include "lvmd/transfers/mover/restic_command.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "lib/base/parse_number.hpp"

namespace lvmd::transfers::mover {
namespace {

// restic uploads a pack file once it reaches 16 MiB, and its last chunk can have 8 MiB. See
// internal/repository/packer_manager.go and the chunker in restic.
constexpr std::uint64_t kMaxPackBytes = std::uint64_t{24} << 20U;
// restic fills two pack files with file data and two with directories at a time.
constexpr std::uint64_t kOpenPacks = 4;
// The default for S3 and REST (2 for local repositories). Each uploads one pack file at a time.
constexpr std::uint64_t kDefaultConnections = 5;
constexpr std::uint64_t kMemoryLimitDivisor = 4;

std::uint64_t connections(const v1::Repository& repository) {
  std::uint64_t most = kDefaultConnections;
  for (const auto& [name, value] : repository.options())
    if (std::string_view{name}.ends_with(".connections"))
      most = std::max(most, parse_number<std::uint64_t>(value).value_or(UINT32_MAX));
  return std::min(most, std::uint64_t{UINT32_MAX});
}

}  // namespace

std::uint64_t tmpfs_size_bytes(const internal::MoverJob& job) {
  const std::uint64_t share = job.settings().memory_limit_bytes() / kMemoryLimitDivisor;
  const std::uint64_t needed = (kOpenPacks + connections(job.repository())) * kMaxPackBytes;
  return needed <= share ? share : 0;
}

namespace {

// How long to wait for other processes' locks. Our stale ones are already removed [P-XFER-13].
constexpr std::string_view kLockTimeout = "--retry-lock=5m";

}  // namespace

ResticCommands::ResticCommands(const internal::MoverJob& job, const SecretFiles& files)
    : common_{std::string{kResticPath},
              fmt::format("--repository-file={}", files.repository_file()),
              fmt::format("--password-file={}", files.password_file()),
              fmt::format("--cache-dir={}", kCachePath),
              "--cleanup-cache",
              "--json"},
      environment_{
          "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
          "HOME=/nonexistent",
          "LC_ALL=C",
          "TZ=UTC",
          "RESTIC_PROGRESS_FPS=1",
          fmt::format("TMPDIR={}", tmpfs_size_bytes(job) > 0 ? kTemporaryPath : kCachePath)},
      excludes_xattrs_(job.settings().restic_excludes_xattrs()) {
  // The cache would hide a damaged index or directory, which a restore on another host needs.
  if (job.operation() == v1::OPERATION_CHECK && !job.backup_id().empty() && !job.list_backups())
    common_.emplace_back("--no-cache");
  if (const auto file = files.certificate_file()) common_.push_back("--cacert=" + *file);
  // check_option() has checked names and values (lvmd/transfers/record/location.hpp).
  const auto& options = job.repository().options();
  for (const auto& [name, value] :
       std::map<std::string, std::string>{options.begin(), options.end()})
    common_.push_back(fmt::format("--option={}={}", name, value));
  for (const std::string& variable : job.settings().proxy_environment())
    environment_.push_back(variable);
  if (const auto file = files.aws_file())
    environment_.push_back("AWS_SHARED_CREDENTIALS_FILE=" + *file);
}

CommandLine ResticCommands::command(std::vector<std::string> arguments) const {
  CommandLine line{.arguments = common_, .environment = environment_};
  line.arguments.insert(line.arguments.end(), std::make_move_iterator(arguments.begin()),
                        std::make_move_iterator(arguments.end()));
  return line;
}

CommandLine ResticCommands::list_locks() const { return command({"--no-lock", "list", "locks"}); }

CommandLine ResticCommands::list_locks_without_region() const {
  CommandLine line = list_locks();
  std::erase_if(line.arguments, [](const std::string& argument) {
    return argument.starts_with("--option=s3.region=");
  });
  return line;
}

CommandLine ResticCommands::read_lock(std::string_view id) const {
  return command({"--no-lock", "cat", "lock", std::string{id}});
}

CommandLine ResticCommands::snapshots_of(std::string_view backup_id,
                                         std::string_view origin_id) const {
  CommandLine line = command(
      {"--no-lock", "snapshots",
       "--tag=" + (backup_id.empty() ? std::string{restic::kTag} : restic::backup_tag(backup_id))});
  if (!origin_id.empty())
    line.arguments.push_back(fmt::format("--tag={}{}", restic::kOriginTag, origin_id));
  return line;
}

CommandLine ResticCommands::index_entries(std::string_view path) const {
  return command({"--no-lock", "snapshots", fmt::format("--tag={}{}", restic::kPathTag, path)});
}

CommandLine ResticCommands::add_index_entry(std::string_view path, std::string_view entry) const {
  return command({std::string{kLockTimeout}, "backup", "--host=lvmd", "--stdin",
                  "--stdin-filename=entry", fmt::format("--tag={}{}", restic::kPathTag, path),
                  fmt::format("--tag={}{}", restic::kEntryTag, entry)});
}

CommandLine ResticCommands::snapshot(std::string_view snapshot_id) const {
  return command({"--no-lock", "cat", "snapshot", std::string{snapshot_id}});
}

CommandLine ResticCommands::init() const { return command({"init"}); }

CommandLine ResticCommands::unlock() const { return command({"unlock"}); }

CommandLine ResticCommands::back_up_files(const SnapshotTags& tags,
                                          std::string_view parent_id) const {
  // restic's own choice is the last backup of any volume, whose files can look the same.
  std::vector<std::string> arguments{
      std::string{kLockTimeout}, "backup", "--host=lvmd",
      parent_id.empty() ? "--force" : fmt::format("--parent={}", parent_id)};
  for (const std::string& tag : to_tags(tags)) arguments.push_back("--tag=" + tag);
  arguments.emplace_back(kVolumePath);
  return command(std::move(arguments));
}

CommandLine ResticCommands::back_up_blocks(const SnapshotTags& tags) const {
  std::vector<std::string> arguments{std::string{kLockTimeout}, "backup", "--host=lvmd", "--stdin",
                                     fmt::format("--stdin-filename={}", kBlocksFile)};
  for (const std::string& tag : to_tags(tags)) arguments.push_back("--tag=" + tag);
  return command(std::move(arguments));
}

CommandLine ResticCommands::restore_files(std::string_view snapshot_id) const {
  // The form "<snapshot>:/volume" would not restore the root directory's owner, mode and times.
  std::vector<std::string> arguments{std::string{kLockTimeout},
                                     "restore",
                                     std::string{snapshot_id},
                                     "--target=/",
                                     fmt::format("--include={}", kVolumePath),
                                     "--sparse",
                                     "--overwrite=always"};
  if (excludes_xattrs_) arguments.emplace_back("--exclude-xattr=trusted.*");
  return command(std::move(arguments));
}

CommandLine ResticCommands::compare_files(std::string_view snapshot_id) const {
  return command({std::string{kLockTimeout}, "restore", std::string{snapshot_id}, "--target=/",
                  fmt::format("--include={}", kVolumePath), "--dry-run", "--overwrite=always"});
}

CommandLine ResticCommands::list_files(std::string_view snapshot_id) const {
  return command({std::string{kLockTimeout}, "ls", std::string{snapshot_id}});
}

CommandLine ResticCommands::dump_files(std::string_view snapshot_id) const {
  return command(
      {std::string{kLockTimeout}, "dump", "--archive=tar", std::string{snapshot_id}, "/"});
}

CommandLine ResticCommands::dump_blocks(std::string_view snapshot_id) const {
  return command({std::string{kLockTimeout}, "dump", std::string{snapshot_id},
                  fmt::format("/{}", kBlocksFile)});
}

CommandLine ResticCommands::forget(const std::vector<std::string>& snapshot_ids) const {
  std::vector<std::string> arguments{std::string{kLockTimeout}, "forget"};
  arguments.insert(arguments.end(), snapshot_ids.begin(), snapshot_ids.end());
  return command(std::move(arguments));
}

CommandLine ResticCommands::list_snapshots() const {
  return command({"--no-lock", "list", "snapshots"});
}

CommandLine ResticCommands::prune() const { return command({std::string{kLockTimeout}, "prune"}); }

}  // namespace lvmd::transfers::mover
