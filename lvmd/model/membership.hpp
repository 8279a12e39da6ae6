// Decides which volumes belong to a device class, and who may access them. All functions are pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::model {

// True if the volume belongs to the class [P-CLASS-3, P-CLASS-4, P-CLASS-5]. The function does not
// compare volume groups, so pass only a volume from the volume group of the class.
[[nodiscard]] bool is_volume_of(const LogicalVolume& lv, const DeviceClass& device_class);

// True for a lower-case UUID. TopoLVM and lvmd-reconciler name each volume after the UID of its
// LogicalVolume object in Kubernetes, which has this form.
[[nodiscard]] bool is_object_uid(std::string_view name);

// True if lvmd or TopoLVM created the volume: it has lvmd's tags, or a UUID as its name. Such a
// volume holds untrusted workload data. Every other LV belongs to the host.
[[nodiscard]] bool is_managed(const LogicalVolume& lv);

enum class Caller : std::uint8_t { kRoot, kUnprivileged };

// Checks whether the caller may change, mount, copy or back up the volume. Returns PermissionDenied
// unless the caller is root or the volume is managed [P-SOCK-9].
[[nodiscard]] Status check_access(Caller caller, const LogicalVolume& lv);

// A description for error messages: "a thin pool", "a thin volume of pool p0", ...
[[nodiscard]] std::string kind_of(const LogicalVolume& lv);

}  // namespace lvmd::model
