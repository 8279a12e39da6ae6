// Looks up, expands and deletes existing volumes and snapshots. See C-OBJ-3 and the C-GROW and
// C-DELETE rules in docs/internals/csi.md.
#pragma once

#include <string>
#include <string_view>

#include "csi_controller/service/object_store.hpp"
#include "csi_controller/service/waiter.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

// Returns the object whose CSI volume or snapshot ID is `handle`. The object comes from the API
// server, and so does NotFound. Returns FailedPrecondition if the ID is ambiguous, and
// InvalidArgument, naming `field`, if it is empty.
[[nodiscard]] Result<api::LogicalVolume> find_object(ObjectStore& store, const std::string& handle,
                                                     std::string_view field);

// Like find_object(), but these return NotFound for an object of the other kind.
[[nodiscard]] Result<api::LogicalVolume> find_volume(ObjectStore& store, const std::string& handle,
                                                     std::string_view field = "volume_id");
[[nodiscard]] Result<api::LogicalVolume> find_snapshot(ObjectStore& store,
                                                       const std::string& handle,
                                                       std::string_view field = "snapshot_id");

// Like find_volume() and find_snapshot(), for a call that needs the data. Both wait until the node
// has imported it. The first creates the object if only a PersistentVolume has the handle
// [C-KEEP-3].
[[nodiscard]] Result<api::LogicalVolume> require_volume(ObjectStore& store,
                                                        const std::string& handle,
                                                        const CallLimit& limit,
                                                        std::string_view field = "volume_id");
[[nodiscard]] Result<api::LogicalVolume> require_snapshot(ObjectStore& store,
                                                          const std::string& handle,
                                                          const CallLimit& limit);

// Requests `size`, waits until the volume has it, and returns the updated object. Never shrinks.
// Withdraws a request that the node refuses [C-GROW-3].
[[nodiscard]] Result<api::LogicalVolume> expand_volume(ObjectStore& store,
                                                       api::LogicalVolume object,
                                                       api::Quantity size, const CallLimit& limit);

// Requests the IO limits of a VolumeAttributesClass, and waits until the node has set them.
[[nodiscard]] Status modify_volume(ObjectStore& store, api::LogicalVolume object,
                                   const ParameterMap& mutable_parameters, const CallLimit& limit);

// Permits the reconciler to destroy the data [R-DELETE-6]. Returns NotFound if the object is gone.
[[nodiscard]] Result<api::LogicalVolume> confirm_deletion(ObjectStore& store,
                                                          api::LogicalVolume object,
                                                          const Waiter& waiter);

// Deletes the object with its data, and waits until it is gone. Succeeds if it was already gone.
// Returns FailedPrecondition if another PersistentVolume or content needs the data [C-DELETE-3].
[[nodiscard]] Status remove(ObjectStore& store, const api::LogicalVolume& object,
                            const CallLimit& limit);

}  // namespace lvmd::controller
