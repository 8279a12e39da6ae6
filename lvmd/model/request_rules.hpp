// Validates the request fields that do not depend on the state of the volume group. lvmd-server
// runs these checks on each request. The privileged lvmd-worker repeats them, because it does not
// trust the server. Errors name the field, the value and the rule.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"

namespace lvmd::model {

// Returns Unimplemented for a thick class: only thin classes support snapshots [P-SNAP-1].
[[nodiscard]] Status check_snapshot_class(const DeviceClass& device_class);
// Returns InvalidArgument unless the snapshot is a valid name and the time a valid timestamp.
[[nodiscard]] Status check_revert(const std::string& snapshot, const std::string& request_time);
// Validates the tags for a new volume and removes duplicates [P-NAME-4, P-NAME-5, P-NAME-6].
[[nodiscard]] Result<std::vector<std::string>> distinct_tags(const std::vector<std::string>& tags);
// `name` must be empty or name a configured lvcreate option class [P-CLASS-6].
[[nodiscard]] Status check_option_class(const ClassCatalog& catalog, const std::string& name);
// An attribute that names a class must name a configured one [P-MKFS-2].
[[nodiscard]] Status check_attributes(const ClassCatalog& catalog,
                                      const VolumeAttributes& attributes);

// The access type of a snapshot must be "ro" or "rw" [P-SNAP-2].
[[nodiscard]] Status check_access_type(const std::string& access_type);
// A size in bytes must not be negative [P-SIZE-1].
[[nodiscard]] Status check_size(std::int64_t size);
// A new volume's size must be positive, and a multiple of 4096 if thick [P-SIZE-1 to P-SIZE-3].
[[nodiscard]] Status check_create_size(const DeviceClass& device_class, std::int64_t size);

}  // namespace lvmd::model
