#include "lvmd/volumes/service/responses.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::volumes {

VolumesWithoutClass find_volumes_without_class(const model::VolumeGroup& group,
                                               const model::ClassCatalog& catalog) {
  VolumesWithoutClass volumes;
  for (const model::LogicalVolume& lv : group.logical_volumes) {
    const auto creation = model::creation_of(lv.tags);
    // A tag with an empty name would match the default class.
    if (!creation || creation->device_class.empty() || model::is_removed(lv)) continue;
    const auto* const device_class = catalog.find_device_class(creation->device_class);
    if (device_class == nullptr || device_class->volume_group != group.name)
      ++volumes[creation->device_class];
  }
  return volumes;
}

std::string describe(const VolumesWithoutClass& volumes) {
  if (volumes.empty()) return {};
  std::vector<std::string> parts;
  for (const auto& [name, count] : volumes)
    parts.push_back(fmt::format("{} of device class {}", count, name));
  return fmt::format(
      "volumes of device classes that lvmd.yaml no longer defines for this volume group: {}; "
      "restore the class there, or remove the volumes with lvremove",
      fmt::join(parts, ", "));
}

namespace {

Result<proto::WatchItem> watch_item(const model::VolumeGroup& group,
                                    const model::DeviceClass& device_class) {
  ASSIGN_OR_RETURN(const auto available, model::offered(group, device_class));
  proto::WatchItem item;
  item.set_device_class(device_class.name);
  item.set_size_bytes(group.size().value);
  item.set_free_bytes(available.value);
  if (!device_class.is_thin()) return item;

  ASSIGN_OR_RETURN(const auto pool, model::find_thin_pool(group, *device_class.thin_pool));
  item.set_free_bytes(group.free().value);
  proto::ThinPoolItem& thin = *item.mutable_thin_pool();
  const model::PoolUsage usage = pool->usage.value_or(model::PoolUsage{});
  thin.set_data_percent(usage.data_percent);
  thin.set_metadata_percent(usage.metadata_percent);
  thin.set_overprovision_bytes(available.value);
  thin.set_size_bytes(pool->size.value);
  return item;
}

// Reuses one message to serialize one volume at a time. Concatenating serialized messages appends
// their repeated fields: https://protobuf.dev/programming-guides/encoding/#last-one-wins
Result<std::string> encode_list(const ReadModel::View& view,
                                const model::DeviceClass& device_class) {
  std::string encoded;
  proto::GetLVListResponse one;
  proto::LogicalVolume& message = *one.add_volumes();
  // The model is sorted by name.
  for (const model::LogicalVolume& lv : view.group->logical_volumes) {
    if (!model::is_volume_of(lv, device_class) || view.hidden->contains(lv.name)) continue;
    message.Clear();
    fill(message, lv);
    if (!one.AppendToString(&encoded))
      return fail(Code::kInternal, "volume {} cannot be encoded", lv.name);
  }
  return encoded;
}

}  // namespace

void fill(proto::LogicalVolume& message, const model::LogicalVolume& lv) {
  message.set_name(lv.name);
  if (lv.device) {
    message.set_dev_major(lv.device->major);
    message.set_dev_minor(lv.device->minor);
  }
  for (std::string& tag : model::caller_tags(lv.tags)) message.add_tags(std::move(tag));
  message.set_size_bytes(static_cast<std::int64_t>(model::usable_size(lv).value));
  message.set_path(lv.path);
  message.set_attr(lv.attr);
}

Result<grpc::ByteBuffer> list_response(const ReadModel::View& view,
                                       const model::DeviceClass& device_class) {
  RETURN_IF_ERROR(model::check_pool_exists(*view.group, device_class));
  // The key is the pool name, because a reload may give the same class a different pool.
  const std::string pool = device_class.thin_pool ? device_class.thin_pool->name : "";
  return view.responses->find_or_encode(pool, [&] { return encode_list(view, device_class); });
}

proto::WatchResponse watch_response(const model::ClassCatalog& catalog,
                                    const ReadModel& read_model) {
  // Each VG is read once, so that all its items come from the same state.
  std::map<std::string, std::shared_ptr<const model::VolumeGroup>> groups;
  for (const model::DeviceClass& device_class : catalog.device_classes)
    if (!groups.contains(device_class.volume_group))
      if (auto group = read_model.group(device_class.volume_group))
        groups.emplace(device_class.volume_group, std::move(*group));

  proto::WatchResponse message;
  for (const model::DeviceClass& device_class : catalog.device_classes) {
    const auto group = groups.find(device_class.volume_group);
    if (group == groups.end()) continue;
    const auto item = watch_item(*group->second, device_class);
    if (!item) continue;
    if (device_class.is_default)
      message.set_free_bytes(item->has_thin_pool() ? item->thin_pool().overprovision_bytes()
                                                   : item->free_bytes());
    *message.add_items() = *item;
  }
  return message;
}

}  // namespace lvmd::volumes
