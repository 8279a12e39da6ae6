#include "lvmd/model/erasure.hpp"

#include <fmt/format.h>

#include <cstdint>

#include "lvmd/model/membership.hpp"

namespace lvmd::model {
namespace {

constexpr char kKept = 'c';
// The last character in the name of the copy that replaces a volume in a revert.
constexpr char kReplacementSuffix = 'e';

bool is_reserved(std::string_view name) {
  return name.starts_with(kErasurePrefix) && is_object_uid(name);
}

std::string new_reserved_name(const VolumeGroup& group, char last) {
  // vgcfgrestore can repeat a seqno.
  for (std::uint64_t number = group.seqno;; ++number) {
    std::string name = fmt::format("{}{:011x}{}", kErasurePrefix, number, last);
    if (group.find(name) == nullptr) return name;
  }
}

}  // namespace

std::string_view name_of(Erase erase) {
  if (erase == Erase::kNone) return "none";
  return erase == Erase::kZero ? "zero" : "discard";
}

std::optional<Erase> parse_erase(std::string_view text) {
  for (const Erase erase : {Erase::kNone, Erase::kDiscard, Erase::kZero})
    if (name_of(erase) == text) return erase;
  return std::nullopt;
}

std::string new_erasure_name(const VolumeGroup& group, ErasureKind kind) {
  return new_reserved_name(group, static_cast<char>(kind));
}

std::string new_kept_name(const VolumeGroup& group) { return new_reserved_name(group, kKept); }

bool is_kept(const LogicalVolume& lv) {
  return is_reserved(lv.name) && lv.name.back() == kKept &&
         (lv.role == LvRole::kPlain || lv.role == LvRole::kThin);
}

bool is_removed(const LogicalVolume& lv) { return is_kept(lv) || erasure_of(lv); }

std::optional<ErasureKind> erasure_of(const LogicalVolume& lv) {
  if (!is_reserved(lv.name)) return std::nullopt;
  if (lv.role != LvRole::kPlain && lv.role != LvRole::kThin) return std::nullopt;
  for (const auto kind : {ErasureKind::kZero, ErasureKind::kDiscard, ErasureKind::kFreeSpace})
    if (lv.name.back() == static_cast<char>(kind)) return kind;
  return std::nullopt;
}

std::string replacement_name(std::uint64_t seqno) {
  return fmt::format("{}{:011x}{}", kErasurePrefix, seqno, kReplacementSuffix);
}

bool is_replacement(const LogicalVolume& lv) {
  return is_reserved(lv.name) && lv.name.back() == kReplacementSuffix;
}

bool has_reserved_name(const LogicalVolume& lv) { return is_removed(lv) || is_replacement(lv); }

Status check_erase_is_zero(const ClassCatalog& catalog, std::string_view volume_group) {
  for (const DeviceClass& device_class : catalog.device_classes)
    if (device_class.volume_group == volume_group && !device_class.is_thin() &&
        device_class.erase != Erase::kZero)
      return fail(Code::kFailedPrecondition,
                  "device class {} does not zero removed volumes, so free space would not stay "
                  "zeroed: set `erase: zero` in lvmd.yaml and run `systemctl reload lvmd`",
                  device_class.name);
  return {};
}

bool skips_zeroing(const LogicalVolume& pool) {
  return pool.role == LvRole::kThinPool && pool.flags().skips_zeroing();
}

Bytes pending_erasure_size(const VolumeGroup& group) {
  Bytes total;
  for (const LogicalVolume& lv : group.logical_volumes)
    if (erasure_of(lv)) total.value += lv.size.value;
  return total;
}

}  // namespace lvmd::model
