#include "lvmd/lvm/state/vg_reader.hpp"

#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lvmd/lvm/metadata/group_parser.hpp"
#include "lvmd/lvm/report/report_reader.hpp"
#include "lvmd/lvm/state/active_volumes.hpp"
#include "lvmd/lvm/state/arrays.hpp"
#include "lvmd/lvm/state/device_stack.hpp"
#include "lvmd/lvm/state/disk_identity.hpp"
#include "lvmd/lvm/state/group_identity.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/device_filter.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::state {
namespace {

model::LvRole role_of(const metadata::LvMetadata& lv) {
  // A cache pool is internal even if it is not attached to a volume.
  if (!lv.visible || lv.kind == metadata::LvKind::kCachePool) return model::LvRole::kInternal;
  if (lv.kind == metadata::LvKind::kThinPool) return model::LvRole::kThinPool;
  if (lv.kind == metadata::LvKind::kThin) return model::LvRole::kThin;
  return lv.is(metadata::LvTrait::kCowStore) ? model::LvRole::kCowSnapshot : model::LvRole::kPlain;
}

// The origin as in lvs: empty for a cache that LVM is detaching.
std::string origin_of(const metadata::LvMetadata& lv) {
  return lv.is(metadata::LvTrait::kPendingDelete) ? std::string{} : lv.origin;
}

// LVM commits its transaction id before it sends the change to the kernel.
bool is_pending(const metadata::LvMetadata& lv, const model::ThinPoolState& state) {
  return lv.has_messages && state.transaction_id + 1 == lv.transaction_id;
}

model::PoolCondition pool_condition(const metadata::LvMetadata& lv,
                                    const model::ThinPoolState& state) {
  return {.kernel = model::kernel_health(state),
          .kernel_transaction = state.transaction_id,
          .metadata_transaction = is_pending(lv, state) ? state.transaction_id : lv.transaction_id};
}

model::LogicalVolume volume(const metadata::LvMetadata& lv,
                            const metadata::VolumeGroupMetadata& group,
                            const ActiveVolumes& active) {
  const model::LvRole role = role_of(lv);
  const metadata::LvMetadata* const pool = active.thin_pool(lv);
  const model::ThinPoolState* const pool_state = active.thin_pool_state(lv);
  const auto device = active.device(lv);
  const bool shows_usage = lv.kind == metadata::LvKind::kThinPool && pool_state != nullptr;
  const model::Extents size = role == model::LvRole::kCowSnapshot ? lv.origin_size : lv.size;
  std::vector<std::string> needs = lv.needs;
  needs.insert(needs.end(), lv.raid_metadata.begin(), lv.raid_metadata.end());
  return {
      .name = lv.name,
      .id = lv.id,
      .role = role,
      .segment_type = lv.segment_type,
      .stripes = lv.stripes,
      .size = to_bytes(size, group.extent_size),
      .tags = lv.tags,
      .pool = lv.kind == metadata::LvKind::kThin ? lv.pool : std::string{},
      .origin = origin_of(lv),
      .part_of = lv.part_of,
      .writable = lv.writable,
      .path = fmt::format("/dev/{}/{}", group.name, lv.name),
      .attr = lv_attr(lv, device, active.condition(lv), pool != nullptr && pool->zeroes_blocks),
      .device = device,
      .usage = shows_usage ? pool_state->usage : std::nullopt,
      .pool_condition = shows_usage ? std::optional{pool_condition(lv, *pool_state)} : std::nullopt,
      .has_pending_message = shows_usage && is_pending(lv, *pool_state),
      .redundancy = active.redundancy(lv),
      .partial = lv.partial,
      .disks = {std::views::keys(lv.pv_extents).begin(), std::views::keys(lv.pv_extents).end()},
      .extents = lv.pv_extents,
      .needs = std::move(needs)};
}

void add_disk_access(model::VolumeGroup& group, const model::VgDevices& devices) {
  for (model::LogicalVolume& lv : group.logical_volumes)
    lv.has_stale_table =
        (lv.role == model::LvRole::kThin ? devices.disconnected : devices.stale).contains(lv.id);
  model::derive_disk_access(group);
}

}  // namespace

model::VolumeGroup assemble(const metadata::VolumeGroupMetadata& metadata,
                            const model::VgDevices& devices) {
  const ActiveVolumes active{metadata, devices};
  model::VolumeGroup group{.id = metadata.id,
                           .name = metadata.name,
                           .seqno = metadata.seqno,
                           .extent_size = metadata.extent_size,
                           .allocation_policy = metadata.allocation_policy,
                           .physical_volumes = metadata.physical_volumes,
                           .source = model::StateSource::kMetadata,
                           .tags = metadata.tags};
  group.logical_volumes.reserve(metadata.logical_volumes.size());
  for (const metadata::LvMetadata& lv : metadata.logical_volumes)
    group.logical_volumes.push_back(volume(lv, metadata, active));
  add_disk_access(group, devices);
  return group;
}

namespace {

// LVM makes only a few consecutive commits.
constexpr int kMaxAttempts = 3;

bool has_transaction_mismatch(const model::VolumeGroup& group) {
  return std::ranges::any_of(group.logical_volumes, [](const model::LogicalVolume& lv) {
    return lv.pool_condition &&
           lv.pool_condition->health() == model::PoolHealth::kTransactionMismatch;
  });
}

// Adds what udev and lvmd's own records know.
void add_host_state(model::VolumeGroup& group, const model::VgAccess& access) {
  for (model::PhysicalVolume& pv : group.physical_volumes) {
    pv.hidden = pv.missing && pv.paths.empty() && access.hidden.contains(pv.id);
    if (pv.hidden) pv.paths = {access.hidden.at(pv.id)};
    if (!pv.paths.empty()) pv.paths = identify_disk(pv.paths.front()).paths;
    if (pv.missing) continue;
    pv.arrays = read_arrays(pv.device);
    pv.array_finding = examine(pv.arrays);
    const std::uint64_t sectors = number_in(directory_of(device_number_of(pv.device)) / "size");
    // A disk that leaves has the size 0. The label of a PV precedes its extents.
    pv.has_shrunk =
        sectors != 0 && sectors * model::kSectorSize <= to_bytes(pv.size, group.extent_size).value;
  }
  for (model::LogicalVolume& lv : group.logical_volumes)
    if (lv.role == model::LvRole::kThinPool && !lv.pool_condition)
      lv.activation_failed = has_fault(Fault::kNotActivated, metadata_uuid(group, lv));
}

bool has_copies(const model::LogicalVolume& lv) {
  return lv.segment_type.starts_with("raid") || lv.segment_type == "mirror";
}

}  // namespace

VgReader::VgReader(std::string volume_group, std::string lvm_path, metadata::CopyPolicy copies)
    : volume_group_(std::move(volume_group)),
      lvm_path_(std::move(lvm_path)),
      metadata_(volume_group_, copies) {}

model::VgState VgReader::read(const model::VgAccess& access,
                              const std::function<void()>& before_report) {
  model::VgState state = read_even_if_outdated(access, before_report);
  if (const Status current = state.group ? model::check_current(*state.group) : Status{}; !current)
    state.group = std::unexpected(current.error());
  return state;
}

model::VgState VgReader::read_even_if_outdated(const model::VgAccess& access,
                                               const std::function<void()>& before_report) {
  const MonotonicTime observed_at = monotonic_now();
  // kubelet takes the first free loop device, which may have been a PV.
  model::VgAccess present = access;
  for (const auto& [path, backing] : access.backings)
    if (backing_of(path) != backing) std::erase(present.devices, path);
  devices_replaced_ = present.devices != access.devices;
  model::VgState state{.name = volume_group_,
                       .observed_at = observed_at,
                       .group = read_group(present, before_report)};
  if (state.group && !access.uuid.empty())
    if (const auto same = check_uuid(volume_group_, access.uuid, state.group->id); !same)
      state.group = std::unexpected(same.error());
  if (!state.group) return state;
  state.group->copies = metadata_.copies();
  add_host_state(*state.group, access);
  return state;
}

void VgReader::add_rename_hint(const model::VgAccess& before, Error& error) {
  static_cast<void>(read(before));
  if (const std::string& other = metadata_.other_group(); !other.empty())
    error.message += fmt::format(
        ". Its devices now belong to volume group {0}: to undo a rename, run `vgrename {0} {1}`",
        other, volume_group_);
}

Result<model::VolumeGroup> VgReader::read_group(const model::VgAccess& access,
                                                const std::function<void()>& before_report) {
  devices_incomplete_ = false;
  report_failed_ = false;
  const auto metadata = metadata_.read(access.devices, access.system_id);
  if (!metadata) {
    if (metadata.error().code != Code::kUnimplemented) return std::unexpected(metadata.error());
    if (before_report) before_report();
    return read_report(access, metadata.error());
  }
  devices_incomplete_ = !(*metadata)->unknown_physical_volumes.empty();
  return read_from_metadata(access, *metadata);
}

Result<model::VolumeGroup> VgReader::read_from_metadata(const model::VgAccess& access,
                                                        metadata::MetadataPtr metadata) {
  for (int attempt = 0;; ++attempt) {
    ASSIGN_OR_RETURN(
        const auto vg_devices,
        device_mapper_.devices(volume_group_, metadata->id, state::volumes_with_status(*metadata)));
    auto group = state::assemble(*metadata, vg_devices);
    if (attempt == kMaxAttempts || !has_transaction_mismatch(group)) return group;
    // LVM may have committed between the two readings.
    ASSIGN_OR_RETURN(const auto again, metadata_.read(access.devices, access.system_id));
    if (*again == *metadata) return group;
    metadata = again;
  }
}

Result<model::VolumeGroup> VgReader::read_report(const model::VgAccess& access,
                                                 const Error& cause) {
  if (!std::exchange(report_logged_, true))
    log::notice(fmt::format("reading volume group {} from LVM's report, which is slower: {}",
                            volume_group_, cause.message),
                {{log::kVg, volume_group_}, {"LVMD_FALLBACK", "report"}});
  const auto report = report::run_report(lvm_path_, volume_group_, kReportTimeout,
                                         model::only_devices(access.devices).value_or(""));
  if (!report) {
    report_failed_ = true;
    Error unread = report.error();
    unread.code = Code::kUnavailable;
    return std::unexpected(std::move(unread));
  }
  auto group = report::parse_report(*report, volume_group_);
  if (!group) return group;
  RETURN_IF_ERROR(add_kernel_state(*group));
  model::VgDevices devices;
  if (std::ranges::any_of(group->logical_volumes, &model::LogicalVolume::is_active)) {
    ASSIGN_OR_RETURN(devices, device_mapper_.devices(volume_group_, group->id, {}));
  }
  add_disk_access(*group, devices);
  return group;
}

Status VgReader::add_kernel_state(model::VolumeGroup& group) {
  for (model::LogicalVolume& lv : group.logical_volumes) {
    if (lv.role == model::LvRole::kThinPool) {
      ASSIGN_OR_RETURN(const auto pool, device_mapper_.thin_pool(group.id, lv.id));
      if (!pool) continue;
      if (!lv.usage) lv.usage = pool->usage;
      // The report does not show whether LVM still has to send a change to the kernel.
      lv.pool_condition = model::PoolCondition{.kernel = model::kernel_health(*pool),
                                               .kernel_transaction = pool->transaction_id,
                                               .metadata_transaction = pool->transaction_id};
    } else if (lv.device && has_copies(lv)) {
      ASSIGN_OR_RETURN(lv.redundancy, device_mapper_.redundancy(group.id, lv.id));
    }
  }
  return {};
}

std::string metadata_uuid(const model::VolumeGroup& group, const model::LogicalVolume& pool) {
  const model::LogicalVolume* const metadata = group.find(pool.name + "_tmeta");
  return model::dm_device_uuid(group.id, (metadata != nullptr ? *metadata : pool).id);
}

Result<model::VolumeGroup> read_backup(const std::string& directory,
                                       const std::string& volume_group) {
  const std::string text = read_text(directory + "/" + volume_group);
  ASSIGN_OR_RETURN(const auto tree, metadata::ConfigTree::parse(text));
  ASSIGN_OR_RETURN(auto group, metadata::parse_group(tree, volume_group, ""));
  for (model::PhysicalVolume& pv : group.physical_volumes) pv.missing = true;
  ASSIGN_OR_RETURN(const auto devices,
                   devmapper::DeviceMapper{}.devices(volume_group, group.id, {}));
  return assemble(group, devices);
}

}  // namespace lvmd::state
