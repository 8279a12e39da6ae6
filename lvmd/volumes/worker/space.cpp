#include "lvmd/volumes/worker/space.hpp"

#include "lvmd/base/reason.hpp"
#include "lvmd/model/available.hpp"
#include "lvmd/model/metadata_space.hpp"

namespace lvmd::volumes::worker {
namespace {

std::unexpected<Error> no_space(const model::DeviceClass& device_class, model::Bytes free,
                                model::Bytes requested) {
  return fail(Code::kResourceExhausted,
              "no enough space left on VG: free={}, requested={} (device class {}, volume group "
              "{}, spare {} bytes)",
              free.value, requested.value, device_class.name, device_class.volume_group,
              device_class.spare.value)
      .because(reason::kNotEnoughSpace)
      .with(key::kDeviceClass, device_class.name)
      .with(key::kRequested, requested.value)
      .with(key::kAvailable, free.value);
}

}  // namespace

Status check_space(const model::VolumeGroup& group, const model::DeviceClass& device_class,
                   const model::OptionClass* option_class, model::Bytes needed) {
  ASSIGN_OR_RETURN(const auto free, model::available(group, device_class, option_class));
  RETURN_IF_ERROR(model::check_metadata_space(group, model::kLeastVolumeText));
  if (device_class.is_thin())
    RETURN_IF_ERROR(model::check_pool_space(group, *device_class.thin_pool));
  if (needed > free) return no_space(device_class, free, needed);
  return {};
}

Status check_growth(const model::VolumeGroup& group, const model::DeviceClass& device_class,
                    const model::Layout& layout, model::Bytes growth) {
  if (device_class.is_thin()) return check_space(group, device_class, nullptr, growth);
  RETURN_IF_ERROR(model::check_complete(group));
  RETURN_IF_ERROR(model::check_metadata_space(group, model::kLeastVolumeText));
  const model::Bytes free =
      model::minus_floor_zero(model::possible_size(group, layout), device_class.spare);
  if (growth > free) return no_space(device_class, free, growth);
  return {};
}

}  // namespace lvmd::volumes::worker
