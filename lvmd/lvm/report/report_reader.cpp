#include "lvmd/lvm/report/report_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <map>
#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <utility>

#include "lib/base/field_reader.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/run_program.hpp"
#include "lvmd/model/device_filter.hpp"

namespace lvmd::report {
namespace {

// A view of one row of the report, valid as long as the JSON document. All values are strings.
class ReportRow {
 public:
  explicit ReportRow(const nlohmann::json& row) : row_(&row) {}

  [[nodiscard]] Result<std::string> text(const char* field) const;
  [[nodiscard]] Result<std::uint64_t> number(const char* field) const;
  // Absent if the field is empty: it does not apply to the row.
  [[nodiscard]] Result<std::optional<double>> percent(const char* field) const;
  // Absent if the field is empty or -1, which LVM prints for inactive volumes.
  [[nodiscard]] Result<std::optional<std::uint32_t>> device_number(const char* field) const;
  [[nodiscard]] Result<std::vector<std::string>> list(const char* field) const;
  // A UUID without dashes, 32 characters.
  [[nodiscard]] Result<std::string> id(const char* field) const;
  // The name of a volume, without the brackets of hidden volumes.
  [[nodiscard]] Result<std::string> name(const char* field) const;

 private:
  const nlohmann::json* row_;
};

std::unexpected<Error> bad_field(const char* field, std::string_view value, const char* expected) {
  return fail(Code::kInternal, "LVM's report has {} \"{}\", expected {}", field, value, expected);
}

Result<std::string> ReportRow::text(const char* field) const {
  const auto found = row_->find(field);
  if (found == row_->end() || !found->is_string())
    return fail(Code::kInternal, "LVM's report has a row without the field {}", field);
  return found->get<std::string>();
}

Result<std::uint64_t> ReportRow::number(const char* field) const {
  ASSIGN_OR_RETURN(const auto value, text(field));
  const auto number = parse_number<std::uint64_t>(value);
  if (!number) return bad_field(field, value, "a whole number");
  return *number;
}

Result<std::optional<double>> ReportRow::percent(const char* field) const {
  ASSIGN_OR_RETURN(const auto value, text(field));
  if (value.empty()) return std::nullopt;
  const auto number = parse_number<double>(value);
  if (!number) return bad_field(field, value, "a percentage");
  return number;
}

Result<std::optional<std::uint32_t>> ReportRow::device_number(const char* field) const {
  ASSIGN_OR_RETURN(const auto value, text(field));
  if (value.empty() || value == "-1") return std::nullopt;
  const auto number = parse_number<std::uint32_t>(value);
  if (!number) return bad_field(field, value, "a device number");
  return number;
}

Result<std::vector<std::string>> ReportRow::list(const char* field) const {
  ASSIGN_OR_RETURN(const auto value, text(field));
  std::vector<std::string> result;
  for (std::string_view rest = value; !rest.empty();) {
    const std::size_t comma = rest.find(',');
    result.emplace_back(rest.substr(0, comma));
    rest.remove_prefix(comma == std::string_view::npos ? rest.size() : comma + 1);
  }
  return result;
}

Result<std::string> ReportRow::id(const char* field) const {
  ASSIGN_OR_RETURN(auto value, text(field));
  std::string id = value;
  std::erase(id, '-');
  if (id.size() != 32) return bad_field(field, value, "an LVM UUID");
  return id;
}

Result<std::string> ReportRow::name(const char* field) const {
  auto value = text(field);
  if (value && value->size() > 2 && value->starts_with('[') && value->ends_with(']'))
    return value->substr(1, value->size() - 2);
  return value;
}

using nlohmann::json;

// The parts of the report and their fields. lv_name is empty for a free area of a PV.
constexpr std::array<std::pair<const char*, const char*>, 5> kFields{{
    {"vg", "vg_uuid,vg_name,vg_seqno,vg_extent_size,vg_exported,vg_allocation_policy,vg_tags"},
    {"pv", "pv_uuid,pv_name,pv_pe_count,pv_pe_alloc_count,pv_allocatable,pv_missing,pv_tags"},
    {"lv",
     "lv_uuid,lv_name,lv_size,lv_attr,lv_role,lv_layout,lv_tags,pool_lv,origin,origin_size,"
     "lv_parent,lv_kernel_major,lv_kernel_minor,data_percent,metadata_percent"},
    {"seg", "lv_uuid,seg_start_pe,segtype,stripes"},
    {"pvseg", "pv_uuid,pvseg_start,pvseg_size,lv_name"},
}};

struct FirstSegment {
  std::string type;
  std::uint32_t stripes = 1;
};

std::vector<ReportRow> rows(const json& report, const char* part) {
  std::vector<ReportRow> result;
  const auto found = report.find(part);
  if (found == report.end() || !found->is_array()) return result;
  for (const json& row : *found)
    if (row.is_object()) result.emplace_back(row);
  return result;
}

Result<model::VolumeGroup> parse_head(const ReportRow& row) {
  FieldReader read;
  model::VolumeGroup group;
  group.id = read.unwrap(row.id("vg_uuid"));
  group.name = read.unwrap(row.text("vg_name"));
  group.seqno = read.unwrap(row.number("vg_seqno"));
  group.extent_size = {read.unwrap(row.number("vg_extent_size"))};
  group.allocation_policy = row.text("vg_allocation_policy").value_or("normal");
  group.tags = row.list("vg_tags").value_or(std::vector<std::string>{});
  group.source = model::StateSource::kReport;
  if (!read.unwrap(row.text("vg_exported")).empty())
    return fail(Code::kUnavailable,
                "volume group {} is exported: `vgimport {}` makes it usable again", group.name,
                group.name);
  return read.finish(std::move(group));
}

Result<model::PhysicalVolume> parse_pv(const ReportRow& row) {
  FieldReader read;
  model::PhysicalVolume pv;
  pv.id = read.unwrap(row.id("pv_uuid"));
  pv.size = {read.unwrap(row.number("pv_pe_count"))};
  const std::uint64_t used = read.unwrap(row.number("pv_pe_alloc_count"));
  pv.free = {pv.size.value > used ? pv.size.value - used : 0};
  pv.allocatable = !read.unwrap(row.text("pv_allocatable")).empty();
  pv.missing = !read.unwrap(row.text("pv_missing")).empty();
  auto device = read.unwrap(row.text("pv_name"));
  pv.tags = row.list("pv_tags").value_or(std::vector<std::string>{});
  if (device.starts_with('/')) pv.paths = {device};
  if (!pv.missing) pv.device = std::move(device);
  return read.finish(std::move(pv));
}

// `hidden`: the name is in brackets. The role "private" is not sufficient: a thin pool in use is
// private, but visible.
model::LvRole role_of(bool hidden, const std::vector<std::string>& roles,
                      const std::vector<std::string>& layout) {
  const bool is_cache_pool =
      std::ranges::contains(layout, "cache") && std::ranges::contains(layout, "pool");
  if (hidden || is_cache_pool) return model::LvRole::kInternal;
  if (std::ranges::contains(layout, "thin"))
    return std::ranges::contains(layout, "pool") ? model::LvRole::kThinPool : model::LvRole::kThin;
  return std::ranges::contains(roles, "thicksnapshot") ? model::LvRole::kCowSnapshot
                                                       : model::LvRole::kPlain;
}

model::DeviceState device_state(std::uint32_t major, std::uint32_t minor, model::LvAttr flags) {
  return {.major = major,
          .minor = minor,
          .open_count = flags.is_open() ? 1 : 0,
          .suspended = flags.is_suspended(),
          .read_only = flags.is_device_read_only(),
          .live_table = !flags.lacks_live_table(),
          .inactive_table = flags.has_only_inactive_table()};
}

Result<model::LogicalVolume> parse_lv(const ReportRow& row, std::string_view vg_name,
                                      const std::map<std::string, FirstSegment>& segments) {
  FieldReader read;
  model::LogicalVolume lv;
  lv.name = read.unwrap(row.name("lv_name"));
  lv.id = read.unwrap(row.id("lv_uuid"));
  const bool hidden = read.unwrap(row.text("lv_name")) != lv.name;
  const auto layout = read.unwrap(row.list("lv_layout"));
  lv.role = role_of(hidden, read.unwrap(row.list("lv_role")), layout);
  lv.size = {read.unwrap(row.number("lv_size"))};
  if (lv.role == model::LvRole::kCowSnapshot) lv.size = {read.unwrap(row.number("origin_size"))};
  lv.tags = read.unwrap(row.list("lv_tags"));
  lv.origin = read.unwrap(row.name("origin"));
  // LVM reports the parent for parts of RAID volumes, mirrors and pools, but not of caches.
  lv.part_of = read.unwrap(row.name("lv_parent"));
  // For a cached volume, pool_lv is the cache.
  if (std::ranges::contains(layout, "thin")) lv.pool = read.unwrap(row.name("pool_lv"));
  lv.path = fmt::format("/dev/{}/{}", vg_name, lv.name);
  lv.attr = read.unwrap(row.text("lv_attr"));
  if (const auto first = segments.find(lv.id); first != segments.end()) {
    lv.segment_type = first->second.type;
    lv.stripes = first->second.stripes;
  }
  const auto major = read.unwrap(row.device_number("lv_kernel_major"));
  const auto minor = read.unwrap(row.device_number("lv_kernel_minor"));
  const auto data = read.unwrap(row.percent("data_percent"));
  const auto metadata = read.unwrap(row.percent("metadata_percent"));
  if (!lv.flags().is_complete())
    return fail(Code::kInternal, "LVM's report has an invalid lv_attr \"{}\" for {}", lv.attr,
                lv.name);
  lv.writable = lv.flags().is_writable();
  lv.partial = lv.flags().is_partial();
  if (major && minor) lv.device = device_state(*major, *minor, lv.flags());
  if (lv.role == model::LvRole::kThinPool && data && metadata)
    lv.usage = model::PoolUsage{.data_percent = *data, .metadata_percent = *metadata};
  return read.finish(std::move(lv));
}

Result<std::map<std::string, FirstSegment>> first_segments(const json& report) {
  FieldReader read;
  std::map<std::string, FirstSegment> result;
  for (const ReportRow& row : rows(report, "seg")) {
    auto id = read.unwrap(row.id("lv_uuid"));
    auto type = read.unwrap(row.text("segtype"));
    const auto stripes = read.unwrap(row.number("stripes"));
    if (read.unwrap(row.number("seg_start_pe")) == 0)
      result[std::move(id)] = {.type = std::move(type),
                               .stripes = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
                                   stripes, 1, std::numeric_limits<std::uint32_t>::max()))};
  }
  return read.finish(std::move(result));
}

// The free areas of each PV, by the PV's id and the first extent.
Result<std::map<std::string, std::map<std::uint64_t, model::Extents>>> free_areas(
    const json& report) {
  FieldReader read;
  std::map<std::string, std::map<std::uint64_t, model::Extents>> by_start;
  for (const ReportRow& row : rows(report, "pvseg")) {
    auto id = read.unwrap(row.id("pv_uuid"));
    const auto start = read.unwrap(row.number("pvseg_start"));
    const auto size = read.unwrap(row.number("pvseg_size"));
    if (read.unwrap(row.text("lv_name")).empty()) by_start[std::move(id)][start] = {size};
  }
  return read.finish(std::move(by_start));
}

// Sets the PVs of each LV's own segments, and the LVs that it needs.
void connect_volumes(const json& report, model::VolumeGroup& group) {
  std::map<std::string, std::map<std::uint32_t, std::uint64_t>> extents;
  for (const ReportRow& row : rows(report, "pvseg"))
    for (std::uint32_t disk = 0; disk < group.physical_volumes.size(); ++disk)
      if (group.physical_volumes[disk].id == row.id("pv_uuid").value_or(""))
        extents[row.name("lv_name").value_or("")][disk] += row.number("pvseg_size").value_or(0);
  std::map<std::string, std::vector<std::string>> parts;
  for (const model::LogicalVolume& lv : group.logical_volumes) parts[lv.part_of].push_back(lv.name);
  for (model::LogicalVolume& lv : group.logical_volumes) {
    lv.extents = extents[lv.name];
    for (const auto& [disk, count] : lv.extents) lv.disks.push_back(disk);
    lv.needs = parts[lv.name];
    if (const std::string& other = lv.pool.empty() ? lv.origin : lv.pool; !other.empty())
      lv.needs.push_back(other);
  }
}

Result<model::VolumeGroup> parse_group(const json& report, const ReportRow& head) {
  auto group = parse_head(head);
  if (!group) return group;
  ASSIGN_OR_RETURN(const auto segments, first_segments(report));
  ASSIGN_OR_RETURN(auto free, free_areas(report));
  for (const ReportRow& row : rows(report, "pv")) {
    ASSIGN_OR_RETURN(auto pv, parse_pv(row));
    for (const auto& [start, size] : free[pv.id]) {
      pv.free_areas.push_back(size);
      pv.free_starts.push_back(start);
    }
    group->physical_volumes.push_back(std::move(pv));
  }
  for (const ReportRow& row : rows(report, "lv")) {
    ASSIGN_OR_RETURN(auto lv, parse_lv(row, group->name, segments));
    group->logical_volumes.push_back(std::move(lv));
  }
  std::ranges::sort(group->logical_volumes, {}, &model::LogicalVolume::name);
  connect_volumes(report, *group);
  return group;
}

}  // namespace

std::vector<std::string> report_arguments(std::string_view vg_name, const std::string& devices) {
  // With backup=0, because otherwise LVM writes the copies of the metadata if the backup is out of
  // date. It then prints a line into the report if there are many archives.
  std::vector<std::string> arguments{"fullreport",
                                     "--reportformat",
                                     "json",
                                     "--units",
                                     "b",
                                     "--nosuffix",
                                     "--all",
                                     "--config",
                                     "backup{backup=0}" + devices + model::kDefaultReportFormat};
  for (const auto& [part, fields] : kFields)
    arguments.insert(arguments.end(), {"--configreport", part, "-o", fields});
  arguments.emplace_back(vg_name);
  return arguments;
}

Result<std::string> run_report(const std::string& lvm_path, const std::string& vg_name,
                               std::chrono::milliseconds time_limit, const std::string& devices) {
  ASSIGN_OR_RETURN(auto printed,
                   run_program(lvm_path, report_arguments(vg_name, devices), time_limit));
  return std::move(printed.out);
}

Result<model::VolumeGroup> parse_report(std::string_view text, std::string_view vg_name) {
  const json document = json::parse(text, nullptr, false);
  const auto reports = document.find("report");
  if (!document.is_object() || reports == document.end() || !reports->is_array())
    return fail(Code::kInternal, "LVM's report is not in the expected JSON format");
  for (const json& report : *reports)
    for (const ReportRow& head : rows(report, "vg")) {
      ASSIGN_OR_RETURN(const auto name, head.text("vg_name"));
      if (name == vg_name) return parse_group(report, head);
    }
  return fail(Code::kUnavailable, "volume group {} is not in LVM's report", vg_name);
}

}  // namespace lvmd::report
