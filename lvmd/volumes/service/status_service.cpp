#include "lvmd/volumes/service/status_service.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "lib/base/attributes.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/volumes/service/conditions.hpp"

namespace lvmd::volumes {
namespace {

// Returns null if the LV is not a volume of any device class.
const model::DeviceClass* class_of(const model::ClassCatalog& catalog,
                                   const model::VolumeGroup& group, const model::LogicalVolume& lv,
                                   const std::string& created_for) {
  const model::DeviceClass* found = nullptr;
  for (const model::DeviceClass& device_class : catalog.device_classes)
    if (device_class.volume_group == group.name && model::is_volume_of(lv, device_class) &&
        (found == nullptr || device_class.name == created_for))
      found = &device_class;
  return found;
}

void fill_condition(v1::Condition& status, const model::Condition& condition) {
  status.set_state(std::string{to_string(condition.state)});
  status.set_reason(std::string{condition.reason});
  status.set_message(condition.message);
}

void fill_pool(v1::ThinPoolStatus& status, const model::VolumeGroup& group,
               const model::LogicalVolume& pool) {
  status.set_name(pool.name);
  status.set_size_bytes(pool.size.value);
  status.set_state(std::string{model::state_of_pool(pool)});
  fill_condition(*status.mutable_condition(), condition_of(group, pool));
  if (pool.usage) {
    status.set_data_percent(pool.usage->data_percent);
    status.set_metadata_percent(pool.usage->metadata_percent);
  }
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (lv.role == model::LvRole::kThin && lv.pool == pool.name && !model::is_kept(lv))
      status.set_provisioned_bytes(status.provisioned_bytes() + lv.size.value);
}

void fill_space(v1::VolumeGroupStatus& status, const model::VolumeGroup& group,
                const model::ClassCatalog& catalog) {
  status.set_size_bytes(group.size().value);
  status.set_free_bytes(group.free().value);
  for (const model::PhysicalVolume& pv : group.physical_volumes) {
    v1::DiskStatus& disk = *status.add_disks();
    disk.set_device(pv.device);
    disk.set_id(pv.id);
    fill_condition(*disk.mutable_condition(), condition_of(group, pv));
    disk.set_size_bytes(to_bytes(pv.size, group.extent_size).value);
    disk.set_free_bytes(to_bytes(pv.free, group.extent_size).value);
  }
  for (const model::LogicalVolume& lv : group.logical_volumes) {
    const auto uses_it = [&](const model::DeviceClass& device_class) {
      return device_class.volume_group == group.name && device_class.thin_pool &&
             device_class.thin_pool->name == lv.name;
    };
    if (lv.role == model::LvRole::kThinPool && std::ranges::any_of(catalog.device_classes, uses_it))
      fill_pool(*status.add_thin_pools(), group, lv);
  }
}

void fill_removed(v1::RemovedVolume& status, const model::DeviceClass* device_class,
                  model::LogicalVolume lv) {
  const model::RemovalRecord record = model::removal_of(lv);
  status.set_id(lv.id);
  status.set_lv_name(std::exchange(lv.name, record.name));
  fill_volume(*status.mutable_volume(), lv);
  if (device_class != nullptr) status.mutable_volume()->set_device_class(device_class->name);
  status.set_removed_by(record.remover);
  status.set_removed_at(record.at.time_since_epoch().count());
  status.set_kept_until(record.until.time_since_epoch().count());
}

// Counts the volumes in their classes, and lists them in `listed` unless that is null.
void add_volumes(v1::NodeStatus& node, const ReadModel::View& view,
                 const model::ClassCatalog& catalog, bool is_changing,
                 v1::VolumeGroupStatus* listed) {
  for (const model::LogicalVolume& lv : view.group->logical_volumes) {
    if (listed != nullptr && model::is_kept(lv))
      fill_removed(*listed->add_removed_volumes(), model::class_at(catalog, *view.group, lv), lv);
    const model::CreationRecord created =
        model::creation_of(lv.tags).value_or(model::CreationRecord{});
    const auto* const device_class = class_of(catalog, *view.group, lv, created.device_class);
    if (device_class == nullptr || view.hidden->contains(lv.name)) continue;
    v1::DeviceClassStatus& totals = *node.mutable_device_classes(
        static_cast<int>(device_class - catalog.device_classes.data()));
    totals.set_volume_count(totals.volume_count() + 1);
    totals.set_provisioned_bytes(totals.provisioned_bytes() + lv.size.value);
    if (listed == nullptr) continue;
    v1::VolumeStatus& volume = *listed->add_volumes();
    fill_volume(volume, lv);
    if (const auto condition = reported_condition(*view.group, lv, is_changing))
      fill_condition(*volume.mutable_condition(), *condition);
    volume.set_device_class(device_class->name);
    volume.set_origin(model::source_of(lv));
  }
}

v1::NodeStatus node_status(Backend& backend, bool with_volumes) {
  const auto catalog = backend.catalog();
  v1::NodeStatus node;
  node.set_version(LVMD_VERSION);
  node.set_moves(true);
  for (const std::string_view name : all_features()) node.add_features(std::string{name});
  // Each VG is read once, so that everything about it comes from the same state.
  std::map<std::string, Result<ReadModel::View>> views;
  for (const model::DeviceClass& device_class : catalog->device_classes) {
    const std::string& name = device_class.volume_group;
    const auto [entry, is_new] = views.try_emplace(name, backend.read_model().view(name));
    if (is_new) node.add_volume_groups()->set_name(name);
    const Result<ReadModel::View>& view = entry->second;
    v1::DeviceClassStatus& status = *node.add_device_classes();
    status.set_name(device_class.name);
    status.set_volume_group(name);
    if (device_class.thin_pool) status.set_thin_pool(device_class.thin_pool->name);
    status.set_is_default(device_class.is_default);
    const Result<model::Bytes> available =
        view ? model::offered(*view->group, device_class) : std::unexpected(view.error());
    status.set_available_bytes(available.value_or(model::Bytes{}).value);
    if (!available) status.set_problem(available.error().message);
  }
  for (v1::VolumeGroupStatus& status : *node.mutable_volume_groups()) {
    // A reload may have removed the VG meanwhile.
    const auto health = backend.health().check("vg/" + status.name());
    status.set_healthy(health && health->serves);
    status.set_message(health ? health->reason : health.error().message);
    const Result<ReadModel::View>& view = views.at(status.name());
    if (!view) continue;
    fill_space(status, *view->group, *catalog);
    const auto worker = backend.worker(status.name());
    add_volumes(node, *view, *catalog, worker != nullptr && worker->queued() != 0,
                with_volumes ? &status : nullptr);
  }
  return node;
}

}  // namespace

void fill_volume(v1::VolumeStatus& status, const model::LogicalVolume& lv) {
  status.set_name(lv.name);
  status.set_size_bytes(model::usable_size(lv).value);
  set_attributes(status, model::attributes_of(lv.tags));
  if (const IoLimits limits = model::io_limits_of(lv); !limits.is_unlimited())
    status.set_io_limits(to_string(limits));
  status.set_thin_pool(lv.pool);
  status.set_read_only(!lv.writable);
  if (lv.is_active()) {
    status.set_dev_major(lv.device->major);
    status.set_dev_minor(lv.device->minor);
  }
  const model::ContentRecord content = model::content_of(lv);
  status.set_fs_type(content.fs_type);
  status.set_raw_block(content.mode == model::VolumeMode::kBlock);
  status.set_managed(model::is_managed(lv));
  status.set_owner(std::string{model::owner_of(lv.tags).value_or("")});
  status.set_claim(std::string{model::claim_of(lv.tags).value_or("")});
  status.set_persistent_volume(std::string{model::persistent_volume_of(lv.tags).value_or("")});
  status.set_restore(std::string{model::restore_begun(lv.tags).value_or("")});
  status.set_sealed_by(std::string{model::find_value(lv.tags, model::kSealedKey).value_or("")});
  status.set_retired(model::find_value(lv.tags, model::kRetiredKey).has_value());
  status.set_snapshot_for(std::string{model::find_value(lv.tags, model::kRoundKey).value_or("")});
  status.set_uuid(std::string{model::lineage_of(lv)});
  if (const auto source = model::find_value(lv.tags, model::kCopyOfNameKey)) {
    status.set_copy_of(std::string{*source});
    status.set_copied_by(std::string{model::restore_completed(lv.tags).value_or(status.restore())});
  }
  for (const std::string& tag : model::caller_tags(lv.tags)) status.add_tags(tag);
}

server::UnaryReactor* StatusService::GetStatus(server::Context* context,
                                               const v1::GetStatusRequest* request,
                                               v1::NodeStatus* response) {
  const server::CallRecord record = host_.record("GetStatus", *context, log::Priority::kDebug);
  return guarded(*context, record, [&] {
    *response = node_status(backend_, request->volumes());
    if (node_name_)
      response->set_node_name(node_name_->empty() ? node_name_or_host() : *node_name_);
    return respond(*context, record, {});
  });
}

}  // namespace lvmd::volumes
