#include "reconciler/volumes/object_progress.hpp"

#include <string_view>
#include <utility>

#include "lib/api/reason.hpp"

namespace lvmd::reconciler {

VolumeStep write_if_changed(const LogicalVolume& desired, VolumeStatus status) {
  if (status == desired.status) return Nothing{};
  return WriteStatus{std::move(status)};
}

VolumeStatus provisioned_status(const LogicalVolume& desired, Quantity size, Quantity wanted) {
  VolumeStatus status{.volume_id = desired.volume_id(),
                      .current_size = size,
                      .io_limits = desired.status.io_limits,
                      .revert_to = desired.status.revert_to,
                      .revert_requested_at = desired.status.revert_requested_at,
                      .observed_generation = desired.generation,
                      .conditions = desired.status.conditions,
                      .snapshot = desired.status.snapshot,
                      .csi = desired.status.csi,
                      .move = desired.status.move};
  const auto set = [&status](std::string_view type, std::string_view value,
                             std::string_view reason) {
    set_condition(status.conditions, make_condition(type, value, reason));
  };
  set(kReadyType, kTrue, reconciler_reason::kProvisioned);
  if (size >= wanted)
    set(kResizedType, kTrue, reconciler_reason::kSizeReached);
  else
    set(kResizedType, kUnknown, reconciler_reason::kPending);
  return status;
}

std::optional<VolumeStep> resolve_class(const LogicalVolume& desired,
                                        const VolumeObserved& observed) {
  if (!needs_classes(desired)) return std::nullopt;
  if (!observed.classes) return FindClasses{};
  auto device_class = device_class_of(desired, *observed.classes);
  if (!device_class) return UnmetPrecondition{std::move(device_class.error())};
  return std::nullopt;
}

}  // namespace lvmd::reconciler
