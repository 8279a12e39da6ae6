#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <thread>

#include "lib/base/disks.hpp"
#include "lvmctl/doctor/doctor.hpp"
#include "lvmctl/volumes/usage.hpp"
#include "lvmd/v1/transfer.grpc.pb.h"

namespace lvmd::cli {
namespace {

struct Overview {
  v1::NodeStatus node;
  std::vector<v1::Transfer> jobs;
};

Result<Overview> read_overview(const GlobalOptions& global) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kRead));
  Overview overview;
  ASSIGN_OR_RETURN(overview.node, examined_status(daemon));
  const auto transfers = daemon.call<v1::TransferService>(&v1::TransferService::Stub::List,
                                                          v1::ListTransfersRequest{});
  // The read-only socket does not show transfers.
  if (!transfers && transfers.error().code == Code::kUnimplemented) return overview;
  RETURN_IF_ERROR(transfers);
  for (const v1::Transfer& transfer : transfers->transfers())
    if (transfer.phase() == v1::PHASE_PENDING || transfer.phase() == v1::PHASE_RUNNING)
      overview.jobs.push_back(transfer);
  return overview;
}

// "backup" for OPERATION_BACKUP.
std::string operation_of(const v1::Transfer& job) {
  std::string name = v1::Operation_Name(job.operation());
  name.erase(0, name.find('_') + 1);
  for (char& c : name) c = static_cast<char>(std::tolower(c));
  return name;
}

Json group_json(const v1::VolumeGroupStatus& group) {
  Json json{{"name", group.name()},
            {"healthy", is_working(group)},
            {"message", group.message()},
            {"sizeBytes", group.size_bytes()},
            {"freeBytes", group.free_bytes()},
            {"disks", Json::array()},
            {"thinPools", Json::array()},
            {"unhealthyVolumes", Json::array()}};
  for (const v1::VolumeStatus& volume : group.volumes())
    if (!volume.condition().reason().empty())
      json["unhealthyVolumes"].push_back({{"name", volume.name()},
                                          {"claim", volume.claim()},
                                          {"condition", condition_json(volume.condition())}});
  for (const v1::DiskStatus& disk : group.disks())
    json["disks"].push_back({{"device", disk.device()},
                             {"sizeBytes", disk.size_bytes()},
                             {"freeBytes", disk.free_bytes()},
                             {"id", disk.id()},
                             {"condition", condition_json(disk.condition())}});
  for (const v1::ThinPoolStatus& pool : group.thin_pools())
    json["thinPools"].push_back({{"name", pool.name()},
                                 {"state", pool.state()},
                                 {"sizeBytes", pool.size_bytes()},
                                 {"provisionedBytes", pool.provisioned_bytes()},
                                 {"dataPercent", pool.data_percent()},
                                 {"metadataPercent", pool.metadata_percent()},
                                 {"condition", condition_json(pool.condition())}});
  return json;
}

Json overview_json(const Overview& overview) {
  Json json{{"version", overview.node.version()},
            {"nodeName", overview.node.node_name()},
            {"volumeGroups", Json::array()},
            {"deviceClasses", Json::array()},
            {"jobs", Json::array()}};
  for (const auto& group : overview.node.volume_groups())
    json["volumeGroups"].push_back(group_json(group));
  for (const v1::DeviceClassStatus& each : overview.node.device_classes())
    json["deviceClasses"].push_back({{"name", each.name()},
                                     {"volumeGroup", each.volume_group()},
                                     {"thinPool", each.thin_pool()},
                                     {"default", each.is_default()},
                                     {"volumes", each.volume_count()},
                                     {"provisionedBytes", each.provisioned_bytes()},
                                     {"availableBytes", each.available_bytes()},
                                     {"problem", each.problem()}});
  for (const v1::Transfer& job : overview.jobs)
    json["jobs"].push_back({{"operation", operation_of(job)},
                            {"id", job.id()},
                            {"volume", job.name()},
                            {"step", job.step()},
                            {"doneBytes", job.progress().done_bytes()},
                            {"totalBytes", job.progress().total_bytes()}});
  return json;
}

std::string health_text(const v1::NodeStatus& node) {
  std::string text;
  for (const v1::VolumeGroupStatus& group : node.volume_groups()) {
    if (!is_working(group))
      text += colored(Color::kRed, fmt::format("Volume group {} is not healthy:", group.name()));
    else if (!group.message().empty())
      text += colored(Color::kYellow, fmt::format("Volume group {} has a notice:", group.name()));
    else
      continue;
    std::string details = " " + group.message() + "\n";
    for (const v1::ThinPoolStatus& pool : group.thin_pools())
      if (!details.contains(pool.condition().message()))
        details += fmt::format("  Thin pool {}: {}\n", pool.name(), pool.condition().message());
    for (const auto& [condition, names] : problems_of(group)) {
      const auto& [state, message] = condition;
      details += fmt::format("  These volumes are {}: {}\n", state, fmt::join(names, ", "));
      if (!details.contains(message)) details += "    " + message + "\n";
    }
    text += printable(details);
  }
  if (!text.empty()) return text;
  return fmt::format("lvmd {} is {}.\n", printable(node.version()),
                     colored(Color::kGreen, "healthy"));
}

std::string overview_text(const Overview& overview) {
  std::vector<Row> groups{{"GROUP AND DISKS", "SIZE", "FREE", "ALLOCATED"}};
  std::vector<Row> pools{{"THIN POOL", "SIZE", "STATE", "METADATA", "DATA"}};
  std::vector<Row> classes{{"CLASS", "FROM", "VOLUMES", "AVAILABLE", "PROVISIONED"}};
  std::vector<Row> jobs{{"JOB", "ID", "STEP", "PROGRESS"}};
  const auto space = [](std::string name, std::uint64_t size, std::uint64_t free) {
    if (size == 0) return Row{std::move(name), "", "", ""};
    return Row{std::move(name), format_size(size), format_size(free),
               bar(fraction_of(size - free, size))};
  };
  for (const v1::VolumeGroupStatus& group : overview.node.volume_groups()) {
    groups.push_back(space(group.name(), group.size_bytes(), group.free_bytes()));
    for (const v1::DiskStatus& disk : group.disks())
      groups.push_back(
          space("  " + (disk.device().empty() ? fmt::format("(missing) {}", short_id(disk.id()))
                                              : disk.device()),
                disk.size_bytes(), disk.free_bytes()));
    for (const v1::ThinPoolStatus& pool : group.thin_pools())
      pools.push_back({group.name() + "/" + pool.name(), format_size(pool.size_bytes()),
                       pool.state(), fmt::format("{}%", static_cast<int>(pool.metadata_percent())),
                       bar(pool.data_percent() / 100)});
  }
  for (const v1::DeviceClassStatus& each : overview.node.device_classes()) {
    const std::uint64_t used = each.provisioned_bytes();
    const bool usable = each.problem().empty();
    classes.push_back(
        {each.name() + (each.is_default() ? " (default)" : ""),
         each.volume_group() + (each.thin_pool().empty() ? "" : "/") + each.thin_pool(),
         std::to_string(each.volume_count()),
         usable ? format_size(each.available_bytes()) : "unusable",
         usable ? bar(fraction_of(used, used + each.available_bytes())) : ""});
  }
  for (const v1::Transfer& job : overview.jobs)
    jobs.push_back({operation_of(job), job.id(), job.step(),
                    bar(fraction_of(job.progress().done_bytes(), job.progress().total_bytes()))});
  std::string text = health_text(overview.node);
  for (const std::vector<Row>* const rows : {&groups, &pools, &classes, &jobs})
    if (rows->size() > 1) text += "\n" + table(*rows);
  const auto keeps = [](const auto& group) { return !group.removed_volumes().empty(); };
  if (std::ranges::any_of(overview.node.volume_groups(), keeps))
    text += "\nAVAILABLE includes the space of the volumes in `lvmctl list --removed`.\n";
  return text;
}

std::string format_overview(const Overview& overview, Format format) {
  if (is_structured(format)) return serialize(overview_json(overview), format);
  if (format != Format::kName) return overview_text(overview);
  std::string names;
  for (const auto& device_class : overview.node.device_classes())
    names += device_class.name() + "\n";
  return names;
}

// Runs until a signal ends the process. It outlasts a restart of lvmd.
Status watch_status(const GlobalOptions& global) {
  const bool redraws = ::isatty(STDOUT_FILENO) != 0 && !is_structured(global.format);
  const std::string_view separator = global.format == Format::kYaml ? "---\n" : "\n";
  for (std::string shown;; std::this_thread::sleep_for(std::chrono::seconds{1})) {
    const auto overview = read_overview(global);
    if (!overview && (shown.empty() || overview.error().code != Code::kUnavailable))
      return std::unexpected(overview.error());
    std::string text;
    if (overview)
      text = format_overview(*overview, global.format);
    else if (is_structured(global.format))
      text = serialize({{"error", overview.error().message}}, global.format);
    else
      text = overview.error().message + "\n";
    if (text == shown) continue;
    print(redraws ? "\033[H\033[2J" + text : text + std::string{separator});
    shown = std::move(text);
  }
}

}  // namespace

Status show_status(const GlobalOptions& global, bool watch) {
  if (watch) return watch_status(global);
  ASSIGN_OR_RETURN(const auto overview, read_overview(global));
  print(format_overview(overview, global.format));
  if (std::ranges::all_of(overview.node.volume_groups(), is_working)) return {};
  return fail(Code::kFailedPrecondition, "");
}

}  // namespace lvmd::cli
