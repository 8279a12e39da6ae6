// Converts between the types of lvmd/model and their protobuf messages. from_proto() validates the
// message and returns InvalidArgument if it is invalid. All functions are pure.
#pragma once

#include "internal/model.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::ipc {

[[nodiscard]] internal::Error to_proto(const Error& error);
[[nodiscard]] internal::ClassCatalog to_proto(const model::ClassCatalog& catalog);
[[nodiscard]] internal::LogicalVolume to_proto(const model::LogicalVolume& lv);
[[nodiscard]] internal::VgState to_proto(const model::VgState& state);
[[nodiscard]] internal::VolumeGroup to_proto_without_volumes(const model::VolumeGroup& group);

// An unknown code becomes Internal.
[[nodiscard]] Error from_proto(const internal::Error& error);
[[nodiscard]] Result<model::ClassCatalog> from_proto(const internal::ClassCatalog& catalog);
[[nodiscard]] Result<model::LogicalVolume> from_proto(const internal::LogicalVolume& from);
[[nodiscard]] Result<model::VolumeGroup> from_proto(const internal::VolumeGroup& from);
// Rejects an incremental update with InvalidArgument. Use StateReader for those.
[[nodiscard]] Result<model::VgState> from_proto(const internal::VgState& from);

// Parses the attribute_tags of a message, and ignores other tags.
[[nodiscard]] VolumeAttributes attributes_from(
    const google::protobuf::RepeatedPtrField<std::string>& tags);

}  // namespace lvmd::ipc
