// `lvmctl export` and `lvmctl backup export` print the Kubernetes objects for existing data.
#pragma once

#include <string>
#include <vector>

#include "lvmctl/backups/catalog.hpp"

namespace lvmd::cli {

struct ExportOptions {
  std::vector<std::string> volumes;
  std::string node;
  std::string claim;
  std::string storage_class;
  std::string volume_mode;
  std::string secret;
  std::string mount_options;
  bool claims = false;
  bool objects_only = false;
};
[[nodiscard]] Status export_volumes(const GlobalOptions& global, const ExportOptions& options);

struct BackupExportOptions {
  CatalogOptions catalog;
  std::string storage;
  std::string node;
  std::string storage_class;
  std::string driver;
  bool claims = false;
  bool objects_only = false;
};
[[nodiscard]] Status export_backups(const GlobalOptions& global, const RepositoryOptions& store,
                                    const BackupExportOptions& options);

}  // namespace lvmd::cli
