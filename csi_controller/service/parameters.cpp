#include "csi_controller/service/parameters.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <span>

#include "lib/api/names.hpp"
#include "lib/api/quantity.hpp"

namespace lvmd::controller {
namespace {

constexpr std::array<std::string_view, 2> kPrefixes{"topolvm.io/", "topolvm.cybozu.com/"};
constexpr std::string_view kDeviceClass = "device-class";
constexpr std::string_view kOptionClass = "lvcreate-option-class";
constexpr std::string_view kFullCopy = "allow-full-copy";
constexpr std::string_view kMode = "snapshotMode";
constexpr std::string_view kOnline = "online";
constexpr std::string_view kStorageName = "snapshotStorageName";
// The reconciler reads the two storage keys directly from the VolumeSnapshotClass.
constexpr std::array<std::string_view, 3> kSnapshotKeys{kMode, kStorageName,
                                                        "snapshotStorageNamespace"};

std::vector<std::string_view> volume_keys() {
  std::vector keys{kDeviceClass, kOptionClass, kFullCopy};
  for (const AttributeKind& kind : kAttributeKinds) keys.push_back(kind.parameter);
  for (const IoLimitKind& kind : kIoLimitKinds) keys.push_back(kind.parameter);
  return keys;
}

// Returns the key without its prefix, or nullopt if it has neither TopoLVM prefix.
std::optional<std::string_view> own_part(std::string_view key) {
  for (const std::string_view prefix : kPrefixes)
    if (key.starts_with(prefix)) return key.substr(prefix.size());
  return std::nullopt;
}

using OwnParameters = std::map<std::string, std::string, std::less<>>;

Result<OwnParameters> read(const ParameterMap& parameters, std::span<const std::string_view> keys) {
  OwnParameters found;
  for (const auto& [key, value] : parameters) {
    const auto own = own_part(key);
    if (!own) continue;
    if (!std::ranges::contains(keys, *own))
      return fail(Code::kInvalidArgument, "parameter {} is unknown: correct or remove it", key)
          .about("parameters", key);
    const auto [other, is_new] = found.emplace(*own, value);
    if (!is_new && other->second != value)
      return fail(Code::kInvalidArgument,
                  "parameter {} has conflicting values under topolvm.io and topolvm.cybozu.com: "
                  "remove one of the two",
                  *own)
          .about("parameters", *own);
  }
  return found;
}

std::string value_or_empty(OwnParameters& parameters, std::string_view key) {
  const auto found = parameters.find(key);
  return found == parameters.end() ? std::string{} : std::move(found->second);
}

Result<bool> boolean_in(const OwnParameters& parameters, std::string_view key) {
  const auto found = parameters.find(key);
  if (found == parameters.end() || found->second == "false") return false;
  if (found->second == "true") return true;
  return fail(Code::kInvalidArgument, "parameter {} is \"{}\": use \"true\" or \"false\"", key,
              found->second)
      .about("parameters", key);
}

Result<IoLimits> with_parameters(IoLimits limits, const OwnParameters& parameters) {
  for (const IoLimitKind& kind : kIoLimitKinds)
    if (const auto found = parameters.find(kind.parameter); found != parameters.end()) {
      ASSIGN_OR_RETURN(limits.*kind.member,
                       api::parse_io_limit(kind, "parameter " + found->first, found->second));
    }
  return limits;
}

// csi-provisioner adds these parameters if it runs with --extra-create-metadata.
std::string claim_in(const ParameterMap& parameters) {
  const auto space = parameters.find("csi.storage.k8s.io/pvc/namespace");
  const auto name = parameters.find("csi.storage.k8s.io/pvc/name");
  if (space == parameters.end() || name == parameters.end()) return {};
  const std::string claim = fmt::format("{}/{}", space->second, name->second);
  return api::is_claim(claim) ? claim : std::string{};
}

}  // namespace

Result<VolumeParameters> parse_volume_parameters(const ParameterMap& parameters) {
  ASSIGN_OR_RETURN(auto found, read(parameters, volume_keys()));
  VolumeAttributes attributes;
  for (const AttributeKind& kind : kAttributeKinds) {
    std::string& value = attributes.*kind.member;
    if (!kind.is_boolean()) {
      value = value_or_empty(found, kind.parameter);
      continue;
    }
    ASSIGN_OR_RETURN(const bool is_set, boolean_in(found, kind.parameter));
    value = is_set ? kind.true_value : "";
  }
  ASSIGN_OR_RETURN(const bool allows_full_copy, boolean_in(found, kFullCopy));
  ASSIGN_OR_RETURN(const auto limits, with_parameters({}, found));
  return VolumeParameters{.device_class = value_or_empty(found, kDeviceClass),
                          .lvcreate_option_class = value_or_empty(found, kOptionClass),
                          .claim = claim_in(parameters),
                          .attributes = std::move(attributes),
                          .io_limits = limits,
                          .allows_full_copy = allows_full_copy};
}

std::vector<std::string_view> VolumeParameters::features() const {
  return features_of(attributes, !io_limits.is_unlimited());
}

std::int64_t VolumeParameters::overhead() const {
  return attributes.is_encrypted() ? std::int64_t{kLuksHeaderBytes} : 0;
}

Result<IoLimits> modified(IoLimits limits, const ParameterMap& mutable_parameters) {
  for (const auto& [key, value] : mutable_parameters)
    if (!std::ranges::contains(kIoLimitKinds, own_part(key).value_or(""), &IoLimitKind::parameter))
      return fail(Code::kInvalidArgument,
                  "mutable parameter {} is unknown: use topolvm.io/read-bytes-per-second, "
                  "write-bytes-per-second, read-iops or write-iops",
                  key)
          .about("mutable_parameters", key);
  ASSIGN_OR_RETURN(const auto found, read(mutable_parameters, volume_keys()));
  return with_parameters(limits, found);
}

Result<bool> wants_online_snapshot(const ParameterMap& parameters) {
  ASSIGN_OR_RETURN(auto found, read(parameters, kSnapshotKeys));
  const std::string mode{value_or_empty(found, kMode)};
  // A class that names a storage needs an explicit mode. Otherwise its user could mistake a
  // snapshot that is only on the node for a backup.
  if (mode != kOnline && mode != "offline" && !value_or_empty(found, kStorageName).empty())
    return fail(Code::kInvalidArgument,
                "the VolumeSnapshotClass names a storage, but topolvm.io/snapshotMode is \"{}\": "
                "set it to online for a backup, or to offline for a snapshot on the node",
                mode)
        .about("parameters", "topolvm.io/snapshotMode");
  return mode == kOnline;
}

}  // namespace lvmd::controller
