// Builds LogicalVolume objects from the YAML documents in the manifest directory and from the
// records (the state that the reconciler saves for each volume). Performs no I/O.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/api/logical_volume.hpp"
#include "reconciler/stores/directory/manifest_directory.hpp"
#include "reconciler/stores/directory/state_directory.hpp"

namespace lvmd::reconciler::directory {

using Time = std::chrono::steady_clock::time_point;

// For each record whose document is missing, the time since which it has been missing [R-DEL-3].
using MissingSince = std::map<Key, Time>;

struct CatalogContext {
  std::string node_name;
  // How long a document must be missing before its volume is removed.
  std::chrono::milliseconds delete_after{};
  Time now;
  // The reason why missing documents must not cause removals now, or empty [R-DEL-2].
  std::string removal_blocker;
};

struct Catalog {
  // The objects to reconcile.
  std::map<Key, LogicalVolume> objects;
  // The objects whose document is missing, with the message for their status [R-STAT-5].
  std::map<Key, std::string> missing;
  // The earliest time at which `delete_after` expires for a missing document.
  std::optional<Time> next_due;
};

// Builds the catalog, and updates `missing_since`.
[[nodiscard]] Catalog make_catalog(const DirectoryScan& reading, const StateContents& state,
                                   const CatalogContext& context, MissingSince& missing_since);

// Returns the objects whose document or record refers to `source` or its backup. A record counts
// even if its document is missing or unreadable [R-ONLINE-15].
[[nodiscard]] std::vector<LogicalVolume> find_dependents(const Catalog& catalog,
                                                         const StateContents& state,
                                                         const LogicalVolume& source);

// Counts the objects of this node that have a document and are not being removed [R-DIR-6].
[[nodiscard]] std::size_t count_wanted(const DirectoryScan& reading, const StateContents& state,
                                       const std::string& node_name);

// Estimates that count from the records, for use before the manifests are first read.
[[nodiscard]] std::size_t count_recorded(const StateContents& state);

// Returns the keys that have a status file but neither a document nor a record. Call it only if
// every manifest was readable, because an unreadable file may contain the document.
[[nodiscard]] std::vector<Key> stale_statuses(const DirectoryScan& reading,
                                              const StateContents& state);

}  // namespace lvmd::reconciler::directory
