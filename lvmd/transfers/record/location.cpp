#include "lvmd/transfers/record/location.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstddef>

#include "lib/base/reason.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"

namespace lvmd::transfers {

Status check_below_roots(std::string_view field, std::string_view location,
                         std::span<const std::string> roots) {
  if (!is_local(location)) return {};
  const auto contains = [location](const std::string& root) {
    return filesystem::is_below(location, root);
  };
  if (std::ranges::any_of(roots, contains)) return {};
  return fail(Code::kInvalidArgument,
              "{} \"{}\" is not below any of transfers.local-roots in lvmd.yaml: {}", field,
              location, fmt::join(roots, ", "))
      .about(field, location);
}

namespace {

constexpr std::size_t kMaxLocation = 2048;
constexpr std::size_t kMaxOptionValue = 128;
constexpr std::array<std::string_view, 7> kOptions{
    "rest.connections", "s3.bucket-lookup", "s3.connections",  "s3.list-objects-v1",
    "s3.region",        "s3.retries",       "s3.storage-class"};

bool is_graphic(char c) { return c > ' ' && c < '\x7f'; }

// Returns the part between the scheme and the first '/', which would contain a user.
std::string_view authority(std::string_view url) {
  if (const std::size_t scheme = url.find("://"); scheme != std::string_view::npos)
    url.remove_prefix(scheme + 3);
  return url.substr(0, url.find('/'));
}

// Old buckets of Amazon and those of Google can have capitals and '_', and Ceph's tenants ':'.
bool is_bucket_name(std::string_view name) {
  constexpr std::string_view kInner = ".-_:";
  return name.size() >= 3 && name.size() <= 63 && !kInner.contains(name.front()) &&
         !kInner.contains(name.back()) && !name.contains("..") && !name.contains(".-") &&
         !name.contains("-.") &&
         (std::ranges::count(name, '.') != 3 ||
          name.find_first_not_of("0123456789.") != std::string_view::npos) &&
         std::ranges::all_of(
             name, [kInner](char c) { return std::isalnum(c) != 0 || kInner.contains(c); });
}

Status refuse(std::string_view field, std::string_view value, std::string_view problem) {
  return fail(Code::kInvalidArgument, "{} {}", field, problem).about(field, value);
}

}  // namespace

bool is_local(std::string_view location) { return location.starts_with('/'); }

Status check_location(std::string_view field, std::string_view location) {
  // The message does not repeat a location that may contain a password.
  if (location.empty() || location.size() > kMaxLocation)
    return refuse(field, "", fmt::format("must have 1 to {} characters", kMaxLocation));
  if (is_local(location)) {
    if (filesystem::is_plain_path(location) &&
        std::ranges::none_of(location, [](unsigned char c) { return c < ' ' || c == 0x7f; }))
      return {};
    return refuse(field, location,
                  fmt::format("\"{}\" contains empty, \".\" or \"..\" parts or control characters",
                              location));
  }
  if (!std::ranges::all_of(location, is_graphic))
    return refuse(field, "", "contains a space, a control character or a non-ASCII character");
  const bool s3 = location.starts_with("s3:");
  const bool rest = location.starts_with("rest:http://") || location.starts_with("rest:https://");
  if (!s3 && !rest)
    return refuse(field, "",
                  "must be \"s3:…\", \"rest:http://…\", \"rest:https://…\" or an absolute path");
  const std::string_view host = authority(location.substr(location.find(':') + 1));
  if (host.empty()) return refuse(field, "", "contains no host");
  if (host.contains('@'))
    return refuse(field, "", "contains a user or password: set them in credentials instead");
  std::string_view bucket{host.end(), location.end()};
  if (!bucket.empty()) bucket = bucket.substr(1, bucket.find('/', 1) - 1);
  if (s3 && !is_bucket_name(bucket))
    return refuse(
        field, "",
        "has no valid bucket name after the host: it must have 3 to 63 letters, digits, dots or "
        "hyphens, begin and end with a letter or digit, and not be an IP address");
  return {};
}

Status check_option(std::string_view field, std::string_view name, std::string_view value) {
  if (!(std::ranges::contains(kOptions, name)))
    return refuse(field, name,
                  fmt::format("\"{}\" is not allowed; allowed options: {}", name.substr(0, 64),
                              fmt::join(kOptions, ", ")));
  // restic splits the value of -o at commas.
  if (value.size() > kMaxOptionValue || !std::ranges::all_of(value, is_graphic) ||
      value.contains(',') || value.contains('"'))
    return refuse(
        field, name,
        fmt::format("\"{}\" has an invalid value: it must have at most {} printable ASCII "
                    "characters other than spaces, commas and quotes",
                    name, kMaxOptionValue));
  return {};
}

}  // namespace lvmd::transfers
