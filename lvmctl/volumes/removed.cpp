#include "lvmctl/volumes/removed.hpp"

#include <fmt/ranges.h>
#include <google/protobuf/util/time_util.h>

#include <algorithm>

#include "lib/api/names.hpp"
#include "lib/base/reason.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/volumes/volumes.hpp"
#include "lvmd/v1/volume.grpc.pb.h"

namespace lvmd::cli {
namespace {

using Stub = v1::VolumeService::Stub;

std::string short_id(const v1::RemovedVolume& removed) {
  constexpr std::size_t kShownIdCharacters = 8;
  return removed.id().substr(0, kShownIdCharacters);
}

std::string time_of(std::int64_t seconds) {
  using google::protobuf::util::TimeUtil;
  return TimeUtil::ToString(TimeUtil::SecondsToTimestamp(seconds));
}

// Turns "0:lvmctl" into "lvmctl (uid 0)".
std::string remover_of(const v1::RemovedVolume& removed) {
  const std::string& text = removed.removed_by();
  const std::size_t colon = text.find(':');
  if (colon == std::string::npos) return text;
  return fmt::format("{} (uid {})", text.substr(colon + 1), text.substr(0, colon));
}

std::vector<RemovedVolume> all_removed(const v1::NodeStatus& node) {
  std::vector<RemovedVolume> all;
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    for (const v1::RemovedVolume& removed : group.removed_volumes())
      all.push_back({group.name(), removed});
  return all;
}

// Looks all names up before anything changes.
Result<std::vector<RemovedVolume>> select(Daemon& daemon, const RemovedOptions& options) {
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  std::vector<RemovedVolume> selected;
  for (const std::string& name : options.volumes) {
    ASSIGN_OR_RETURN(auto removed, find_removed(node, name));
    const auto is_same = [&](const RemovedVolume& other) {
      return other.status.id() == removed.status.id();
    };
    if (std::ranges::none_of(selected, is_same)) selected.push_back(std::move(removed));
  }
  if (!options.all) return selected;
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    if (group.disks().empty())
      return fail(Code::kUnavailable, "cannot read volume group {}: {}", group.name(),
                  group.message());
  return all_removed(node);
}

Status undelete(Daemon& daemon, const GlobalOptions& global, const RemovedVolume& removed,
                const std::string& name) {
  const v1::VolumeStatus& volume = removed.status.volume();
  // A volume of TopoLVM may be a raw block volume without a tag that says so.
  const bool may_be_raw_block =
      volume.raw_block() || (is_uuid(volume.name()) && volume.fs_type().empty());
  if (name != volume.name() && may_be_raw_block) RETURN_IF_ERROR(check_name_for_raw_block(name));
  v1::UndeleteVolumeRequest request;
  request.set_volume_group(removed.volume_group);
  request.set_id(removed.status.id());
  request.set_name(name);
  auto done = daemon.call<v1::VolumeService>(&Stub::UndeleteVolume, request);
  if (!done && done.error().reason == reason::kNameTaken)
    done.error().message += ": choose another name with --name";
  RETURN_IF_ERROR(done);
  const client::VolumeName key{name, volume.device_class()};
  std::string sentence = fmt::format("Volume {} is back.", name);
  if (volume.retired())
    sentence += " It is the outdated copy of a volume that has moved, and stays inactive.";
  else if (!volume.claim().empty())
    sentence += fmt::format(" For the objects of its claim {}, run `lvmctl export --claims {}`.",
                            volume.claim(), name);
  return report(daemon, global, key, sentence);
}

}  // namespace

Result<RemovedVolume> find_removed(const v1::NodeStatus& node, const std::string& name) {
  std::vector<RemovedVolume> found;
  std::vector<std::string> choices;
  for (const RemovedVolume& each : all_removed(node)) {
    const v1::VolumeStatus& volume = each.status.volume();
    const bool is_id = name == short_id(each.status) || name == each.status.id();
    const bool is_former_name =
        name == volume.name() || name == each.volume_group + "/" + volume.name();
    const bool is_match = is_id || is_former_name || name == volume.claim();
    if (name.empty() || !is_match) continue;
    found.push_back(each);
    choices.push_back(
        fmt::format("{} (removed {})", short_id(each.status), time_of(each.status.removed_at())));
  }
  if (found.size() == 1) return found.front();
  if (found.empty())
    return fail(Code::kNotFound,
                "lvmd keeps no removed volume \"{}\": see `lvmctl list --removed`, or "
                "`lvmctl list` if it may be back already",
                name);
  return fail(Code::kInvalidArgument,
              "\"{}\" names several removed volumes: pass one of the IDs {}", name,
              fmt::join(choices, ", "));
}

std::string how_to_undo(const v1::NodeStatus& node, const Volume& volume) {
  for (const auto& [group, removed] : all_removed(node))
    if (removed.volume().uuid() == volume.status.uuid() && removed.volume().name() == volume.name())
      return fmt::format(
          " lvmd keeps its data until {1}, unless it needs the space: `lvmctl undelete {0}` brings "
          "it back, and `lvmctl release {0}` destroys it.",
          short_id(removed), time_of(removed.kept_until()));
  return {};
}

void print_removed(const v1::NodeStatus& node, const std::string& device_class, Format format) {
  std::vector<Row> rows{{"ID", "NAME", "CLASS", "SIZE", "CLAIM", "REMOVED", "BY", "UNTIL"}};
  Json items = Json::array();
  std::string ids;
  for (const auto& [group, removed] : all_removed(node)) {
    const v1::VolumeStatus& volume = removed.volume();
    if (!device_class.empty() && volume.device_class() != device_class) continue;
    ids += short_id(removed) + "\n";
    rows.push_back({short_id(removed), volume.name(), volume.device_class(),
                    format_size(volume.size_bytes()), volume.claim(), time_of(removed.removed_at()),
                    remover_of(removed), time_of(removed.kept_until())});
    items.push_back({{"id", short_id(removed)},
                     {"name", volume.name()},
                     {"deviceClass", volume.device_class()},
                     {"volumeGroup", group},
                     {"lvName", removed.lv_name()},
                     {"sizeBytes", volume.size_bytes()},
                     {"claim", claim_json(volume.claim())},
                     {"removedAt", time_of(removed.removed_at())},
                     {"removedBy", remover_of(removed)},
                     {"keptUntil", time_of(removed.kept_until())}});
  }
  if (is_structured(format))
    print(serialize(items, format));
  else
    print(format == Format::kName ? ids : table(std::move(rows)));
}

Status undelete_volumes(const GlobalOptions& global, const RemovedOptions& options) {
  if (!options.new_name.empty() && options.volumes.size() != 1)
    return fail(Code::kInvalidArgument, "--name needs exactly one volume");
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto selected, select(daemon, options));
  for (const RemovedVolume& each : selected)
    RETURN_IF_ERROR(
        undelete(daemon, global, each,
                 options.new_name.empty() ? each.status.volume().name() : options.new_name));
  return {};
}

Status release_volumes(const GlobalOptions& global, const RemovedOptions& options) {
  if (options.all != options.volumes.empty())
    return fail(Code::kInvalidArgument, "either name removed volumes, or pass --all");
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto selected, select(daemon, options));
  std::vector<std::string> names;
  names.reserve(selected.size());
  for (const RemovedVolume& each : selected) names.push_back(each.status.volume().name());
  if (!names.empty())
    RETURN_IF_ERROR(confirm(options.yes, fmt::format("Destroy the data of the removed volumes {}?",
                                                     fmt::join(names, ", "))));
  for (const auto& [group, removed] : selected) {
    v1::ReleaseVolumeRequest request;
    request.set_volume_group(group);
    request.set_id(removed.id());
    RETURN_IF_ERROR(daemon.call<v1::VolumeService>(&Stub::ReleaseVolume, request));
    if (!is_structured(global.format))
      print(fmt::format("Released volume {}.\n", removed.volume().name()));
  }
  if (is_structured(global.format)) print(serialize(names, global.format));
  return {};
}

}  // namespace lvmd::cli
