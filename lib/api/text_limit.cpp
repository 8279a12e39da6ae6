#include "lib/api/text_limit.hpp"

#include "lib/base/utf8.hpp"

namespace lvmd::inline api {

std::string truncate_text(std::string_view text, std::size_t limit) {
  constexpr std::string_view kCutMark = "...";
  constexpr std::size_t kReplacementBytes = 3;
  std::size_t kept = 0;
  std::size_t written = 0;
  for (std::size_t end = 0; end < text.size();) {
    const std::size_t size = character_size(text.substr(end));
    end += size == 0 ? 1 : size;
    written += size == 0 ? kReplacementBytes : size;
    if (written > limit) return std::string{text.substr(0, kept)}.append(kCutMark);
    if (written + kCutMark.size() <= limit) kept = end;
  }
  return std::string{text};
}

}  // namespace lvmd::inline api
