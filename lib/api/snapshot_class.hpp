// The settings that decide whether a snapshot is backed up to a restic repository, and to which
// one. A snapshot that is backed up is called an online snapshot [R-ONLINE-1, R-ONLINE-9].
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "lib/api/transfer.hpp"

namespace lvmd::inline api {

// The parameters of a VolumeSnapshotClass: the mode (kOnlineMode requests a backup) and the name of
// a SnapshotBackupStorage. Both may be empty.
struct SnapshotClass {
  std::string mode{};
  LocationName storage{};

  friend bool operator==(const SnapshotClass&, const SnapshotClass&) = default;
};

inline constexpr std::string_view kOnlineMode = "online";

struct PersistentVolume {
  // The bound PersistentVolumeClaim. Empty if there is none.
  std::string claim_namespace{};
  std::string claim_name{};

  friend bool operator==(const PersistentVolume&, const PersistentVolume&) = default;
};

// The credentials of a repository. The reconciler never logs or persists them.
struct Credentials {
  std::string password{};
  std::string access_key_id{};
  std::string secret_access_key{};
  std::string session_token{};
  std::string rest_user{};
  std::string rest_password{};
};

// Whether a backup copies files or raw blocks. See protos/lvmd/v1/transfer.proto.
enum class CopyMode : std::uint8_t { kAuto, kFiles, kBlocks };

[[nodiscard]] std::optional<CopyMode> parse_copy_mode(std::string_view text);

// The settings from a SnapshotBackupStorage and its Secret.
struct LocationSettings {
  // The base URL, to which a path for each PVC is appended. Empty if the LogicalVolume itself names
  // the repository [R-ONLINE-12].
  std::string location{};
  std::string ca_certificates{};
  std::map<std::string, std::string> options{};
  Credentials credentials{};
  CopyMode mode = CopyMode::kAuto;
  bool verify = false;
  // 0 means no deadline.
  std::uint32_t deadline_seconds = 0;
};

}  // namespace lvmd::inline api
