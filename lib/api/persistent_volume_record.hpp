// The facts about a PersistentVolume from which `lvmctl export` creates it again. csi-controller
// writes them to an annotation of the LogicalVolume, and the reconciler copies that to an LVM tag
// [C-KEEP-2, P-TAG-11]. All functions are pure.
#pragma once

#include <string>
#include <string_view>

namespace lvmd::inline api {

// The content of a raw block volume. Any other content is the type of a file system.
inline constexpr std::string_view kBlockContent = "block";

// An empty field is unknown or not set. Commas separate the items of a list.
struct PersistentVolumeRecord {
  // "true" if the PersistentVolume has no claim any more.
  std::string released{};
  std::string name{};
  std::string content{};
  std::string access_modes{};
  std::string storage_class{};
  // "NAMESPACE/NAME" of the Secret with the passphrase.
  std::string secret{};
  std::string attributes_class{};
  std::string mount_options{};
  // Only an entry of the index of backups has these two: "NAMESPACE/NAME" of the claim, and its
  // UID.
  std::string claim{};
  std::string claim_uid{};
  // The labels that the claim had at its last backup, as "KEY=VALUE", the shortest first.
  std::string labels{};

  friend bool operator==(const PersistentVolumeRecord&, const PersistentVolumeRecord&) = default;
};

// The lengths that fit into an LVM tag, and into an entry of the index.
inline constexpr std::size_t kMaxTagRecordBytes = 1000;
inline constexpr std::size_t kMaxIndexRecordBytes = 16000;

// Returns "KEY=VALUE&...", in which "#XX" stands for a byte that an LVM tag cannot have. Omits the
// labels, and then the fields, that would make the text too long, the last ones first.
[[nodiscard]] std::string to_string(const PersistentVolumeRecord& record,
                                    std::size_t max_bytes = kMaxTagRecordBytes);

// Accepts any text, and ignores what it does not know.
[[nodiscard]] PersistentVolumeRecord parse_persistent_volume_record(std::string_view text);

}  // namespace lvmd::inline api
