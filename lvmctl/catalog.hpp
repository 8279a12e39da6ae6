// Reads which claims have backups in the location of a SnapshotBackupStorage. It runs restic
// itself, so it needs neither root nor lvmd, and it writes nothing to the store.
#pragma once

#include <string>
#include <vector>

#include "lib/api/persistent_volume_record.hpp"
#include "lvmctl/commands.hpp"
#include "lvmd/v1/transfer.pb.h"

namespace lvmd::ctl {

struct CatalogBackup {
  // The path of its repository within the location.
  std::string path;
  v1::Backup backup;
};

struct CatalogClaim {
  // "NAMESPACE/NAME".
  std::string name;
  // What the claim was like at its last backup. Empty if the index does not have that.
  PersistentVolumeRecord entry{};
  // Oldest first, and never empty.
  std::vector<CatalogBackup> backups{};
};

struct Catalog {
  // In the order of their names.
  std::vector<CatalogClaim> claims;
  // Why repositories could not be read.
  std::vector<std::string> omissions;
};

// Selects by the options --claim and --namespace, and by the id of a backup. The index only says
// where to look, and a named claim is found without it. Returns NotFound if nothing matches.
[[nodiscard]] Result<Catalog> read_catalog(const Options& options);

}  // namespace lvmd::ctl
