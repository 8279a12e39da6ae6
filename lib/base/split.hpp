// Splits texts and streams into lines.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lvmd {

// Keeps empty parts. A separator at the end of the text does not begin another part.
[[nodiscard]] inline std::vector<std::string> split(std::string_view text, char separator = '\n') {
  std::vector<std::string> parts;
  for (std::size_t at = 0; at < text.size(); at += parts.back().size() + 1)
    parts.emplace_back(text.substr(at, text.find(separator, at) - at));
  return parts;
}

// For a stream that arrives in chunks.
class LineSplitter {
 public:
  // Returns the non-empty lines that `piece` completes, without their newlines.
  [[nodiscard]] std::vector<std::string> feed(std::string_view piece) {
    std::vector<std::string> lines;
    for (auto end = piece.find('\n'); end != std::string_view::npos; end = piece.find('\n')) {
      partial_line_ += piece.substr(0, end);
      piece.remove_prefix(end + 1);
      if (!partial_line_.empty()) lines.push_back(std::exchange(partial_line_, {}));
    }
    partial_line_ += piece;
    return lines;
  }

 private:
  std::string partial_line_;
};

}  // namespace lvmd
