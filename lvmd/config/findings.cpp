#include "lvmd/config/findings.hpp"

#include <fmt/ranges.h>

namespace lvmd::config {

void Findings::error(const Location& location, std::string_view reason) {
  add(location, reason, Severity::kError);
}

void Findings::warning(const Location& location, std::string_view reason) {
  add(location, reason, Severity::kWarning);
}

void Findings::advice(const Location& location, std::string_view reason) {
  add(location, reason, Severity::kAdvice);
}

Result<std::vector<std::string>> Findings::to_result(bool strict) const {
  std::vector<std::string> errors;
  std::vector<std::string> warnings;
  const Severity fatal = strict ? Severity::kWarning : Severity::kError;
  for (const auto& [line, finding] : findings_)
    (finding.severity >= fatal ? errors : warnings).push_back(finding.text);
  if (!errors.empty()) return fail(Code::kInvalidArgument, "{}", fmt::join(errors, "\n"));
  return warnings;
}

void Findings::add(const Location& location, std::string_view reason, Severity severity) {
  const std::string key = location.key.empty() ? "" : location.key + ": ";
  findings_.emplace(location.line, Finding{.text = fmt::format("{}:{}: {}{}", file_name_,
                                                               location.line, key, reason),
                                           .severity = severity});
}

}  // namespace lvmd::config
