#include "lib/api/backup_location.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "lib/api/names.hpp"
#include "lib/base/fnv.hpp"
#include "lib/base/split.hpp"

namespace lvmd::inline api {
namespace {

constexpr Names<BackupLocationPhase, 3> kPhaseNames{{{BackupLocationPhase::kPending, "Pending"},
                                                     {BackupLocationPhase::kReady, "Ready"},
                                                     {BackupLocationPhase::kError, "Error"}}};

}  // namespace

std::string_view to_string(BackupLocationPhase phase) { return name_of(kPhaseNames, phase); }

std::optional<BackupLocationPhase> parse_backup_location_phase(std::string_view text) {
  return value_of(kPhaseNames, text);
}

std::string repository_path(std::string_view base, const std::string& claim) {
  if (!base.starts_with("rest:")) return claim;
  constexpr std::array kReserved{"config", "data", "index", "keys", "locks", "snapshots"};
  const auto is_reserved = [&kReserved](const std::string& part) {
    return std::ranges::contains(kReserved, part);
  };
  // A URL without a path has three parts between its slashes: "rest:https:", "" and the host.
  constexpr std::size_t kPartsWithoutPath = 3;
  const bool has_path = split(base, '/').size() > kPartsWithoutPath;
  return has_path || std::ranges::any_of(split(claim, '/'), is_reserved) ? flat_path(claim) : claim;
}

std::string flat_path(std::string claim) {
  constexpr std::size_t kLongest = 250;
  constexpr std::size_t kHashDigits = 16;
  std::ranges::replace(claim, '/', '_');
  if (claim.size() <= kLongest) return claim;
  return fmt::format("{}{:016x}", claim.substr(0, kLongest - kHashDigits), fnv1a(claim));
}

bool is_repository_path(std::string_view path) {
  std::string claim{path};
  std::ranges::replace(claim, '_', '/');
  return is_claim(claim);
}

std::string path_of_repository(std::string_view repository) {
  std::size_t slash = repository.rfind('/');
  if (!repository.substr(slash + 1).contains('_')) slash = repository.rfind('/', slash - 1);
  const std::string_view path = repository.substr(slash + 1);
  return is_repository_path(path) ? std::string{path} : "";
}

std::string repository_at(std::string_view base, std::string_view path) {
  while (base.ends_with('/')) base.remove_suffix(1);
  return fmt::format("{}/{}", base, path);
}

std::string base_of_repository(std::string_view repository) {
  repository.remove_suffix(path_of_repository(repository).size());
  return std::string{repository};
}

std::string relocate_repository(const std::string& repository, std::string_view base) {
  const std::string path = path_of_repository(repository);
  if (path.empty() || repository_at(base, path) == repository) return repository;
  return repository_at(base, repository_path(base, path));
}

std::string to_string(const LocationName& name) {
  return fmt::format("{}/{}", name.namespace_name, name.name);
}

}  // namespace lvmd::inline api
