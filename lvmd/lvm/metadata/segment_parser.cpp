#include "lvmd/lvm/metadata/segment_parser.hpp"

#include <algorithm>
#include <array>
#include <string_view>

#include "lib/base/field_reader.hpp"

namespace lvmd::metadata {
namespace {

// Each read_* function handles one family of segment types, like the text_import functions in LVM2
// (lib/striped, lib/raid, ...). The caller has already set the type, start and extents.

// Reads the list `key`, which has `count` areas of `extents` extents each. If an area is on another
// LV, that LV gets `assigned_trait`.
Status read_areas(const ConfigSection& section, const char* key, std::uint64_t count,
                  std::uint64_t extents, std::optional<LvTrait> assigned_trait, PvTable& pvs,
                  Segment& segment) {
  ASSIGN_OR_RETURN(const auto areas, section.areas(key));
  if (count == 0 || areas.size() != count)
    return fail(Code::kUnimplemented,
                "{}: the segment lists {} areas for its {} extents, but declares {} {}",
                section.path(), areas.size(), segment.extents, count, key);
  for (const auto& [name, start] : areas) {
    if (!pvs.has(name)) {
      segment.references.push_back({.name = name, .assigned_trait = assigned_trait});
      if (assigned_trait) segment.images.push_back(name);
      continue;
    }
    ASSIGN_OR_RETURN(const auto index, pvs.record_used(section, name, start, extents));
    segment.pv_extents[static_cast<std::uint32_t>(index)] += extents;
  }
  segment.stripes = static_cast<std::uint32_t>(count);
  return {};
}

Status read_striped(const ConfigSection& section, PvTable& pvs, Segment& segment) {
  ASSIGN_OR_RETURN(const auto stripes, section.number("stripe_count", UINT16_MAX));
  if (stripes == 0 || segment.extents % stripes != 0)
    return fail(Code::kUnimplemented, "{}: {} stripes cannot share {} extents equally",
                section.path(), stripes, segment.extents);
  segment.type = stripes == 1 ? "linear" : "striped";
  return read_areas(section, "stripes", stripes, segment.extents / stripes, std::nullopt, pvs,
                    segment);
}

Status read_mirror(const ConfigSection& section, PvTable& pvs, Segment& segment) {
  FieldReader fields;
  const auto images = fields.unwrap(section.number("mirror_count", UINT16_MAX));
  auto log = fields.unwrap(section.text_or_empty("mirror_log"));
  RETURN_IF_ERROR(fields.finish());
  segment.kind = LvKind::kMirror;
  if (!log.empty())
    segment.references.push_back({.name = std::move(log), .assigned_trait = LvTrait::kMirrorLog});
  RETURN_IF_ERROR(
      read_areas(section, "mirrors", images, segment.extents, LvTrait::kMirrorImage, pvs, segment));
  // While LVM adds an image, it mirrors a temporary mirror, which only the name identifies.
  if (!segment.images.empty() && segment.images.front().contains("_mimagetmp"))
    segment.traits.add(LvTrait::kConverting);
  return {};
}

Status read_virtual(const ConfigSection& /*section*/, PvTable& /*pvs*/, Segment& segment) {
  segment.traits.add(LvTrait::kVirtual);
  return {};
}

Status read_parts(const ConfigSection& section, const char* data_key, LvTrait data,
                  LvTrait metadata, Segment& segment) {
  FieldReader read;
  auto metadata_name = read.unwrap(section.text("metadata"));
  auto data_name = read.unwrap(section.text(data_key));
  segment.references.push_back({.name = std::move(metadata_name), .assigned_trait = metadata});
  segment.references.push_back({.name = std::move(data_name), .assigned_trait = data});
  return read.finish();
}

Status read_thin_pool(const ConfigSection& section, PvTable& /*pvs*/, Segment& segment) {
  FieldReader read;
  segment.kind = LvKind::kThinPool;
  segment.transaction_id = read.unwrap(section.number("transaction_id"));
  segment.zeroes_blocks = read.unwrap(section.number_or("zero_new_blocks", 0)) != 0;
  segment.has_messages = std::ranges::any_of(
      section.sections(), [](const auto& child) { return child.first.starts_with("message"); });
  RETURN_IF_ERROR(read.finish());
  return read_parts(section, "pool", LvTrait::kThinPoolData, LvTrait::kThinPoolMetadata, segment);
}

Status read_thin(const ConfigSection& section, PvTable& /*pvs*/, Segment& segment) {
  FieldReader read;
  segment.kind = LvKind::kThin;
  segment.pool = read.unwrap(section.text("thin_pool"));
  auto origin = read.unwrap(section.text_or_empty("origin"));
  auto external = read.unwrap(section.text_or_empty("external_origin"));
  auto merged_into = read.unwrap(section.text_or_empty("merge"));
  if (!external.empty())
    segment.references.push_back({.name = external, .assigned_trait = LvTrait::kExternalOrigin});
  segment.references.push_back({.name = segment.pool, .assigned_trait = std::nullopt});
  // A thin volume does not need its origin.
  if (!origin.empty())
    segment.references.push_back({.name = origin, .assigned_trait = std::nullopt, .needed = false});
  if (!merged_into.empty()) {
    segment.traits.add(LvTrait::kMergingSnapshot);
    segment.references.push_back({.name = std::move(merged_into),
                                  .assigned_trait = LvTrait::kMergingOrigin,
                                  .needed = false});
  }
  segment.origin = origin.empty() ? std::move(external) : std::move(origin);
  return read.finish();
}

Status read_cache_pool(const ConfigSection& section, PvTable& /*pvs*/, Segment& segment) {
  segment.kind = LvKind::kCachePool;
  return read_parts(section, "data", LvTrait::kCachePoolData, LvTrait::kCachePoolMetadata, segment);
}

Status read_cache(const ConfigSection& section, PvTable& /*pvs*/, Segment& segment) {
  FieldReader read;
  segment.kind = LvKind::kCache;
  segment.pool = read.unwrap(section.text("cache_pool"));
  segment.origin = read.unwrap(section.text("origin"));
  // Only a cache volume has data and metadata in the same volume.
  const bool on_volume = section.has("metadata_start");
  segment.references.push_back(
      {.name = segment.pool,
       .assigned_trait = on_volume ? LvTrait::kCacheVolume : LvTrait::kUsedCachePool});
  segment.references.push_back({.name = segment.origin, .assigned_trait = LvTrait::kCacheOrigin});
  return read.finish();
}

Status read_writecache(const ConfigSection& section, PvTable& /*pvs*/, Segment& segment) {
  FieldReader read;
  segment.kind = LvKind::kWritecache;
  auto fast = read.unwrap(section.text("writecache"));
  segment.origin = read.unwrap(section.text("origin"));
  segment.references.push_back({.name = std::move(fast), .assigned_trait = LvTrait::kCacheVolume});
  segment.references.push_back(
      {.name = segment.origin, .assigned_trait = LvTrait::kWritecacheOrigin});
  return read.finish();
}

Status read_snapshot(const ConfigSection& section, PvTable& /*pvs*/, Segment& segment) {
  FieldReader read;
  segment.kind = LvKind::kSnapshotPair;
  segment.merging = section.has("merging_store");
  segment.cow = read.unwrap(section.text(segment.merging ? "merging_store" : "cow_store"));
  segment.origin = read.unwrap(section.text("origin"));
  return read.finish();
}

std::uint64_t parity_of(std::string_view type) {
  if (type.starts_with("raid6")) return 2;
  return type.starts_with("raid4") || type.starts_with("raid5") ? 1 : 0;
}

// The list has the metadata volume of each leg, if there is one, followed by its image.
Status read_raid(const ConfigSection& section, PvTable& /*pvs*/, Segment& segment) {
  FieldReader read;
  const char* const count_key = section.has("device_count") ? "device_count" : "stripe_count";
  const auto count = read.unwrap(section.number(count_key, UINT16_MAX));
  const char* const list_key = section.has("raid0_lvs") ? "raid0_lvs" : "raids";
  auto names = read.unwrap(section.texts(list_key));
  const auto reshape = read.unwrap(section.number_or("reshape_count", 0));
  RETURN_IF_ERROR(read.finish());
  segment.kind = LvKind::kRaid;
  for (std::string& name : names) {
    // LVM distinguishes them by name, too.
    if (name.contains("_rmeta_")) {
      segment.references.push_back(
          {.name = name, .assigned_trait = LvTrait::kRaidMetadata, .needed = false});
      segment.raid_metadata.push_back(std::move(name));
    } else {
      segment.references.push_back({.name = name, .assigned_trait = LvTrait::kRaidImage});
      segment.images.push_back(std::move(name));
    }
  }
  if (count == 0 || segment.images.size() != count)
    return fail(Code::kUnimplemented, "{}: {} lists {} images, but {} is {}", section.path(),
                list_key, segment.images.size(), count_key, count);
  if (!segment.raid_metadata.empty() && segment.raid_metadata.size() != count)
    return fail(Code::kUnimplemented, "{}: {} lists {} metadata volumes, but {} is {}",
                section.path(), list_key, segment.raid_metadata.size(), count_key, count);
  segment.stripes = static_cast<std::uint32_t>(count);
  // The number in the text is per leg. LVM counts the legs with data.
  const std::uint64_t legs = count > 2 ? count - parity_of(segment.type) : 1;
  if (reshape > segment.extents / legs)
    return fail(Code::kUnimplemented, "{}: reshape_count {} is larger than the segment",
                section.path(), reshape);
  segment.reshape_extents = reshape * legs;
  return {};
}

constexpr std::uint64_t kMaxExtents = UINT32_MAX;

using Reader = Status (*)(const ConfigSection&, PvTable&, Segment&);

struct SegmentType {
  std::string_view name;
  Reader read;
};

constexpr std::array<SegmentType, 31> kTypes{{
    {"striped", &read_striped},   {"mirror", &read_mirror},
    {"error", &read_virtual},     {"zero", &read_virtual},
    {"raid0", &read_raid},        {"raid0_meta", &read_raid},
    {"raid1", &read_raid},        {"raid4", &read_raid},
    {"raid5", &read_raid},        {"raid5_n", &read_raid},
    {"raid5_la", &read_raid},     {"raid5_ls", &read_raid},
    {"raid5_ra", &read_raid},     {"raid5_rs", &read_raid},
    {"raid6", &read_raid},        {"raid6_n_6", &read_raid},
    {"raid6_zr", &read_raid},     {"raid6_nr", &read_raid},
    {"raid6_nc", &read_raid},     {"raid6_la_6", &read_raid},
    {"raid6_ls_6", &read_raid},   {"raid6_ra_6", &read_raid},
    {"raid6_rs_6", &read_raid},   {"raid10", &read_raid},
    {"raid10_near", &read_raid},  {"thin-pool", &read_thin_pool},
    {"thin", &read_thin},         {"cache-pool", &read_cache_pool},
    {"cache", &read_cache},       {"writecache", &read_writecache},
    {"snapshot", &read_snapshot},
}};

// LVM appends flags that older versions must not ignore to the type: "cache+CACHE_USES_CACHEVOL".
constexpr std::array<std::string_view, 8> kTypeFlags{"RESHAPE",
                                                     "RESHAPE_DATA_OFFSET",
                                                     "RESHAPE_DELTA_DISKS_PLUS",
                                                     "RESHAPE_DELTA_DISKS_MINUS",
                                                     "REMOVE_AFTER_RESHAPE",
                                                     "METADATA_FORMAT",
                                                     "CROP_METADATA",
                                                     "CACHE_USES_CACHEVOL"};

// Removes the flags from `type` and adds the corresponding traits.
Status read_type_flags(const ConfigSection& section, std::string_view& type, LvTraits& traits) {
  std::string_view flags = type.substr(std::min(type.find('+'), type.size()));
  const std::string_view whole = type;
  type.remove_suffix(flags.size());
  while (!flags.empty()) {
    flags.remove_prefix(1);
    const std::string_view flag = flags.substr(0, flags.find('+'));
    if (!std::ranges::contains(kTypeFlags, flag))
      return fail(Code::kUnimplemented, "{}: lvmd cannot read the segment type {} from metadata",
                  section.path(), whole);
    if (flag == "REMOVE_AFTER_RESHAPE") traits.add(LvTrait::kRemoveAfterReshape);
    flags.remove_prefix(flag.size());
  }
  return {};
}

}  // namespace

Result<Segment> parse_segment(const ConfigSection& section, PvTable& pvs) {
  FieldReader fields;
  Segment segment;
  const auto text = fields.unwrap(section.text("type"));
  segment.start = fields.unwrap(section.number("start_extent", kMaxExtents));
  segment.extents = fields.unwrap(section.number("extent_count", kMaxExtents));
  RETURN_IF_ERROR(fields.finish());
  if (segment.extents == 0) return fail(Code::kUnimplemented, "{} is empty", section.path());

  std::string_view type = text;
  RETURN_IF_ERROR(read_type_flags(section, type, segment.traits));
  const auto* const known = std::ranges::find(kTypes, type, &SegmentType::name);
  if (known == kTypes.end())
    return fail(Code::kUnimplemented, "{}: lvmd cannot read the segment type {} from metadata",
                section.path(), type);
  segment.type = type;
  RETURN_IF_ERROR(known->read(section, pvs, segment));
  return segment;
}

}  // namespace lvmd::metadata
