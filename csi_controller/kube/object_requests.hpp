// Encodes requests to the API server and decodes its responses. See C-KUBE in
// docs/internals/csi.md.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "csi_controller/service/desired_object.hpp"
#include "csi_controller/service/object_store.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

inline constexpr const char* kPersistentVolumesPath = "/api/v1/persistentvolumes";

// Returns the body of a POST. Omits empty fields, as TopoLVM does.
[[nodiscard]] std::string new_object_body(const NewObject& object);

// Returns a merge patch with the object's resourceVersion, so that a concurrent change causes 409.
// The patch sets spec.size to `size`, and the annotation named `annotation` to `timestamp`.
[[nodiscard]] std::string size_patch(const api::LogicalVolume& object, api::Quantity size,
                                     const std::string& annotation, const std::string& timestamp);

// Like size_patch(), for spec.ioLimits and spec.nodeName.
[[nodiscard]] std::string limits_patch(const api::LogicalVolume& object, const std::string& limits);
[[nodiscard]] std::string node_patch(const api::LogicalVolume& object, const std::string& node);

// Returns the body of a DELETE. The API server responds with 409 if the preconditions fail.
[[nodiscard]] std::string removal_body(const api::LogicalVolume& object, DeleteMode removal);

// Like size_patch(). The first patch removes the reconciler's finalizer, and the second sets
// labels and annotations.
[[nodiscard]] std::string finalizer_patch(const api::LogicalVolume& object);
[[nodiscard]] std::string metadata_patch(const api::LogicalVolume& object,
                                         const MetadataChange& change);

// Returns the field selector for the objects whose status.volumeID is `handle`.
[[nodiscard]] std::string handle_selector(std::string_view handle);

// Returns the body of a DELETE that applies only to the claim with this UID.
[[nodiscard]] std::string claim_removal_body(const ClaimReference& claim, DryRun dry_run);

// Parses a PersistentVolume. Returns its handle only if the volume belongs to `driver`.
[[nodiscard]] PersistentVolumeSpec parse_volume_spec(const nlohmann::json& volume,
                                                     const Driver& driver);

// Parses the response to a DELETE. Returns the object if finalizers keep it, and nullopt otherwise.
[[nodiscard]] Result<ObjectOrDeleted> parse_removal(api::Group group, std::string_view text);

// Returns true if a 409 response means that the name is taken, as opposed to a quota conflict.
[[nodiscard]] bool is_already_exists(std::string_view text);

// Returns true if a 404 response is about the object, as opposed to a missing CRD or a proxy error.
[[nodiscard]] bool is_missing_object(std::string_view text);

// Describes a PersistentVolumeClaim for the index of backups.
[[nodiscard]] api::PersistentVolumeRecord parse_claim_record(const nlohmann::json& claim);

}  // namespace lvmd::controller
