// The commands for backups.
#pragma once

#include <string>

#include "lib/api/retention.hpp"
#include "lvmctl/backups/catalog.hpp"
#include "lvmctl/backups/repository.hpp"

namespace lvmd::cli {

// `backup prune` shares these with `backup`, because VOLUME and --schedule may precede `prune`.
struct BackupOptions {
  std::string volume;
  std::string schedule;
  std::string mode = "auto";
  bool verify = false;
  Retention keep;
  bool yes = false;
  bool dry_run = false;
};
[[nodiscard]] Status back_up(const GlobalOptions& global, const RepositoryOptions& store,
                             const BackupOptions& options);
[[nodiscard]] Status prune_backups(const GlobalOptions& global, const RepositoryOptions& store,
                                   const BackupOptions& options);

struct RestoreOptions {
  std::string backup_id;
  std::string name;
  std::string size;
  std::string device_class;
  VolumeAttributes attributes;
};
[[nodiscard]] Status restore(const GlobalOptions& global, const RepositoryOptions& store,
                             const RestoreOptions& options);

struct DeleteBackupOptions {
  std::string backup_id;
  bool yes = false;
};
[[nodiscard]] Status delete_backup(const GlobalOptions& global, const RepositoryOptions& store,
                                   const DeleteBackupOptions& options);

[[nodiscard]] Status list_backups(const GlobalOptions& global, const RepositoryOptions& store);
[[nodiscard]] Status list_catalog(const GlobalOptions& global, const RepositoryOptions& store,
                                  const CatalogOptions& options);
// Checks all backups if `backup_id` is empty.
[[nodiscard]] Status check_backups(const GlobalOptions& global, const RepositoryOptions& store,
                                   const std::string& backup_id);

}  // namespace lvmd::cli
