#include "lib/api/names.hpp"

#include <sys/random.h>

#include <cctype>
#include <cerrno>
#include <cstdint>

namespace lvmd::inline api {
namespace {

constexpr std::string_view kHex = "0123456789abcdef";
constexpr std::size_t kLength = 36;

bool has_dash_at(std::size_t position) {
  return position == 8 || position == 13 || position == 18 || position == 23;
}

}  // namespace

Result<std::string> random_uuid() {
  std::array<std::uint8_t, 16> bytes{};
  // A request for up to 256 bytes is never truncated.
  if (::getrandom(bytes.data(), bytes.size(), 0) < 0)
    return fail_errno(errno, "cannot read random numbers from the kernel");
  bytes[6] = static_cast<std::uint8_t>((bytes[6] & 0x0fU) | 0x40U);
  bytes[8] = static_cast<std::uint8_t>((bytes[8] & 0x3fU) | 0x80U);
  std::string text;
  for (const std::uint8_t byte : bytes) {
    if (has_dash_at(text.size())) text += '-';
    text += kHex[byte >> 4U];
    text += kHex[byte & 0x0fU];
  }
  return text;
}

bool is_uuid(std::string_view text) {
  if (text.size() != kLength) return false;
  for (std::size_t position = 0; position < text.size(); ++position)
    if (has_dash_at(position) ? text[position] != '-' : !kHex.contains(text[position]))
      return false;
  return true;
}

namespace {

bool is_label(std::string_view text) {
  return !text.empty() && !text.starts_with('-') && !text.ends_with('-') &&
         std::ranges::all_of(text, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || c == '-';
         });
}

}  // namespace

bool is_object_name(std::string_view text) {
  if (text.size() > kMaxObjectNameLength) return false;
  for (;;) {
    const std::size_t dot = std::min(text.find('.'), text.size());
    if (!is_label(text.substr(0, dot))) return false;
    if (dot == text.size()) return true;
    text.remove_prefix(dot + 1);
  }
}

bool is_label_value(std::string_view text) {
  constexpr std::size_t kMaxValueLength = 63;
  const auto is_plain = [](char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0; };
  return !text.empty() && text.size() <= kMaxValueLength && is_plain(text.front()) &&
         is_plain(text.back()) && std::ranges::all_of(text, [&](char c) {
           return is_plain(c) || c == '-' || c == '_' || c == '.';
         });
}

bool is_claim(std::string_view text) {
  constexpr std::size_t kMaxNamespaceLength = 63;
  const std::size_t slash = text.find('/');
  return slash <= kMaxNamespaceLength && is_label(text.substr(0, slash)) &&
         is_object_name(text.substr(slash + 1));
}

}  // namespace lvmd::inline api
