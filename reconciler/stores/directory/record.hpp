// The formats of the record files in the state directory. An object's record is written before its
// volume is created and takes the place of the UID and finalizer in Kubernetes. Rules: R-REC-*.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"
#include "reconciler/stores/directory/manifest_directory.hpp"

namespace lvmd::reconciler::directory {

struct Record {
  Key key;
  std::string uid{};
  std::string device_class{};
  // The volume was created.
  bool created = false;
  // The removal of the volume has begun and cannot be cancelled.
  bool removing = false;
  // The id of the backup or restic snapshot to restore the volume from, or empty [R-ONLINE-12].
  std::string restore_from{};
  // The spec.encryption with which the volume is created.
  std::string encryption{};

  friend bool operator==(const Record&, const Record&) = default;
};

// Returns a name such as "topolvm.io_data.record.yaml".
[[nodiscard]] std::string record_file_name(const Key& key);

// The inverse of record_file_name(). Returns nullopt for any other file name.
[[nodiscard]] std::optional<Key> key_of_record_file(std::string_view name);

[[nodiscard]] std::string format_record(const Record& record);

// Fails with InvalidArgument if the record is malformed or does not belong to `key` [R-REC-5].
[[nodiscard]] Result<Record> parse_record(const Key& key, const std::string& text);

// Stores the identity of the manifest directory at the first start [R-DIR-4].
inline constexpr const char* kDirectoryRecordFile = "_folder.record.yaml";

// Stores this reconciler's id and node name. The reconciler tags its LVs with the id [R-REC-7].
inline constexpr const char* kOwnerRecordFile = "_owner.record.yaml";

struct OwnerRecord {
  // A UUID.
  std::string id;
  std::string node;

  friend bool operator==(const OwnerRecord&, const OwnerRecord&) = default;
};

[[nodiscard]] std::string format_owner_record(const OwnerRecord& record);
[[nodiscard]] Result<OwnerRecord> parse_owner_record(const std::string& text);

[[nodiscard]] std::string format_directory_record(const DirectoryIdentity& identity);
[[nodiscard]] Result<DirectoryIdentity> parse_directory_record(const std::string& text);

}  // namespace lvmd::reconciler::directory
