// Builds the responses of protos/lvmd.proto from the state of the volume groups, and finds volumes
// whose device class was removed.
#pragma once

#include <grpcpp/support/byte_buffer.h>

#include <cstddef>
#include <map>
#include <string>

#include "lib/base/result.hpp"
#include "lvmd.pb.h"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/service/read_model.hpp"

namespace lvmd::volumes {

// Volume counts by device class, for classes that were removed from the configuration or moved to
// another volume group. Clients cannot expand or remove these volumes [P-RELOAD-2].
using VolumesWithoutClass = std::map<std::string, std::size_t>;

[[nodiscard]] VolumesWithoutClass find_volumes_without_class(const model::VolumeGroup& group,
                                                             const model::ClassCatalog& catalog);

// Returns a warning that says what to do, or an empty string if `volumes` is empty.
[[nodiscard]] std::string describe(const VolumesWithoutClass& volumes);

// Fills an empty message from `lv`. Omits the tags that lvmd sets for its own use [P-TAG-3].
void fill(proto::LogicalVolume& message, const model::LogicalVolume& lv);

// Returns the serialized GetLVListResponse with the class's visible volumes, sorted by name
// [P-CLASS-3, P-CLASS-4]. The result is cached per view and thin pool. Returns Unavailable if the
// class's thin pool does not exist.
[[nodiscard]] Result<grpc::ByteBuffer> list_response(const ReadModel::View& view,
                                                     const model::DeviceClass& device_class);

// Returns one item for each device class whose volume group and thin pool are usable, in
// configuration order [P-WATCH-3].
[[nodiscard]] proto::WatchResponse watch_response(const model::ClassCatalog& catalog,
                                                  const ReadModel& read_model);

}  // namespace lvmd::volumes
