#include "reconciler/volumes/observed.hpp"

#include <algorithm>

#include "lib/api/reason.hpp"

namespace lvmd::reconciler {

bool needs_classes(const LogicalVolume& object) {
  if (!object.spec.device_class.empty() || object.is_imported()) return false;
  const bool is_to_be_made = !object.removal_wanted && !has_volume(object);
  return is_to_be_made || !object.spec.vg_name.empty();
}

Result<std::string> device_class_of(const LogicalVolume& object, const Classes& classes) {
  if (!needs_classes(object)) return object.spec.device_class;
  const std::string& group = object.spec.vg_name;
  if (group.empty()) return classes.empty() ? std::string{} : classes.front().name;
  if (classes.empty())
    return fail(Code::kUnavailable,
                "spec.vgName \"{}\": this volume group has no usable device class", group)
        .because(reconciler_reason::kNoClassInVg);
  const auto holder = std::ranges::find_if(classes, &ClassCandidate::has_volume);
  if (holder != classes.end()) return holder->name;
  if (classes.size() == 1 || object.removal_wanted) return classes.front().name;
  return fail(Code::kFailedPrecondition,
              "spec.vgName \"{}\" is the volume group of the device classes {} and {}: set "
              "spec.deviceClass to the intended class, and remove spec.vgName",
              group, classes.front().name, classes.back().name)
      .because(reconciler_reason::kAmbiguousVg);
}

std::optional<Error> check_source_fields(const LogicalVolume& desired) {
  const VolumeSpec& spec = desired.spec;
  if (spec.source.empty()) return std::nullopt;
  if (spec.source == desired.key.name)
    return make_error(Code::kInvalidArgument, "spec.source \"{}\" is the object itself",
                      spec.source)
        .because(reconciler_reason::kInvalidSource);
  if (spec.access_type != "ro" && spec.access_type != "rw")
    return make_error(Code::kInvalidArgument,
                      "spec.accessType \"{}\" is invalid: use ro for a snapshot of spec.source "
                      "\"{}\", or rw for a clone",
                      spec.access_type, spec.source)
        .because(reconciler_reason::kInvalidAccessType);
  return std::nullopt;
}

std::optional<Error> check_source(const LogicalVolume& desired, const Source& source,
                                  Quantity wanted) {
  const std::string& name = desired.spec.source;
  if (!source.exists)
    return make_error(Code::kNotFound, "spec.source \"{}\": there is no such LogicalVolume in {}",
                      name, to_string(desired.key.group))
        .because(reconciler_reason::kNoSourceObject);
  const std::string& node = desired.spec.node_name;
  if (!node.empty() && !source.node_name.empty() && source.node_name != node)
    return make_error(Code::kFailedPrecondition,
                      "spec.source \"{}\" is on node {}, not on {}: a snapshot must be on the node "
                      "of its source",
                      name, source.node_name, node)
        .because(reconciler_reason::kSourceOnOtherNode);
  if (source.encryption != desired.spec.attributes.encryption)
    return make_error(Code::kInvalidArgument,
                      "spec.encryption is \"{}\", but \"{}\" in spec.source \"{}\": a copy is "
                      "encrypted if, and only if, its source is",
                      desired.spec.attributes.encryption, source.encryption, name)
        .because(reconciler_reason::kInvalidSource);
  if (source.volume_id.empty())
    return make_error(Code::kUnavailable, "spec.source \"{}\" has no volume yet", name)
        .because(reconciler_reason::kSourceNotReady);
  if (!is_snapshot(desired) && source.size && wanted < *source.size)
    return make_error(Code::kOutOfRange,
                      "spec.size \"{}\" is less than the {} of spec.source \"{}\": a clone must "
                      "be at least as large as its source",
                      desired.spec.size, format_quantity(*source.size), name)
        .because(reconciler_reason::kSmallerThanSource);
  return std::nullopt;
}

}  // namespace lvmd::reconciler
