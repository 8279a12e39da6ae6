#include "lvmd/model/device_filter.hpp"

#include <fmt/format.h>

#include <cctype>
#include <string_view>

namespace lvmd::model {
namespace {

// Returns a regular expression for LVM's filter that matches only this path, or nullopt if the path
// contains a special character that brackets cannot escape.
std::optional<std::string> pattern_of(std::string_view path) {
  constexpr std::string_view kPlain = "/_-:,";
  constexpr std::string_view kBracketed = ".+@=~%";
  std::string pattern;
  for (const char c : path) {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0 || kPlain.contains(c))
      pattern += c;
    else if (kBracketed.contains(c))
      pattern += fmt::format("[{}]", c);
    else
      return std::nullopt;
  }
  return pattern;
}

}  // namespace

std::optional<std::string> only_devices(std::span<const std::string> paths, Hints hints) {
  // --devices is not an option: LVM 2.03.16 then uses freed memory if a process runs several
  // commands. Hints are off because LVM rewrites the hints file whenever the filter differs. udev's
  // device list is off because LVM needs several seconds to read a thousand devices from it.
  std::string filter;
  // The host's `scan` need not contain the paths.
  std::string scan = R"("/dev")";
  for (const std::string& path : paths) {
    const auto pattern = pattern_of(path);
    if (!pattern) return std::nullopt;
    filter += fmt::format(R"("a|^{}$|",)", *pattern);
    const std::string directory = fmt::format(R"(,"{}")", path.substr(0, path.rfind('/')));
    if (!path.starts_with("/dev/") && !scan.contains(directory)) scan += directory;
  }
  // The section syntax needs no spaces, which would split the argument.
  return fmt::format(
      R"(devices{{use_devicesfile=0}}{})"
      R"(devices{{obtain_device_list_from_udev=0}}devices{{global_filter=["a|.*|"]}})"
      R"(devices{{scan=[{}]}}devices{{filter=[{}"r|.*|"]}})",
      hints == Hints::kOff ? R"(devices{hints="none"})" : "", scan, filter);
}

}  // namespace lvmd::model
