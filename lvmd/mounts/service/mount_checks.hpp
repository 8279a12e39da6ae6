// Validates MountService requests in this order [P-ORDER-1]: the device class, the arguments by
// ascending field number, and the volume in the latest state of its volume group.
#pragma once

#include <span>
#include <string>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/v1/mount.pb.h"
#include "lvmd/volumes/service/read_model.hpp"

namespace lvmd::mounts {

// A validated request, converted to a job for lvmd-mounter.
struct CheckedMount {
  // Points into `catalog`, the configured device classes. Null if the request names no volume.
  const model::DeviceClass* device_class = nullptr;
  std::string volume;
  // The device fields are empty until fill_in_device() sets them.
  internal::MountJob job;
};

// `roots` lists the directories below which lvmd may mount (mount-roots in lvmd.yaml). An error
// names the field, its value and the requirement that it violates. Pure.
[[nodiscard]] Result<CheckedMount> check(const model::ClassCatalog& catalog,
                                         std::span<const std::string> roots,
                                         const v1::MountRequest& request);
[[nodiscard]] Result<CheckedMount> check(const model::ClassCatalog& catalog,
                                         std::span<const std::string> roots,
                                         const v1::UnmountRequest& request);
[[nodiscard]] Result<CheckedMount> check(const model::ClassCatalog& catalog,
                                         std::span<const std::string> roots,
                                         const v1::GrowFileSystemRequest& request);
[[nodiscard]] Result<CheckedMount> check(const model::ClassCatalog& catalog,
                                         std::span<const std::string> roots,
                                         const v1::GetUsageRequest& request);

[[nodiscard]] Result<CheckedMount> check(const model::ClassCatalog& catalog,
                                         std::span<const std::string> roots,
                                         const v1::ChangePassphraseRequest& request);

// Refuses an encrypted volume without a passphrase, and a plain volume with one, because its caller
// expects encryption [P-CRYPT-3]. `field` says where the passphrase comes from.
[[nodiscard]] Status check_passphrase(const internal::VolumeDevice& device, std::string_view field,
                                      const std::string& passphrase);

// Adds the volume's device to the job. Returns the errors of volumes::find_device(), or
// FailedPrecondition if the job needs an active volume and the volume is inactive. Restricts an
// unmount by target to the volumes that the caller may use.
[[nodiscard]] Status fill_in_device(const model::ClassCatalog& catalog,
                                    const volumes::ReadModel& read_model, model::Caller caller,
                                    CheckedMount& mount);

// Converts a mount for a response. Names the volume only if its volume group is configured.
[[nodiscard]] v1::MountEntry to_message(const model::ClassCatalog& catalog,
                                        const internal::MountedVolume& mount);

}  // namespace lvmd::mounts
