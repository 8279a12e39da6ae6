#include "lib/base/io_limits.hpp"

#include <algorithm>
#include <ranges>
#include <set>

#include "lib/base/parse_number.hpp"

namespace lvmd {

std::string to_string(const IoLimits& limits, char separator) {
  std::string text;
  for (const IoLimitKind& kind : kIoLimitKinds)
    if (limits.*kind.member != 0)
      text += fmt::format("{}{}={}", separator, kind.key, limits.*kind.member);
  return text.empty() ? std::string{kNoIoLimits} : text.substr(1);
}

Result<IoLimits> parse_io_limits(std::string_view field, std::string_view text, char separator) {
  IoLimits limits;
  if (text == kNoIoLimits) return limits;
  std::set<std::string_view> seen;
  for (const auto part : std::views::split(text, separator)) {
    const std::string_view item{part.begin(), part.end()};
    const std::string_view name = item.substr(0, item.find('='));
    const auto* const kind = std::ranges::find(kIoLimitKinds, name, &IoLimitKind::key);
    if (kind == kIoLimitKinds.end() || name == item || !seen.insert(name).second)
      return fail(Code::kInvalidArgument,
                  "{} has \"{}\": write each of rbps, wbps, riops and wiops at most once, as in "
                  "\"wbps=1048576,wiops=100\"",
                  field, item)
          .about(field, item);
    const std::string_view value = item.substr(name.size() + 1);
    if (value == "max") continue;
    limits.*kind->member = parse_number<std::uint64_t>(value).value_or(0);
    if (limits.*kind->member < kind->min || limits.*kind->member > kind->max)
      return fail(Code::kInvalidArgument, "{} has \"{}\": {} must be a whole number from {} to {}",
                  field, item, name, kind->min, kind->max)
          .about(field, item);
  }
  return limits;
}

}  // namespace lvmd
