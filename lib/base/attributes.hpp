// The attributes of a volume: what a client chooses when it creates the volume, and cannot change
// afterwards. Parsers, comparisons, tags, metrics and flags loop over kAttributeKinds, so a new
// attribute needs little more than this file (docs/internals/extending.md). All functions are pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lvmd {

// The only format of encrypted volumes, as tags and objects name it.
inline constexpr std::string_view kLuks2 = "luks2";
// The LV of an encrypted volume is this much larger than the volume [P-CRYPT-1].
inline constexpr std::uint64_t kLuksHeaderBytes = std::uint64_t{16} << 20U;

// An empty member means that the volume does not use the attribute.
struct VolumeAttributes {
  std::string encryption{};         // [P-CRYPT-1]
  std::string mkfs_option_class{};  // [P-MKFS-2]

  [[nodiscard]] bool is_encrypted() const { return !encryption.empty(); }
  friend bool operator==(const VolumeAttributes&, const VolumeAttributes&) = default;
};

struct AttributeKind {
  std::string VolumeAttributes::* member;
  // The StorageClass parameter without its prefix, and lvmctl's option.
  std::string_view parameter;
  // The field in the spec of a LogicalVolume.
  const char* field;
  // KEY in the LVM tag "lvmd.v1:KEY=VALUE": 1 to 32 lower-case letters.
  std::string_view tag_key;
  // An older lvmd would ignore the attribute, so clients require this feature [P-FEATURE-1].
  std::string_view feature;
  // For `lvmctl describe` and `lvmctl create --help`.
  std::string_view label;
  const char* help;
  // If set, the parameter is a boolean, and "true" gives the member this value.
  std::string_view true_value{};
  // True if the attribute no longer matters once the volume has a file system.
  bool only_affects_formatting = false;

  [[nodiscard]] bool is_boolean() const { return !true_value.empty(); }
  // The parameter with another separator. With '_', it is the field of the protobuf messages.
  [[nodiscard]] std::string name(char separator) const {
    std::string text{parameter};
    std::ranges::replace(text, '-', separator);
    return text;
  }
  // The value as the parameter has it.
  [[nodiscard]] std::string text(const VolumeAttributes& attributes) const {
    if (!is_boolean()) return attributes.*member;
    return (attributes.*member).empty() ? "false" : "true";
  }
};

inline constexpr std::array kAttributeKinds{
    AttributeKind{.member = &VolumeAttributes::encryption,
                  .parameter = "encrypted",
                  .field = "encryption",
                  .tag_key = "encryption",
                  .feature = "encryption",
                  .label = "Encryption",
                  .help = "encrypt it; the first mount sets the passphrase",
                  .true_value = kLuks2},
    AttributeKind{.member = &VolumeAttributes::mkfs_option_class,
                  .parameter = "mkfs-option-class",
                  .field = "mkfsOptionClass",
                  .tag_key = "mkfs",
                  .feature = "mkfs-options",
                  .label = "Mkfs options",
                  .help = "one of the mkfs-option-classes of lvmd.yaml",
                  .only_affects_formatting = true},
};

// `Message` is lvmd.v1.CreateVolumeRequest or lvmd.v1.VolumeStatus.
template <typename Message>
[[nodiscard]] VolumeAttributes get_attributes(const Message& message) {
  return {.encryption = std::string{message.encrypted() ? kLuks2 : ""},
          .mkfs_option_class = message.mkfs_option_class()};
}

template <typename Message>
void set_attributes(Message& message, const VolumeAttributes& attributes) {
  message.set_encrypted(attributes.is_encrypted());
  message.set_mkfs_option_class(attributes.mkfs_option_class);
}

// IO limits can change, so they are a feature but not an attribute (io_limits.hpp).
inline constexpr std::string_view kIoLimitsFeature = "io-limits";

// The features that lvmd needs for such a volume, sorted.
[[nodiscard]] inline std::vector<std::string_view> features_of(const VolumeAttributes& attributes,
                                                               bool has_io_limits) {
  std::vector<std::string_view> names;
  if (has_io_limits) names.push_back(kIoLimitsFeature);
  for (const AttributeKind& kind : kAttributeKinds)
    if (!(attributes.*kind.member).empty()) names.push_back(kind.feature);
  std::ranges::sort(names);
  return names;
}

// The features of this version, sorted.
[[nodiscard]] inline std::vector<std::string_view> all_features() {
  VolumeAttributes all;
  for (const AttributeKind& kind : kAttributeKinds) all.*kind.member = "set";
  return features_of(all, /*has_io_limits=*/true);
}

}  // namespace lvmd
