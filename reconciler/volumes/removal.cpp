#include "reconciler/volumes/removal.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lib/api/reason.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::reconciler {

Result<std::optional<ListedVolume>> find_anywhere(client::VolumeService& service,
                                                  const std::string& volume) {
  ASSIGN_OR_RETURN(const auto inventory, service.inventory());
  const auto found = std::ranges::find(inventory.volumes, volume, &ListedVolume::name);
  if (std::ranges::count(inventory.volumes, volume, &ListedVolume::name) > 1)
    return fail(Code::kFailedPrecondition,
                "several volume groups have a volume {}: rename all but one with lvrename", volume);
  if (found != inventory.volumes.end()) return *found;
  if (inventory.unusable.empty()) return std::nullopt;
  const UnusableClass& hidden = inventory.unusable.front();
  return fail(Code::kUnavailable,
              "volume {} may be in device class {}, which cannot be read: {}. The object is kept "
              "until that class is usable or is removed from lvmd.yaml",
              volume, hidden.name, hidden.problem)
      .because(reconciler_reason::kClassNotUsable);
}

Status remove_from_any_class(client::VolumeService& service, const client::VolumeName& volume,
                             const Key& object, const client::MoveId& spare_of) {
  Status removed = service.remove(volume, spare_of);
  if (removed || removed.error().code != Code::kNotFound ||
      removed.error().reason == reason::kUnknownDeviceClass)
    return removed;
  ASSIGN_OR_RETURN(const auto found, find_anywhere(service, volume.name));
  if (!found) return {};
  const ListedVolume& listed = *found;
  log::warning(
      fmt::format("{}: its volume is not in device class \"{}\" but in \"{}\"; removing {}",
                  to_string(object), volume.device_class, listed.device_class, listed.path));
  Status elsewhere =
      service.remove({.name = listed.name, .device_class = listed.device_class}, spare_of);
  if (!elsewhere && elsewhere.error().code == Code::kNotFound &&
      elsewhere.error().reason != reason::kUnknownDeviceClass)
    return {};
  return elsewhere;
}

Status clear_owner(client::VolumeService& service, const LogicalVolume& object) {
  const std::string& volume = object.volume_id();
  ASSIGN_OR_RETURN(const auto found, find_anywhere(service, volume));
  if (!found || found->owner.empty() || (object.is_imported() && !is_importable(*found))) return {};
  Status cleared =
      service.set_owner({.name = volume, .device_class = found->device_class}, std::string{});
  if (!cleared && cleared.error().reason == reason::kVolumeNotFound) return {};
  return cleared;
}

}  // namespace lvmd::reconciler
