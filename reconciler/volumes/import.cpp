#include "reconciler/volumes/import.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "lib/api/names.hpp"
#include "lib/api/reason.hpp"
#include "lib/base/reason.hpp"
#include "reconciler/volumes/removal.hpp"

namespace lvmd::reconciler {
namespace {

Error import_conflict(const LogicalVolume& object, std::string_view what) {
  return make_error(Code::kFailedPrecondition,
                    "this object names the existing volume {}, but {}, so the volume is not "
                    "changed; to delete the object and keep the volume, set the annotation {}=true",
                    object.volume_id(), what, kAbandonAnnotation)
      .because(reconciler_reason::kForeignVolumeId);
}

// Returns "" if the object describes the LV.
std::string contradiction(const LogicalVolume& object, const ListedVolume& volume) {
  if (!is_importable(volume)) return "it belongs to the host or to a directory of manifests";
  if (!volume.details) return {};
  const VolumeDetails& details = *volume.details;
  if (details.is_encrypted != object.spec.attributes.is_encrypted())
    return fmt::format("it is {}encrypted and spec.encryption is \"{}\"",
                       details.is_encrypted ? "" : "not ", object.spec.attributes.encryption);
  if (details.is_sealed && !object.spec.move_to && !object.removal_wanted)
    return "a move has sealed it, and its other copy may be newer";
  // TopoLVM's snapshots are writable LVs, so a writable LV contradicts a snapshot's object only if
  // it belongs to a claim.
  const bool is_volume_of_claim = !details.is_read_only && !details.claim.empty();
  const bool has_other_kind = is_snapshot(object) ? is_volume_of_claim : details.is_read_only;
  if (has_other_kind)
    return fmt::format("it is {} and spec.accessType is \"{}\"",
                       details.is_read_only ? "a read-only snapshot" : "the volume of a claim",
                       object.spec.access_type);
  if (details.is_incomplete && object.restore_from.empty() && object.spec.move_from.empty() &&
      !object.removal_wanted)
    return "its restore from a backup is not complete";
  return {};
}

}  // namespace

Result<Import> find_import(const VolumeStore& store, client::VolumeService& service,
                           const LogicalVolume& object) {
  const auto references = store.volume_references();
  if (!references) return fail(Code::kUnavailable, "the other objects of this node are unknown");
  const std::string& id = object.volume_id();
  const auto other = std::ranges::find_if(*references, [&](const VolumeReference& reference) {
    return reference.volume_id == id && reference.key != object.key &&
           (!reference.is_imported || reference.is_in_status || !has_volume(object));
  });
  if (other != references->end())
    return Import{.conflict = import_conflict(object, to_string(other->key) + " names it too"),
                  .is_duplicate = true};
  // The LV of a snapshot is removed after its backup.
  if (!is_uuid(id) && !object.spec.source.empty())
    return Import{.conflict = import_conflict(object, "the ID of a copy must be a UUID")};

  ASSIGN_OR_RETURN(const auto volume, find_anywhere(service, id));
  if (!volume) return Import{};
  std::string wrong = contradiction(object, *volume);
  // Several classes can share a volume group.
  if (const std::string& named = object.spec.device_class;
      wrong.empty() && !named.empty() && named != volume->device_class) {
    ASSIGN_OR_RETURN(const auto size, service.find({.name = id, .device_class = named}));
    if (!size) wrong = fmt::format("it is in device class {}, not {}", volume->device_class, named);
  }
  if (!wrong.empty()) return Import{.conflict = import_conflict(object, wrong)};
  return Import{.volume = volume};
}

Error missing_import(const LogicalVolume& object) {
  return make_error(Code::kNotFound,
                    "node {} has no volume {}, which this object names by the label {} or by "
                    "status.volumeID: attach its disk, or correct the object",
                    object.spec.node_name, object.volume_id(), kVolumeIdLabel)
      .because(reason::kVolumeNotFound);
}

}  // namespace lvmd::reconciler
