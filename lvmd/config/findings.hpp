// Collects the errors and warnings of a configuration file, so that all are reported together.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::config {

// A location in the configuration file.
struct Location {
  // The first line is 1.
  int line = 1;
  // The path of keys, such as "device-classes[1].thin-pool.name". Empty for the whole file.
  std::string key;
};

class Findings {
 public:
  explicit Findings(std::string_view file_name) : file_name_(file_name) {}

  void error(const Location& location, std::string_view reason);

  // Reports a setting that has no effect, or a surprising one.
  void warning(const Location& location, std::string_view reason);

  // Reports a warning that never counts as an error, even with `strict: true`. Use it for checks
  // that a newer lvmd adds, so that an upgrade does not make a file invalid.
  void advice(const Location& location, std::string_view reason);

  // Returns the warnings, or InvalidArgument with all errors. If `strict`, warnings count as
  // errors. Both are sorted by line and have the form "FILE:LINE: KEY: REASON".
  [[nodiscard]] Result<std::vector<std::string>> to_result(bool strict) const;

 private:
  enum class Severity { kAdvice, kWarning, kError };
  struct Finding {
    std::string text;
    Severity severity;
  };

  void add(const Location& location, std::string_view reason, Severity severity);

  std::string file_name_;
  // The key is the line. Findings in the same line keep their order.
  std::multimap<int, Finding> findings_;
};

}  // namespace lvmd::config
