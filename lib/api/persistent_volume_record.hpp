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

  friend bool operator==(const PersistentVolumeRecord&, const PersistentVolumeRecord&) = default;
};

// Returns "KEY=VALUE&...", in which "#XX" stands for a byte that an LVM tag cannot have. Omits the
// fields that would make the tag too long, the last ones first.
[[nodiscard]] std::string to_string(const PersistentVolumeRecord& record);

// Accepts any text, and ignores what it does not know.
[[nodiscard]] PersistentVolumeRecord parse_persistent_volume_record(std::string_view text);

}  // namespace lvmd::inline api
