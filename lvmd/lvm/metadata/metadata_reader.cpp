#include "lvmd/lvm/metadata/metadata_reader.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstddef>
#include <limits>

#include "lvmd/lvm/metadata/config_tree.hpp"
#include "lvmd/lvm/metadata/group_parser.hpp"

namespace lvmd::metadata {
namespace {

// Bounds the recursion for damaged metadata. Only chains of external origins are legitimately deep.
constexpr int kMaxLayers = 200;

class Visitor {
 public:
  explicit Visitor(VolumeGroupMetadata& group)
      : group_(group), visits_(group.logical_volumes.size(), Visit::kNone) {}

  Status visit(std::size_t index, int depth) {
    // An origin and its COW snapshots need each other, so the recursion must end here.
    if (visits_[index] != Visit::kNone) return {};
    visits_[index] = Visit::kBegun;
    LvMetadata& lv = group_.logical_volumes[index];
    if (depth > kMaxLayers)
      return fail(Code::kUnimplemented, "{}/{} is stacked on more than {} layers of volumes",
                  group_.name, lv.name, kMaxLayers);
    lv.partial = std::ranges::any_of(lv.pv_extents, [this](const auto& on) {
      return group_.physical_volumes[on.first].missing;
    });
    for (const std::string& name : lv.needs) {
      const LvMetadata& other = *group_.find(name);
      const auto place = static_cast<std::size_t>(&other - group_.logical_volumes.data());
      RETURN_IF_ERROR(visit(place, depth + 1));
    }
    lv.partial = lv.partial || std::ranges::any_of(lv.needs, [this](const std::string& name) {
                   const LvMetadata& other = *group_.find(name);
                   const auto place =
                       static_cast<std::size_t>(&other - group_.logical_volumes.data());
                   return visits_[place] == Visit::kDone && other.partial;
                 });
    visits_[index] = Visit::kDone;
    return {};
  }

 private:
  enum class Visit : std::uint8_t { kNone, kBegun, kDone };

  VolumeGroupMetadata& group_;
  std::vector<Visit> visits_;
};

}  // namespace

Status mark_partial(VolumeGroupMetadata& group) {
  if (std::ranges::none_of(group.physical_volumes, &model::PhysicalVolume::missing)) return {};
  Visitor visitor{group};
  for (const std::size_t index : group.text_order) RETURN_IF_ERROR(visitor.visit(index, 0));
  return {};
}

namespace {

std::string explain(const std::vector<std::string>& problems) {
  return problems.empty() ? std::string{} : fmt::format(" ({})", fmt::join(problems, "; "));
}

// True if the device has a metadata area that is in use or damaged.
bool holds_metadata(const ScannedDevice& device) {
  return std::ranges::any_of(
      device.areas, [](const ScannedArea& area) { return !area.header || area.header->text; });
}

// An area must hold the old and the new text, each aligned to a sector.
std::uint64_t max_text_size(const MdaHeader& header) {
  const std::uint64_t half = (header.area_size - kMdaHeaderSize) / 2;
  return half > kSector ? half - kSector : 0;
}

// Finds the device of each PV. Unavailable if two devices have the same PV id.
Status attach_devices(VolumeGroupMetadata& group, const Scan& scan) {
  for (model::PhysicalVolume& pv : group.physical_volumes) {
    const auto is_it = [&pv](const ScannedDevice& device) { return device.pv_id == pv.id; };
    const auto found = std::ranges::find_if(scan.devices, is_it);
    if (found == scan.devices.end()) {
      if (!pv.missing) group.unknown_physical_volumes.push_back(pv.id);
      pv.missing = true;
      continue;
    }
    const auto second = std::find_if(std::next(found), scan.devices.end(), is_it);
    if (second != scan.devices.end())
      return fail(Code::kUnavailable,
                  "volume group {}: the devices {} and {} have the same PV id {}: hide one of them "
                  "from LVM",
                  group.name, found->path, second->path, pv.id);
    // A PV that the metadata marks as missing stays missing when its device returns, unless the
    // device cannot have outdated data. LVM has the same rule.
    if (pv.missing && (pv.free == pv.size || !holds_metadata(*found))) pv.missing = false;
    if (!pv.missing) pv.device = found->path;
    pv.paths = {found->path};
  }
  return {};
}

}  // namespace

Result<MetadataPtr> MetadataReader::parse_newest(const MetadataTexts& reading,
                                                 std::string_view system_id) {
  std::optional<ConfigTree> newest;
  TextSummary newest_summary;
  for (std::size_t i = 0; i < reading.texts.size(); ++i) {
    auto tree = ConfigTree::parse(reading.texts[i]);
    ++parse_count_;
    RETURN_IF_ERROR(tree);
    ASSIGN_OR_RETURN(auto summary, summarize(*tree, vg_name_));
    if (newest && summary.id != newest_summary.id)
      return fail(Code::kUnavailable,
                  "two volume groups are named {} (ids {} and {}): rename one with vgrename",
                  vg_name_, newest_summary.id, summary.id);
    if (newest && summary.seqno <= newest_summary.seqno) continue;
    newest = *std::move(tree);
    newest_summary = std::move(summary);
    newest_ = reading.keys[i];
  }
  ASSIGN_OR_RETURN(auto group, parse_group(*newest, vg_name_, system_id));
  RETURN_IF_ERROR(attach_devices(group, reading.scan));
  RETURN_IF_ERROR(mark_partial(group));
  return std::make_shared<const VolumeGroupMetadata>(std::move(group));
}

Result<MetadataPtr> MetadataReader::read(std::span<const std::string> devices,
                                         std::string_view system_id) {
  const auto is_known = [&](const Scan& scan) {
    return cached_result_ && system_id == last_system_id_ && scan == last_scan_;
  };
  auto reading = read_until_stable([&] {
    Scan scan = scan_devices(devices);
    if (must_verify_ || !is_known(scan)) return read_texts(std::move(scan), vg_name_, copy_policy_);
    MetadataTexts known;
    known.scan = std::move(scan);
    return known;
  });
  if (!reading)
    return fail(Code::kUnavailable,
                "volume group {}: the metadata changes faster than lvmd can read it", vg_name_);
  const bool has_verified = std::exchange(must_verify_, false);
  const bool found_damage = !reading->problems.empty();
  if (is_known(reading->scan) && !found_damage) {
    if (has_verified) damaged_texts_.clear();
    return *cached_result_;
  }
  other_group_ = std::move(reading->other_group);
  if (reading->texts.empty()) {
    cached_result_.reset();
    std::vector<std::string> problems = std::move(reading->scan.problems);
    problems.insert(problems.end(), reading->problems.begin(), reading->problems.end());
    if (!other_group_.empty())
      problems.push_back(
          fmt::format("the devices contain the metadata of volume group {}", other_group_));
    return fail(Code::kUnavailable, "volume group {}: no metadata found on {} scanned device(s){}",
                vg_name_, devices.size(), explain(problems));
  }
  auto result = parse_newest(*reading, system_id);
  // A damaged text can become readable without a change of its header, so do not cache the result.
  cached_result_ = found_damage ? std::nullopt : std::optional{result};
  last_scan_ = std::move(reading->scan);
  last_system_id_ = system_id;
  keys_ = std::move(reading->keys);
  damaged_texts_ = std::move(reading->problems);
  return result;
}

model::MetadataCopies MetadataReader::copies() const {
  model::MetadataCopies copies;
  std::vector<std::string> damaged = damaged_texts_;
  std::vector<std::string> outdated;
  std::uint64_t longest = std::numeric_limits<std::uint64_t>::max();
  for (const ScannedDevice& device : last_scan_.devices)
    for (const ScannedArea& area : device.areas) {
      if (!area.header) {
        damaged.push_back(area.damage);
      } else if (area.header->text) {
        longest = std::min(longest, max_text_size(*area.header));
        const TextKey key = key_of(*area.header->text);
        if (key == newest_ || !std::ranges::contains(keys_, key)) continue;
        outdated.push_back(
            fmt::format("{}: metadata area at {}: this copy of the metadata is outdated",
                        device.path, area.range.offset));
        damaged.push_back(outdated.back());
      }
    }
  if (longest != std::numeric_limits<std::uint64_t>::max())
    copies = {.max_text_size = {longest},
              .free = {longest > newest_.first ? longest - newest_.first : 0}};
  if (copy_policy_ == CopyPolicy::kVerifyAll) {
    copies.damaged = std::move(damaged);
    copies.outdated = std::move(outdated);
  }
  return copies;
}

}  // namespace lvmd::metadata
