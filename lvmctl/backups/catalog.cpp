#include "lvmctl/backups/catalog.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>

#include "lib/api/backup_location.hpp"
#include "lib/api/names.hpp"
#include "lib/api/retention.hpp"
#include "lib/base/run_program.hpp"
#include "lib/base/timestamp.hpp"
#include "lib/cli/terminal.hpp"
#include "lib/restic/tags.hpp"

namespace lvmd::cli {
namespace {

class Store {
 public:
  Store(std::string program, const RepositoryOptions& options, const RepositoryAccess& access)
      : program_(std::move(program)),
        arguments_{"--no-lock", "--no-cache", "--json", "snapshots"},
        environment_{"RESTIC_PASSWORD=" + access.credentials.password()} {
    if (!options.ca_file.empty()) arguments_.push_back("--cacert=" + options.ca_file);
    for (const std::string& option : options.options) arguments_.push_back("--option=" + option);
    for (const char* const name :
         {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "RESTIC_REST_USERNAME",
          "RESTIC_REST_PASSWORD", "HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY", "https_proxy",
          "http_proxy", "no_proxy"})
      if (const std::string value = environment(name); !value.empty())
        environment_.push_back(fmt::format("{}={}", name, value));
  }

  // Returns the snapshots oldest first, and none if there is no repository.
  [[nodiscard]] Result<std::vector<ResticSnapshot>> snapshots(const std::string& repository) const {
    // The exit code of restic 0.17 and newer for a repository that does not exist.
    constexpr int kNoRepository = 10;
    // restic would retry an unreachable store for a quarter of an hour.
    constexpr std::chrono::minutes kLongestCall{2};
    std::vector<std::string> arguments = arguments_;
    arguments.push_back("--repo=" + repository);
    const auto output = run_program(program_, arguments, kLongestCall, environment_, kNoRepository);
    if (!output)
      return fail(Code::kUnavailable,
                  "cannot read {}: check the address and the credentials, and that restic has "
                  "version 0.17 or newer ({})",
                  repository, output.error().message);
    std::vector<ResticSnapshot> found;
    if (output->exit_code == kNoRepository) return found;
    try {
      for (const Json& item : Json::parse(output->out))
        found.push_back({.id = item.at("id").get<std::string>(),
                         .time = item.at("time").get<std::string>(),
                         .tags = item.value("tags", std::vector<std::string>{})});
    } catch (const Json::exception& error) {
      return fail(Code::kInternal, "cannot parse the snapshots of {}: {}", repository,
                  error.what());
    }
    std::ranges::stable_sort(found, {},
                             [](const ResticSnapshot& one) { return parse_time(one.time); });
    return found;
  }

 private:
  std::string program_;
  std::vector<std::string> arguments_;
  std::vector<std::string> environment_;
};

struct IndexedClaim {
  PersistentVolumeRecord entry;
  std::set<std::string> paths;
};

// Any node can write to the index, so only valid names count.
std::map<std::string, IndexedClaim> claims_in(const std::vector<ResticSnapshot>& index) {
  std::map<std::string, IndexedClaim> claims;
  for (const ResticSnapshot& snapshot : index) {
    const std::string path = restic::tag_value(snapshot.tags, restic::kPathTag);
    auto entry =
        parse_persistent_volume_record(restic::tag_value(snapshot.tags, restic::kEntryTag));
    std::string name = entry.claim.empty() ? path : entry.claim;
    std::ranges::replace(name, '_', '/');
    if (!is_claim(name) || (path != name && path != flat_path(name))) continue;
    // The path can have changed with the address of the storage.
    claims[name].paths.insert({name, flat_path(name)});
    if (!entry.claim.empty()) claims[name].entry = std::move(entry);
  }
  return claims;
}

Result<std::map<std::string, IndexedClaim>> select_claims(const ListSnapshots& list,
                                                          const CatalogOptions& options) {
  const auto index = list(restic::kIndexPath);
  if (options.claim.empty()) RETURN_IF_ERROR(index);
  if (!index) note("warning: " + index.error().message);
  auto claims = claims_in(index.value_or(std::vector<ResticSnapshot>{}));
  if (!options.claim.empty())
    claims[options.claim].paths.insert({options.claim, flat_path(options.claim)});
  std::erase_if(claims, [&options](const auto& one) {
    if (!options.claim.empty() && one.first != options.claim) return true;
    return !options.namespace_name.empty() && !one.first.starts_with(options.namespace_name + "/");
  });
  return claims;
}

void add_backups(CatalogClaim& claim, const std::string& path,
                 const std::vector<ResticSnapshot>& snapshots, const std::string& wanted_id) {
  for (const ResticSnapshot& snapshot : snapshots) {
    v1::Backup backup = restic::to_backup(snapshot.id, snapshot.time, snapshot.tags);
    const auto has_id = [&backup](const CatalogBackup& one) {
      return one.backup.id() == backup.id();
    };
    const bool is_wanted = wanted_id.empty() || backup.id() == wanted_id;
    if (backup.id().empty() || !is_wanted || std::ranges::any_of(claim.backups, has_id)) continue;
    if (is_uuid(backup.id()))
      claim.backups.push_back({.path = path, .backup = std::move(backup)});
    else
      note(fmt::format("skipped backup {}: no cluster made it, so use `lvmctl restore`",
                       printable(backup.id())));
  }
  std::ranges::stable_sort(claim.backups, {},
                           [](const CatalogBackup& one) { return parse_time(one.backup.time()); });
}

}  // namespace

std::string CatalogBackup::claim_uid() const {
  const std::string uid = backup.source().substr(0, backup.source().find('/'));
  return is_uuid(uid) ? uid : "";
}

const CatalogBackup& CatalogClaim::newest(std::int64_t now) const {
  for (const CatalogBackup& one : std::views::reverse(backups))
    if (parse_time(one.backup.time()).value_or(UnixTime{}).seconds <= now + kClockSkewSeconds)
      return one;
  return backups.front();
}

const CatalogBackup* CatalogClaim::of_predecessor(const CatalogBackup& backup) const {
  const CatalogBackup* found = nullptr;
  for (const CatalogBackup& one : backups) {
    if (&one == &backup) break;
    if (!one.claim_uid().empty() && one.claim_uid() != backup.claim_uid()) found = &one;
  }
  return found;
}

Result<Catalog> collect_catalog(const ListSnapshots& list, const CatalogOptions& wanted) {
  ASSIGN_OR_RETURN(const auto claims, select_claims(list, wanted));
  Catalog catalog;
  for (const auto& [name, indexed] : claims) {
    CatalogClaim claim{.name = name, .entry = indexed.entry};
    for (const std::string& path : indexed.paths) {
      if (const auto snapshots = list(path))
        add_backups(claim, path, *snapshots, wanted.backup_id);
      else
        catalog.omissions.push_back(fmt::format("claim {}: {}", name, snapshots.error().message));
    }
    if (!claim.backups.empty())
      catalog.claims.push_back(std::move(claim));
    else if (wanted.backup_id.empty() && wanted.claim.empty())
      note(fmt::format("warning: the index has claim {}, but no backup of it was found", name));
  }
  return catalog;
}

Result<Catalog> read_catalog(const GlobalOptions& global, const RepositoryOptions& repository,
                             const CatalogOptions& wanted) {
  if (!wanted.claim.empty() && !is_claim(wanted.claim))
    return fail(Code::kInvalidArgument, "--claim \"{}\" is not NAMESPACE/NAME", wanted.claim);
  ASSIGN_OR_RETURN(const auto access, read_access(repository));
  ASSIGN_OR_RETURN(const auto config, read_config_if_permitted(global.config_path));
  const Store store{restic_program(config), repository, access};
  std::string base = access.repository.location();
  while (base.ends_with('/')) base.pop_back();
  // The address of the claim's own repository works too.
  if (const std::string path = path_of_repository(base);
      !path.empty() && (path == wanted.claim || path == flat_path(wanted.claim)))
    base = base_of_repository(base);

  const auto list = [&](std::string_view path) {
    return store.snapshots(repository_at(base, path));
  };
  ASSIGN_OR_RETURN(auto catalog, collect_catalog(list, wanted));
  if (!catalog.claims.empty() || !catalog.omissions.empty()) return catalog;
  return fail(Code::kNotFound,
              "no such backups are in {}: check that --repository is the address of the storage. "
              "Only --claim finds a claim whose backups are all from lvmd 0.2.0",
              base);
}

Result<HostConfig> read_config_if_permitted(const std::string& path) {
  const auto config = read_config(path);
  if (!config && config.error().code == Code::kPermissionDenied) return HostConfig{};
  RETURN_IF_ERROR(config);
  return config->value_or(HostConfig{});
}

}  // namespace lvmd::cli
