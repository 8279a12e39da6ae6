#include "lvmd/model/membership.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::model {

bool is_volume_of(const LogicalVolume& lv, const DeviceClass& device_class) {
  if (has_reserved_name(lv)) return false;
  switch (lv.role) {
    case LvRole::kPlain:
    case LvRole::kCowSnapshot:
      return !device_class.is_thin();
    case LvRole::kThin:
      return device_class.is_thin() && lv.pool == device_class.thin_pool->name;
    case LvRole::kThinPool:
    case LvRole::kInternal:
      return false;
  }
  return false;
}

bool is_object_uid(std::string_view name) {
  constexpr std::string_view kForm = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
  return std::ranges::equal(name, kForm, [](char c, char form) {
    return form == '-' ? c == '-' : (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
  });
}

bool is_managed(const LogicalVolume& lv) {
  return creation_of(lv.tags).has_value() || is_object_uid(lv.name);
}

Status check_access(Caller caller, const LogicalVolume& lv) {
  if (caller == Caller::kRoot || is_managed(lv)) return {};
  return fail(Code::kPermissionDenied,
              "only root may use logical volume {}, because neither lvmd nor TopoLVM created it",
              lv.name)
      .because(reason::kVolumeForeign);
}

std::string kind_of(const LogicalVolume& lv) {
  switch (lv.role) {
    case LvRole::kPlain:
      return fmt::format("a {} volume", lv.segment_type);
    case LvRole::kCowSnapshot:
      return fmt::format("a thick snapshot of {}", lv.origin);
    case LvRole::kThin:
      return fmt::format("a thin volume of pool {}", lv.pool);
    case LvRole::kThinPool:
      return "a thin pool";
    case LvRole::kInternal:
      return "an internal volume of LVM";
  }
  return "a volume";
}

}  // namespace lvmd::model
