#include "lib/api/persistent_volume_record.hpp"

#include <fmt/format.h>

#include <cctype>
#include <charconv>
#include <ranges>

#include "lib/api/text_fields.hpp"

namespace lvmd::inline api {
namespace {

// The keys are on the disks, so they must not change. lvmd relies on `released` being first.
constexpr StringFields<PersistentVolumeRecord, 11> kRecordFields{{
    {"released", &PersistentVolumeRecord::released},
    {"name", &PersistentVolumeRecord::name},
    {"content", &PersistentVolumeRecord::content},
    {"access", &PersistentVolumeRecord::access_modes},
    {"class", &PersistentVolumeRecord::storage_class},
    {"secret", &PersistentVolumeRecord::secret},
    {"attributes", &PersistentVolumeRecord::attributes_class},
    {"options", &PersistentVolumeRecord::mount_options},
    {"claim", &PersistentVolumeRecord::claim},
    {"uid", &PersistentVolumeRecord::claim_uid},
    {"labels", &PersistentVolumeRecord::labels},
}};

std::string escape_for_tag(std::string_view value) {
  std::string text;
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = std::isalnum(byte) != 0 || std::string_view{"_.-/=:"}.contains(c);
    text += is_plain ? std::string{c} : fmt::format("#{:02x}", byte);
  }
  return text;
}

std::string unescape_from_tag(std::string_view text) {
  // An escape is '#' and two hexadecimal digits.
  constexpr std::size_t kEscapeLength = 3;
  std::string value;
  while (!text.empty()) {
    unsigned char byte = 0;
    const bool is_escape =
        text.starts_with('#') && text.size() >= kEscapeLength &&
        std::from_chars(text.begin() + 1, text.begin() + kEscapeLength, byte, 16).ptr ==
            text.begin() + kEscapeLength;
    value += is_escape ? static_cast<char>(byte) : text.front();
    text.remove_prefix(is_escape ? kEscapeLength : 1);
  }
  return value;
}

}  // namespace

std::string to_string(const PersistentVolumeRecord& record, std::size_t max_bytes) {
  std::string text;
  for (const auto& [key, member] : kRecordFields) {
    if ((record.*member).empty()) continue;
    std::string field =
        fmt::format("{}{}={}", text.empty() ? "" : "&", key, escape_for_tag(record.*member));
    const auto fits = [&] { return text.size() + field.size() <= max_bytes; };
    const std::string comma = escape_for_tag(",");
    while (member == &PersistentVolumeRecord::labels && !fits() && field.contains(comma))
      field.erase(field.rfind(comma));
    if (fits()) text += field;
  }
  return text;
}

PersistentVolumeRecord parse_persistent_volume_record(std::string_view text) {
  PersistentVolumeRecord record;
  for (const auto part : std::views::split(text, '&')) {
    const std::string_view field{part.begin(), part.end()};
    const std::size_t equals = field.find('=');
    for (const auto& [key, member] : kRecordFields)
      if (equals != std::string_view::npos && field.substr(0, equals) == key)
        record.*member = unescape_from_tag(field.substr(equals + 1));
  }
  return record;
}

}  // namespace lvmd::inline api
