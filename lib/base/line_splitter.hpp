// Splits a stream that arrives in chunks into lines.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lvmd {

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
