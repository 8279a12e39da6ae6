// Validates the volume_capabilities of a request. See the C-CAP rules in docs/internals/csi.md.
#pragma once

#include <google/protobuf/repeated_ptr_field.h>

#include "csi_controller/service/driver.hpp"
#include "lib/base/result.hpp"

namespace lvmd::controller {

using Capabilities = google::protobuf::RepeatedPtrField<csi_v1::VolumeCapability>;

// Both return InvalidArgument, naming the field and its value, for unsupported or conflicting
// capabilities. A volume is either a raw block device or has one file system, and is accessible on
// one node only.
[[nodiscard]] Status check_capability(const csi_v1::VolumeCapability& capability,
                                      const Driver& driver = {});
[[nodiscard]] Status check_capabilities(const Capabilities& capabilities,
                                        const Driver& driver = {});

// Returns api::kBlockContent, the type of the file system, or "" if no capability names one.
[[nodiscard]] std::string requested_content(const Capabilities& capabilities);

// Returns the minimum size in bytes of a new volume with these valid capabilities. As in TopoLVM,
// it depends on the file system, and is 0 for a raw block volume.
[[nodiscard]] std::int64_t minimum_size(const Capabilities& capabilities);

}  // namespace lvmd::controller
