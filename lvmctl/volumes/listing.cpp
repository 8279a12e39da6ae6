// The output of `lvmctl list` and `lvmctl describe`, and the report after a change of a volume.
#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "lvmctl/volumes/removed.hpp"
#include "lvmctl/volumes/usage.hpp"
#include "lvmctl/volumes/volumes.hpp"

namespace lvmd::cli {
namespace {

std::string size_or_empty(std::optional<std::uint64_t> bytes) {
  return bytes ? format_size(*bytes) : "";
}

std::string content_of(const v1::VolumeStatus& volume, const Usage& usage) {
  if (volume.raw_block()) return "raw block";
  return usage.mounts.empty() ? volume.fs_type() : usage.mounts.front().fs_type;
}

std::string state_of(const v1::VolumeStatus& volume, const Usage& usage) {
  if (!volume.restore().empty()) return "restoring";
  if (!volume.sealed_by().empty()) return volume.retired() ? "moved" : "sealed";
  if (is_temporary(volume)) return "temporary";
  const v1::Condition& condition = volume.condition();
  if (condition.state() == "unusable" && condition.reason() != "VolumeInactive" &&
      usage.pool_state != "out_of_data_space")
    return "unusable";
  if (volume.dev_major() == 0) return "inactive";
  if (usage.pool_state == "out_of_data_space") return "pool-full";
  if (!usage.pool_state.empty() && usage.pool_state != "ok") return "pool-error";
  if (condition.reason() == "WritesLost") return "writes-lost";
  if (!condition.reason().empty()) return condition.state();
  return volume.read_only() ? "read-only" : "writable";
}

std::vector<std::string> targets_of(const Usage& usage) {
  std::vector<std::string> targets;
  targets.reserve(usage.mounts.size());
  for (const Mount& mount : usage.mounts) targets.push_back(mount.target);
  return targets;
}

Json volume_json(const Volume& volume, const Usage& usage) {
  const v1::VolumeStatus& status = volume.status;
  const auto number = [](std::optional<std::uint64_t> bytes) {
    return bytes ? Json(*bytes) : Json();
  };
  Json object{{"name", volume.name()},
              {"deviceClass", status.device_class()},
              {"volumeGroup", volume.volume_group},
              {"thinPool", status.thin_pool()},
              {"path", volume.path()},
              {"state", state_of(status, usage)},
              {"sizeBytes", status.size_bytes()},
              {"usedBytes", number(usage.file_system_bytes)},
              {"allocatedBytes", number(usage.allocated_bytes)},
              {"origin", status.origin()},
              {"content", content_of(status, usage)}};
  const VolumeAttributes attributes = get_attributes(status);
  for (const AttributeKind& kind : kAttributeKinds)
    if (kind.is_boolean())
      object[std::string{kind.parameter}] = !(attributes.*kind.member).empty();
    else
      object[kind.field] = attributes.*kind.member;
  object["condition"] = condition_json(status.condition());
  object["ioLimits"] = status.io_limits();
  object["mounts"] = targets_of(usage);
  object["claim"] = claim_json(status.claim());
  object["owner"] = status.owner();
  object["tags"] = std::vector<std::string>{status.tags().begin(), status.tags().end()};
  return object;
}

// The claim of the volume's origin, or the origin's name if it has no claim.
const std::string& origin_of(const v1::VolumeGroupStatus& group, const v1::VolumeStatus& volume) {
  if (volume.origin().empty()) return volume.origin();
  const auto origin = std::ranges::find(group.volumes(), volume.origin(), &v1::VolumeStatus::name);
  return origin == group.volumes().end() || origin->claim().empty() ? volume.origin()
                                                                    : origin->claim();
}

Row row_of(const v1::VolumeGroupStatus& group, const v1::VolumeStatus& volume, const Usage& usage,
           bool wide) {
  std::string mounts;
  if (wide)
    mounts = fmt::format("{}", fmt::join(targets_of(usage), ","));
  else if (usage.mounts.size() == 1 && !usage.mounts.front().target.contains("/kubernetes.io"))
    mounts = usage.mounts.front().target;
  else if (!usage.mounts.empty())  // kubelet's paths are longer than a line.
    mounts = fmt::format("{} mount{}", usage.mounts.size(), usage.mounts.size() > 1 ? "s" : "");
  Row row{volume.name(),
          volume.device_class(),
          format_size(volume.size_bytes()),
          size_or_empty(usage.file_system_bytes ? usage.file_system_bytes : usage.allocated_bytes),
          state_of(volume, usage),
          origin_of(group, volume),
          volume.claim()};
  if (wide)
    row.insert(row.end(),
               {group.name(), size_or_empty(usage.allocated_bytes), content_of(volume, usage)});
  row.push_back(std::move(mounts));
  return row;
}

std::string details_of(const Volume& volume, const Usage& usage) {
  const v1::VolumeStatus& status = volume.status;
  const auto share = [&status](std::optional<std::uint64_t> bytes) {
    return bytes ? fmt::format("{}  {}", bar(fraction_of(*bytes, status.size_bytes())),
                               format_size(*bytes))
                 : "";
  };
  std::vector<Row> rows{{"Name:", volume.name()},
                        {"Claim:", status.claim()},
                        {"Device class:", status.device_class()},
                        {"Volume group:", volume.volume_group},
                        {"Thin pool:", status.thin_pool()},
                        {"Path:", volume.path()},
                        {"State:", state_of(status, usage)},
                        {"Size:", fmt::format("{} ({} bytes)", format_size(status.size_bytes()),
                                              status.size_bytes())},
                        {"Content:", content_of(status, usage)}};
  for (const AttributeKind& kind : kAttributeKinds) {
    std::string value = get_attributes(status).*kind.member;
    if (kind.is_boolean())
      for (char& letter : value) letter = static_cast<char>(std::toupper(letter));
    rows.push_back({fmt::format("{}:", kind.label), value});
  }
  rows.insert(rows.end(), {{"IO limits:", status.io_limits()},
                           {"Used by files:", share(usage.file_system_bytes)},
                           {"Used in the pool:", share(usage.allocated_bytes)},
                           {"Origin:", status.origin()},
                           {"Owner:", status.owner()},
                           {"Tags:", fmt::format("{}", fmt::join(status.tags(), ", "))}});
  if (!status.condition().reason().empty())
    rows.push_back({"Problem:", status.condition().message()});
  for (const Mount& mount : usage.mounts) rows.push_back({"Mounted at:", mount.target});
  if (usage.mounts.empty()) rows.push_back({"Mounted at:", ""});
  return table(std::move(rows), /*heading=*/false);
}

Status print_volume(Daemon& daemon, Format format, const client::VolumeName& name) {
  ASSIGN_OR_RETURN(const auto node, examined_status(daemon));
  ASSIGN_OR_RETURN(const auto volume, find_volume(node, name.name, name.device_class));
  ASSIGN_OR_RETURN(const auto mounts, read_mounts());
  const auto group =
      std::ranges::find(node.volume_groups(), volume.volume_group, &v1::VolumeGroupStatus::name);
  const Usage usage = usage_of(*group, volume.status, mounts);
  if (is_structured(format))
    print(serialize(volume_json(volume, usage), format));
  else
    print(format == Format::kName ? volume.name() + "\n" : details_of(volume, usage));
  return {};
}

// Prints the volumes of the class, or all volumes if it is empty.
void print_volumes(const v1::NodeStatus& node, const Mounts& mounts,
                   const std::string& device_class, Format format) {
  const bool wide = format == Format::kWide;
  std::vector<Row> rows{{"NAME", "CLASS", "SIZE", "USED", "STATE", "ORIGIN", "CLAIM", "MOUNTS"}};
  if (wide) rows[0].insert(rows[0].end() - 1, {"GROUP", "ALLOCATED", "CONTENT"});
  Json volumes = Json::array();
  std::string names;
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    for (const v1::VolumeStatus& volume : group.volumes()) {
      if (!device_class.empty() && volume.device_class() != device_class) continue;
      const auto usage = [&] { return usage_of(group, volume, mounts); };
      if (format == Format::kName)
        names += volume.name() + "\n";
      else if (is_structured(format))
        volumes.push_back(volume_json({group.name(), volume}, usage()));
      else
        rows.push_back(row_of(group, volume, usage(), wide));
    }
  if (is_structured(format))
    print(serialize(volumes, format));
  else
    print(format == Format::kName ? names : table(std::move(rows)));
}

}  // namespace

Json claim_json(const std::string& claim) {
  const std::size_t slash = claim.find('/');
  if (slash == std::string::npos) return {};
  return {{"namespace", claim.substr(0, slash)}, {"name", claim.substr(slash + 1)}};
}

Status report(Daemon& daemon, const GlobalOptions& global, const client::VolumeName& volume,
              std::string_view sentence) {
  if (is_structured(global.format)) return print_volume(daemon, global.format, volume);
  print(global.format == Format::kName ? volume.name + "\n"
                                       : printable(std::string{sentence}) + "\n");
  return {};
}

Status describe_volume(const GlobalOptions& global, const std::string& name) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kRead));
  return print_volume(daemon, global.format, {name, ""});
}

Status list_volumes(const GlobalOptions& global, const std::string& only_class, bool removed) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kRead));
  ASSIGN_OR_RETURN(const auto node, examined_status(daemon));
  std::string only_group;
  if (!only_class.empty()) {
    ASSIGN_OR_RETURN(const auto device_class, find_class(node, only_class));
    only_group = device_class.volume_group();
  }
  ASSIGN_OR_RETURN(const auto mounts, read_mounts());
  if (removed)
    print_removed(node, only_class, global.format);
  else
    print_volumes(node, mounts, only_class, global.format);
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    if (group.disks().empty() && (only_group.empty() || only_group == group.name()))
      return fail(Code::kUnavailable, "the list lacks the volumes of volume group {}: {}",
                  group.name(), group.message());
  return {};
}

}  // namespace lvmd::cli
