#include "lvmd/lvm/metadata/group_parser.hpp"

#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "lib/base/field_reader.hpp"
#include "lvmd/lvm/metadata/config_tree.hpp"
#include "lvmd/lvm/metadata/lv_parser.hpp"

namespace lvmd::metadata {
namespace {

// Resolves the references between the LVs and adds them to `group`, sorted by name and without the
// snapshot pairs. Returns Unimplemented for a duplicate name or an invalid reference.
[[nodiscard]] Status connect(std::vector<ParsedLv> parsed, VolumeGroupMetadata& group);

// An LV with such a trait has exactly one parent. External and merging origins can be shared.
bool is_part(LvTrait trait) {
  return trait != LvTrait::kExternalOrigin && trait != LvTrait::kMergingOrigin;
}

bool fits(LvTrait trait, LvKind kind) {
  if (trait == LvTrait::kUsedCachePool) return kind == LvKind::kCachePool;
  if (trait == LvTrait::kMergingOrigin) return kind == LvKind::kThin;
  return kind != LvKind::kThinPool && kind != LvKind::kCachePool && kind != LvKind::kSnapshotPair;
}

class Connector {
 public:
  Connector(std::vector<ParsedLv>& parsed, const VolumeGroupMetadata& group)
      : parsed_(parsed), group_(group) {
    by_name_.reserve(parsed_.size());
    for (ParsedLv& each : parsed_)
      if (!by_name_.emplace(each.lv.name, &each.lv).second && twice_.empty()) twice_ = each.lv.name;
  }

  Status connect() {
    if (!twice_.empty())
      return fail(Code::kUnimplemented, "{}/logical_volumes/{} exists twice", group_.name, twice_);
    for (ParsedLv& each : parsed_) {
      const Status followed = each.lv.kind == LvKind::kSnapshotPair
                                  ? join_pair(each.segments.front(), each.lv)
                                  : follow(each);
      if (!followed) return followed;
    }
    for (ParsedLv& each : parsed_) derive_visibility(each.lv);
    // LVM checks the snapshots of an origin last.
    for (const auto& [origin, cow] : pairs_) origin->needs.push_back(cow->name);
    return {};
  }

 private:
  [[nodiscard]] LvMetadata* find(std::string_view name) const {
    const auto found = by_name_.find(name);
    return found != by_name_.end() ? found->second : nullptr;
  }

  [[nodiscard]] std::unexpected<Error> dangling(const LvMetadata& lv,
                                                const std::string& name) const {
    return fail(Code::kUnimplemented,
                "{}/{} refers to {}, which does not exist or has the wrong type", group_.name,
                lv.name, name);
  }

  Status follow(ParsedLv& each) const {
    LvMetadata& lv = each.lv;
    for (const Segment& segment : each.segments)
      for (const Reference& reference : segment.references) RETURN_IF_ERROR(apply(reference, lv));
    if (lv.kind == LvKind::kThin && find(lv.pool)->kind != LvKind::kThinPool)
      return dangling(lv, lv.pool);
    return {};
  }

  Status apply(const Reference& reference, LvMetadata& lv) const {
    LvMetadata* const other = find(reference.name);
    if (other == nullptr || other == &lv) return dangling(lv, reference.name);
    if (reference.needed && !std::ranges::contains(lv.needs, other->name))
      lv.needs.push_back(other->name);
    if (!reference.assigned_trait) return {};
    const LvTrait assigned_trait = *reference.assigned_trait;
    if (!fits(assigned_trait, other->kind)) return dangling(lv, reference.name);
    if (is_part(assigned_trait)) {
      if (!other->part_of.empty() && (other->part_of != lv.name || !other->is(assigned_trait)))
        return dangling(lv, reference.name);
      other->part_of = lv.name;
    }
    other->traits.add(assigned_trait);
    return {};
  }

  Status join_pair(const Segment& segment, const LvMetadata& pair) {
    LvMetadata* const cow = find(segment.cow);
    if (cow == nullptr || !fits(LvTrait::kCowStore, cow->kind) || cow->is(LvTrait::kCowStore))
      return dangling(pair, segment.cow);
    LvMetadata* const origin = find(segment.origin);
    if (origin == nullptr || origin == cow || !fits(LvTrait::kSnapshotOrigin, origin->kind))
      return dangling(pair, segment.origin);
    cow->traits.add(LvTrait::kCowStore);
    cow->origin = origin->name;
    cow->origin_size = {segment.extents};
    cow->needs.insert(cow->needs.begin(), origin->name);
    origin->traits.add(LvTrait::kSnapshotOrigin);
    if (segment.merging) {
      cow->traits.add(LvTrait::kMergingSnapshot);
      origin->traits.add(LvTrait::kMergingOrigin);
    }
    pairs_.emplace_back(origin, cow);
    return {};
  }

  // LVM derives the visibility of these volumes and ignores the flag in the text.
  void derive_visibility(LvMetadata& lv) const {
    if (lv.is(LvTrait::kCowStore)) {
      const LvMetadata* const origin = find(lv.origin);
      // A hidden origin has no space of its own and exists only for its single snapshot.
      lv.visible = !origin->visible || !lv.is(LvTrait::kMergingSnapshot);
    } else if (lv.kind == LvKind::kThin && lv.is(LvTrait::kMergingSnapshot)) {
      lv.visible = false;
    }
  }

  std::vector<ParsedLv>& parsed_;
  const VolumeGroupMetadata& group_;
  std::unordered_map<std::string_view, LvMetadata*> by_name_;
  std::string twice_;
  // Pairs of origin and COW snapshot.
  std::vector<std::pair<LvMetadata*, LvMetadata*>> pairs_;
};

Status connect(std::vector<ParsedLv> parsed, VolumeGroupMetadata& group) {
  RETURN_IF_ERROR(Connector{parsed, group}.connect());
  std::vector<std::size_t> order;
  for (std::size_t i = 0; i < parsed.size(); ++i)
    if (parsed[i].lv.kind != LvKind::kSnapshotPair) order.push_back(i);
  std::vector<std::size_t> sorted = order;
  std::ranges::sort(sorted, {},
                    [&](std::size_t i) -> const std::string& { return parsed[i].lv.name; });
  std::vector<std::size_t> place(parsed.size());
  for (const std::size_t i : sorted) {
    place[i] = group.logical_volumes.size();
    group.logical_volumes.push_back(std::move(parsed[i].lv));
  }
  for (const std::size_t i : order) group.text_order.push_back(place[i]);
  return {};
}

constexpr std::array<std::string_view, 7> kGroupStatus{"EXPORTED",  "RESIZEABLE", "READ",  "WRITE",
                                                       "CLUSTERED", "SHARED",     "PVMOVE"};
constexpr std::array<std::string_view, 2> kGroupFlags{"WRITE_LOCKED", "NOAUTOACTIVATE"};
constexpr std::array<std::string_view, 3> kPvStatus{"ALLOCATABLE", "EXPORTED", "MISSING"};
constexpr std::array<std::string_view, 1> kPvFlags{"MISSING"};

Result<ConfigSection> find_group(const ConfigTree& tree, const std::string& name) {
  const ConfigSection root = tree.root();
  FieldReader read;
  const auto contents = read.unwrap(root.text("contents"));
  const auto version = read.unwrap(root.number("version"));
  RETURN_IF_ERROR(read.finish());
  if (contents != "Text Format Volume Group" || version != 1)
    return fail(Code::kUnimplemented,
                "the metadata text has the unsupported format \"{}\", version {}", contents,
                version);
  for (const auto& [key, section] : root.sections())
    if (key == name) return section;
  return fail(Code::kUnimplemented, "the metadata text has no section {}", name);
}

// LVM's rules for access to a group: lvmsystemid(7), lvmlockd(8), vgexport(8).
Status check_access(const ConfigSection& group, const std::string& name,
                    std::string_view accepted_system_id) {
  ASSIGN_OR_RETURN(const auto status, parse_flags(group, "status", kGroupStatus));
  RETURN_IF_ERROR(parse_flags(group, "flags", kGroupFlags));
  if (std::ranges::contains(status, "EXPORTED"))
    return fail(Code::kUnavailable,
                "volume group {} is exported: `vgimport {}` makes it usable again", name, name);
  ASSIGN_OR_RETURN(const auto lock_type, group.text_or_empty("lock_type"));
  if (std::ranges::contains(status, "CLUSTERED") || std::ranges::contains(status, "SHARED") ||
      (!lock_type.empty() && lock_type != "none"))
    return fail(Code::kUnavailable,
                "volume group {} is shared between hosts (lock_type \"{}\"): lvmd does not support "
                "shared volume groups",
                name, lock_type);
  ASSIGN_OR_RETURN(const auto system_id, group.text_or_empty("system_id"));
  if (!system_id.empty() && system_id != accepted_system_id)
    return fail(
        Code::kUnavailable,
        "volume group {} belongs to a host with the LVM system ID \"{}\", which LVM does not "
        "accept on this host",
        name, system_id);
  return {};
}

Result<model::PhysicalVolume> parse_pv(const ConfigSection& section) {
  FieldReader read;
  model::PhysicalVolume pv;
  pv.id = read.unwrap(parse_id(section));
  const auto status = read.unwrap(parse_flags(section, "status", kPvStatus));
  const auto flags = read.unwrap(parse_flags(section, "flags", kPvFlags));
  pv.size = {read.unwrap(section.number("pe_count", UINT32_MAX))};
  pv.tags = read.unwrap(section.texts("tags"));
  pv.allocatable = std::ranges::contains(status, "ALLOCATABLE");
  pv.missing = std::ranges::contains(status, "MISSING") || std::ranges::contains(flags, "MISSING");
  return read.finish(std::move(pv));
}

Status read_pvs(const ConfigSection& list, VolumeGroupMetadata& group, PvTable& table) {
  for (const auto& [key, section] : list.sections()) {
    ASSIGN_OR_RETURN(auto pv, parse_pv(section));
    if (!table.add(std::string{key}, pv.size.value))
      return fail(Code::kUnimplemented, "{} exists twice", section.path());
    group.physical_volumes.push_back(std::move(pv));
  }
  return {};
}

Result<std::vector<ParsedLv>> read_lvs(const ConfigSection& list, model::Bytes extent_size,
                                       PvTable& table) {
  std::vector<ParsedLv> lvs;
  const auto sections = list.sections();
  lvs.reserve(sections.size());
  for (const auto& [name, section] : sections) {
    ASSIGN_OR_RETURN(auto parsed, parse_lv(name, section, table));
    if (parsed.lv.size.value > std::numeric_limits<std::uint64_t>::max() / extent_size.value)
      return fail(Code::kUnimplemented, "{} is larger than 16 EiB", section.path());
    lvs.push_back(std::move(parsed));
  }
  return lvs;
}

Status read_head(const ConfigSection& section, VolumeGroupMetadata& group) {
  FieldReader read;
  group.id = read.unwrap(parse_id(section));
  group.seqno = read.unwrap(section.number("seqno", UINT32_MAX));
  const auto sectors = read.unwrap(section.number("extent_size", UINT32_MAX));
  const auto policy = read.unwrap(section.text_or_empty("allocation_policy"));
  if (!policy.empty()) group.allocation_policy = policy;
  group.tags = read.unwrap(section.texts("tags"));
  RETURN_IF_ERROR(read.finish());
  if (sectors == 0) return fail(Code::kUnimplemented, "{}/extent_size is 0", section.path());
  group.extent_size = {sectors * model::kSectorSize};
  return {};
}

}  // namespace

bool is_metadata_of(std::string_view text, std::string_view name) {
  if (!text.starts_with(name)) return false;
  const std::string_view rest = text.substr(name.size());
  return rest.starts_with(" {") || rest.starts_with('{') || rest.starts_with('\n');
}

Result<TextSummary> summarize(const ConfigTree& tree, const std::string& name) {
  ASSIGN_OR_RETURN(const auto section, find_group(tree, name));
  FieldReader read;
  TextSummary summary;
  summary.id = read.unwrap(parse_id(section));
  summary.seqno = read.unwrap(section.number("seqno", UINT32_MAX));
  return read.finish(std::move(summary));
}

Result<VolumeGroupMetadata> parse_group(const ConfigTree& tree, const std::string& name,
                                        std::string_view accepted_system_id) {
  ASSIGN_OR_RETURN(const auto section, find_group(tree, name));
  RETURN_IF_ERROR(check_access(section, name, accepted_system_id));

  VolumeGroupMetadata group;
  group.name = name;
  RETURN_IF_ERROR(read_head(section, group));
  std::optional<ConfigSection> lvs;
  PvTable table;
  for (const auto& [key, list] : section.sections()) {
    if (key == "logical_volumes") {
      lvs = list;
    } else if (key == "physical_volumes") {
      RETURN_IF_ERROR(read_pvs(list, group, table));
    } else if (key != "historical_logical_volumes") {
      return fail(Code::kUnimplemented, "{} is an unknown section", list.path());
    }
  }
  // A group without volumes has no section logical_volumes.
  if (lvs) {
    ASSIGN_OR_RETURN(auto parsed, read_lvs(*lvs, group.extent_size, table));
    RETURN_IF_ERROR(connect(std::move(parsed), group));
  }
  RETURN_IF_ERROR(table.compute_free_extents(group.physical_volumes));
  return group;
}

}  // namespace lvmd::metadata
