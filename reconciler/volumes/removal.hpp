// Removes the volume of a LogicalVolume object, or its owner tag, in any device class. The owner
// tag is the LVM tag that identifies the reconciler that manages an LV.
#pragma once

#include <string>

#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"
#include "lib/client/volume_service.hpp"

namespace lvmd::reconciler {

// Looks for the volume in all device classes. Fails with Unavailable if it is not found and some
// class cannot be listed, and with FailedPrecondition if several volumes have the name.
[[nodiscard]] Result<std::optional<ListedVolume>> find_anywhere(client::VolumeService& service,
                                                                const std::string& volume);

// Calls RemoveLV, and succeeds once no configured class has the volume. If the volume is not in its
// class, for example after a change of lvmd.yaml, removes it from the class that has it. Fails with
// Unavailable if the volume is not found and some class cannot be listed [R-DELETE-2]. Also fails
// if lvmd does not know the volume's class [R-DELETE-3].
[[nodiscard]] Status remove_from_any_class(client::VolumeService& service,
                                           const client::VolumeName& volume, const Key& object,
                                           const client::MoveId& spare_of = {});

// Removes the owner tag, if any, so that the volume is never removed as an orphan (a volume without
// an object). Fails with Unavailable if the volume is not found and some class cannot be listed
// [R-DELETE-5].
[[nodiscard]] Status clear_owner(client::VolumeService& service, const LogicalVolume& object);

}  // namespace lvmd::reconciler
