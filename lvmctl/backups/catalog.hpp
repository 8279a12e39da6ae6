// Reads which claims have backups in the location of a SnapshotBackupStorage. It runs restic
// itself, so it needs neither root nor lvmd, and it writes nothing to the store.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "lib/api/persistent_volume_record.hpp"
#include "lvmctl/backups/repository.hpp"
#include "lvmctl/host/host_config.hpp"
#include "lvmd/v1/transfer.pb.h"

namespace lvmd::cli {

// Each member restricts the catalog unless it is empty.
struct CatalogOptions {
  std::string claim;
  std::string namespace_name;
  std::string backup_id;
};

struct CatalogBackup {
  // The path of its repository within the location.
  std::string path;
  v1::Backup backup;

  // The UID of the claim that was backed up. Empty for a backup of version 0.2.0.
  [[nodiscard]] std::string claim_uid() const;
};

struct CatalogClaim {
  // "NAMESPACE/NAME".
  std::string name;
  // What the claim was like at its last backup. Empty if the index does not have that.
  PersistentVolumeRecord entry{};
  // Oldest first, and never empty.
  std::vector<CatalogBackup> backups{};

  // The backup to restore: the newest one that is not from the future, or else the oldest one.
  [[nodiscard]] const CatalogBackup& newest(std::int64_t now) const;
  // The newest backup before `backup` that belongs to an earlier claim of this name, if any.
  [[nodiscard]] const CatalogBackup* of_predecessor(const CatalogBackup& backup) const;
};

struct Catalog {
  // In the order of their names.
  std::vector<CatalogClaim> claims;
  // Why repositories could not be read.
  std::vector<std::string> omissions;
};

struct ResticSnapshot {
  std::string id;
  std::string time;
  std::vector<std::string> tags;
};

// Returns the snapshots of the repository at a path within the location, oldest first, and none if
// there is no repository.
using ListSnapshots = std::function<Result<std::vector<ResticSnapshot>>(std::string_view path)>;

// The index only says where to look, and a named claim is found without it.
[[nodiscard]] Result<Catalog> collect_catalog(const ListSnapshots& list,
                                              const CatalogOptions& wanted);

// Collects the catalog with restic. Returns NotFound if nothing matches.
[[nodiscard]] Result<Catalog> read_catalog(const GlobalOptions& global,
                                           const RepositoryOptions& repository,
                                           const CatalogOptions& wanted);

// Returns the defaults if lvmd.yaml is missing, or if only root can read it.
[[nodiscard]] Result<HostConfig> read_config_if_permitted(const std::string& path);

}  // namespace lvmd::cli
