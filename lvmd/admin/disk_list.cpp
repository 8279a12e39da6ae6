// The output of `lvmctl disk list`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "lib/base/disks.hpp"
#include "lvmd/admin/commands.hpp"
#include "lvmd/admin/host/mirrors.hpp"
#include "lvmd/lvm/state/disk_identity.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::admin {
namespace {

using cli::Json;

Json describe_array(const GroupState& state, const model::Array& array) {
  Json members = Json::array();
  for (const model::ArrayMember& member : array.members) {
    const bool is_attached = member.is_in_array() || state.former_members.contains(member.id);
    const bool is_missing =
        member.state == model::ArrayMember::State::kMissing && array.lacks_disk();
    if (!is_attached && !is_missing) continue;
    std::string_view condition =
        to_string(member.responds ? member.state : model::ArrayMember::State::kFailed);
    if (is_attached && !member.is_in_array()) condition = "unused";
    members.push_back({{"id", member.id},
                       {"path", is_attached ? member.paths.front() : ""},
                       {"links", member.paths},
                       {"serial", member.serial},
                       {"sizeBytes", member.size.value},
                       {"state", condition},
                       {"badSectors", member.own_bad_sectors()}});
  }
  Json lost = Json::array();
  for (const model::SectorRange& range : lost_sectors(array))
    lost.push_back({{"first", range.first}, {"count", range.count}});
  const auto progress = progress_of(array);
  return {{"id", array.id},
          {"path", array.device},
          {"progress", progress ? Json(*progress) : Json{}},
          {"mismatchedSectors", array.mismatched_sectors},
          {"lostSectors", lost},
          {"members", members}};
}

Json describe_pv(const GroupState& state, std::uint32_t index) {
  const model::VolumeGroup& group = state.group;
  const model::PhysicalVolume& pv = group.physical_volumes[index];
  RecordedPv names{state.name, pv.id,
                   pv.paths.empty() ? "" : state::identify_disk(pv.name()).serial, pv.paths};
  for (const RecordedPv& record : read_recorded_pvs(state.name))
    if (record.id == pv.id && pv.paths.empty()) names = record;
  Json volumes = Json::array();
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (lv.is_visible() && !model::is_removed(lv) && lv.role != model::LvRole::kThinPool &&
        std::ranges::binary_search(lv.disks, index))
      volumes.push_back({{"name", lv.name},
                         {"claim", model::claim_of(lv.tags).value_or("")},
                         {"state", to_string(condition_of(group, lv).state)}});
  std::uint64_t unused = state.geometry.contains(pv.id) ? state.geometry.at(pv.id).unused.value : 0;
  model::Condition condition = condition_of(group, pv);
  if (condition.is_healthy()) condition.message = pv.array_finding.message;
  Json arrays = Json::array();
  for (const model::Array& array : pv.arrays) {
    arrays.push_back(describe_array(state, array));
    if (array.device == pv.name()) unused += unused_space(array).value;
    if (array.is_outdated)
      condition = {model::Condition::State::kUnusable, "ArrayOutdated", describe_outdated(array)};
  }
  return {{"id", pv.id},
          {"path", pv.paths.empty() ? "" : pv.name()},
          {"links", names.paths},
          {"serial", names.serial},
          {"volumeGroup", state.name},
          {"sizeBytes", to_bytes(pv.size, group.extent_size).value},
          {"freeBytes", to_bytes(pv.free, group.extent_size).value},
          {"unusedBytes", unused},
          {"state", to_string(condition.state)},
          {"reason", condition.reason},
          {"message", condition.message},
          {"arrays", arrays},
          {"volumes", volumes}};
}

class DiskTables {
 public:
  void add(const Json& disk) {
    const std::string name =
        add_row(disk, "", disk.at("volumeGroup"), cli::format_size(disk.at("freeBytes")));
    for (const Json& volume : disk.at("volumes"))
      disks_by_volume_[cli::Row{volume.at("name"), volume.at("claim"), volume.at("state")}]
          .push_back(name);
    if (const std::string message = disk.at("message"); !message.empty()) advice_ += message + "\n";
    if (const std::uint64_t unused = disk.at("unusedBytes"); unused != 0)
      advice_ += fmt::format("disk {0} has grown by {1}: run `lvmctl disk resize {0}`\n", name,
                             cli::format_size(unused));
    for (const Json& array : disk.at("arrays")) {
      const std::string path = array.at("path");
      for (const Json& member : array.at("members")) add_row(member, "  ", "", "");
      if (!array.at("progress").is_null())
        advice_ += fmt::format("array {}: {}\n", path, cli::bar(array.at("progress")));
      for (const Json& range : array.at("lostSectors"))
        advice_ += fmt::format("array {} has lost {} sectors at sector {}\n", path,
                               range.at("count").dump(), range.at("first").dump());
    }
  }

  [[nodiscard]] std::string text(cli::Format format) const {
    if (format == cli::Format::kName) return names_;
    std::vector<cli::Row> volumes{{"VOLUME", "CLAIM", "STATE", "DISKS"}};
    for (const auto& [row, paths] : disks_by_volume_)
      volumes.emplace_back(row).push_back(fmt::format("{}", fmt::join(paths, ",")));
    return cli::table(rows_) + (volumes.size() > 1 ? "\n" + cli::table(volumes) : "") +
           (advice_.empty() ? "" : "\n" + cli::printable(advice_));
  }

 private:
  // Returns the name of the disk.
  std::string add_row(const Json& disk, const std::string& indent, const std::string& group,
                      const std::string& free) {
    const std::string id{short_id(disk.at("id").get<std::string>())};
    const std::string path = disk.at("path");
    const std::uint64_t size = disk.at("sizeBytes");
    rows_.push_back({indent + (path.empty() ? "(missing)" : path), id, disk.at("serial"), group,
                     size == 0 ? "" : cli::format_size(size), free, disk.at("state")});
    std::string name = path.empty() ? id : path;
    names_ += name + "\n";
    return name;
  }

  std::vector<cli::Row> rows_{{"DISK", "ID", "SERIAL", "GROUP", "SIZE", "FREE", "STATE"}};
  std::map<cli::Row, std::vector<std::string>> disks_by_volume_;
  std::string names_;
  std::string advice_;
};

}  // namespace

void print_disks(std::span<const GroupState> states, cli::Format format) {
  Json disks = Json::array();
  for (const GroupState& state : states)
    for (std::uint32_t index = 0; index < state.group.physical_volumes.size(); ++index)
      disks.push_back(describe_pv(state, index));
  if (is_structured(format)) return cli::print(serialize(disks, format));
  DiskTables tables;
  for (const Json& disk : disks) tables.add(disk);
  cli::print(tables.text(format));
}

}  // namespace lvmd::admin
