// A backup location is a SnapshotBackupStorage object, which says where backups are stored. Its
// status says whether the location is usable. See the rules R-STORE-* in
// docs/internals/reconciler.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "lib/api/transfer.hpp"

namespace lvmd::inline api {

enum class BackupLocationPhase : std::uint8_t { kPending, kReady, kError };

[[nodiscard]] std::string_view to_string(BackupLocationPhase phase);
[[nodiscard]] std::optional<BackupLocationPhase> parse_backup_location_phase(std::string_view text);

struct BackupLocationStatus {
  BackupLocationPhase phase = BackupLocationPhase::kPending;
  // Human-readable. May be empty.
  std::string message{};
  // The time of the last check (RFC 3339).
  std::string last_checked{};
  // The node that checks the location, or has checked it.
  std::string node{};
  std::int64_t observed_generation = 0;

  friend bool operator==(const BackupLocationStatus&, const BackupLocationStatus&) = default;
};

struct BackupLocation {
  LocationName name{};
  std::string uid{};
  std::string resource_version{};
  std::int64_t generation = 0;
  // spec.validateOnCreate: true if a node is to check the location.
  bool validate = true;
  // True if the deletion of the object was requested.
  bool removal_wanted = false;
  // Unset until a node has checked the location.
  std::optional<BackupLocationStatus> status{};

  friend bool operator==(const BackupLocation&, const BackupLocation&) = default;
};

// Returns the path of the repository for new backups of the claim "NAMESPACE/NAME", within the
// location at the address `base`. That is the claim itself, or flat_path() if restic's REST server
// could refuse it: that server reserves some names, and has at most two levels of directories.
[[nodiscard]] std::string repository_path(std::string_view base, const std::string& claim);
// Returns "NAMESPACE_NAME". A path that is too long for a file name ends with a hash.
[[nodiscard]] std::string flat_path(std::string claim);
// True for a result of the two functions above.
[[nodiscard]] bool is_repository_path(std::string_view path);
// Returns the end of the repository's address that is such a path, or "".
[[nodiscard]] std::string path_of_repository(std::string_view repository);
// Returns the address of the repository at `path`.
[[nodiscard]] std::string repository_at(std::string_view base, std::string_view path);
// Returns the repository's address without that path.
[[nodiscard]] std::string base_of_repository(std::string_view repository);
// Returns the address of an existing repository if its location now has the address `base`. It
// keeps its path, unless the location has moved to a REST server that cannot serve that.
[[nodiscard]] std::string relocate_repository(const std::string& repository, std::string_view base);

// Returns "namespace/name".
[[nodiscard]] std::string to_string(const LocationName& name);

}  // namespace lvmd::inline api
