#include "csi_controller/service/persistent_volumes.hpp"

#include <fmt/format.h>

#include "lib/api/names.hpp"
#include "lib/base/attributes.hpp"

namespace lvmd::controller {

std::string claim_of(const PersistentVolumeSpec& volume) {
  if (volume.claim.name.empty()) return {};
  return fmt::format("{}/{}", volume.claim.namespace_name, volume.claim.name);
}

api::StringMap missing_annotations(const api::LogicalVolume& object,
                                   const PersistentVolumeSpec& volume) {
  api::StringMap wanted;
  if (!object.annotations.contains(api::kProtectedAnnotation))
    wanted[api::kProtectedAnnotation] = "true";
  // The claim may be bound again through a second PersistentVolume.
  const std::string recorded = record_of(object).name;
  if (!volume.record.released.empty() && !recorded.empty() && recorded != volume.record.name)
    return wanted;
  api::PersistentVolumeRecord record = volume.record;
  record.labels = record_of(object).labels;
  wanted[api::kPersistentVolumeAnnotation] = to_string(record);
  wanted[std::string{api::kClaimAnnotation}] = claim_of(volume);
  // lvmd never mounts what a pod has used as a raw block device.
  if (!volume.record.content.empty() &&
      annotation_of(object, api::kContentAnnotation) != api::kBlockContent)
    wanted[api::kContentAnnotation] = volume.record.content;
  std::erase_if(wanted,
                [&](const auto& one) { return annotation_of(object, one.first) == one.second; });
  return wanted;
}

Result<api::LogicalVolume> import_persistent_volume(ObjectStore& store,
                                                    const PersistentVolumeSpec& volume) {
  const std::string& name = volume.record.name;
  if (volume.node.empty())
    return fail(Code::kFailedPrecondition,
                "PersistentVolume {} has no LogicalVolume, and its nodeAffinity does not name one "
                "node: create the object with `lvmctl export --objects-only {}`",
                name, volume.handle);
  // The capacity of a handwritten PersistentVolume must not expand the LV.
  NewObject wanted{.key = {.name = name},
                   .spec = {.name = name, .node_name = volume.node, .size = "1Mi"},
                   .annotations = missing_annotations({}, volume),
                   .imported_id = volume.handle};
  if (!volume.record.secret.empty()) wanted.spec.attributes.encryption = kLuks2;
  auto created = store.create(wanted);
  if (created || created.error().code != Code::kAlreadyExists) return created;
  ASSIGN_OR_RETURN(auto existing, store.read(name));
  if (existing.volume_id() == volume.handle) return existing;
  if (existing.lacks_volume_id)
    return store.set_metadata(existing, {.labels = {{api::kVolumeIdLabel, volume.handle}}});
  return fail(Code::kFailedPrecondition,
              "PersistentVolume {0} has the handle {1}, but LogicalVolume {0} has the volume {2}: "
              "set {3}=true on that object, and delete it",
              name, volume.handle, existing.volume_id(), api::kAbandonAnnotation);
}

}  // namespace lvmd::controller
