#include "lib/client/lvmd_client.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "lib/api/reason.hpp"
#include "lib/client/connection.hpp"
#include "lvmd.grpc.pb.h"
#include "lvmd/v1/mount.grpc.pb.h"
#include "lvmd/v1/owner.grpc.pb.h"
#include "lvmd/v1/status.grpc.pb.h"
#include "lvmd/v1/volume.grpc.pb.h"

namespace lvmd::client {
namespace {

// A frozen file system must not occupy one of the caller's few threads for long.
constexpr std::chrono::seconds kExpansionTimeout{10};

// Returns "vg0" for "/dev/vg0/name".
std::string group_in_path(std::string_view path) {
  constexpr std::string_view kPrefix = "/dev/";
  if (!path.starts_with(kPrefix)) return {};
  path.remove_prefix(kPrefix.size());
  const std::size_t slash = path.find('/');
  return slash == std::string_view::npos ? std::string{} : std::string{path.substr(0, slash)};
}

const proto::LogicalVolume* find_by_name(const proto::GetLVListResponse& list,
                                         const std::string& name) {
  const auto found =
      std::ranges::find(list.volumes(), name, [](const auto& listed) { return listed.name(); });
  return found == list.volumes().end() ? nullptr : &*found;
}

// The class was removed or became unusable meanwhile, or there is no default class.
bool is_unusable_class(const Error& error) {
  return error.code == Code::kNotFound ||
         (error.code == Code::kUnavailable && error.reason != reconciler_reason::kLvmdUnreachable);
}

ClassSpace to_space(const proto::WatchItem& item) {
  ClassSpace space{.size_bytes = item.size_bytes(), .free_bytes = item.free_bytes()};
  if (item.has_thin_pool())
    space.pool = PoolSpace{.size_bytes = item.thin_pool().size_bytes(),
                           .overprovision_bytes = item.thin_pool().overprovision_bytes(),
                           .data_percent = item.thin_pool().data_percent(),
                           .metadata_percent = item.thin_pool().metadata_percent()};
  return space;
}

// [P-WATCH-7]
Capacity to_capacity(const proto::WatchResponse& state) {
  Capacity capacity{.default_class = state.free_bytes()};
  for (const auto& item : state.items()) {
    capacity.classes[item.device_class()] =
        item.has_thin_pool() ? item.thin_pool().overprovision_bytes() : item.free_bytes();
    capacity.space[item.device_class()] = to_space(item);
  }
  return capacity;
}

std::vector<ClassVolumeGroup> usable_classes(const v1::ListVolumesResponse& all,
                                             const std::string& volume) {
  std::vector<ClassVolumeGroup> classes;
  for (const v1::ClassState& state : all.classes()) {
    if (!state.problem().empty()) continue;
    const bool has_volume = std::ranges::any_of(all.volumes(), [&](const auto& listed) {
      return listed.name() == volume && listed.device_class() == state.name();
    });
    classes.push_back({.device_class = state.name(),
                       .volume_group = state.volume_group(),
                       .has_volume = has_volume});
  }
  return classes;
}

std::optional<VolumeDetails> details_of(const v1::OwnedVolume& volume) {
  if (!volume.has_status()) return std::nullopt;
  const v1::VolumeStatus& status = volume.status();
  return VolumeDetails{.is_managed = status.managed(),
                       .is_encrypted = status.encrypted(),
                       .is_read_only = status.read_only() && status.sealed_by().empty(),
                       .is_sealed = !status.sealed_by().empty(),
                       .is_incomplete = !status.restore().empty(),
                       .claim = status.claim(),
                       .persistent_volume = status.persistent_volume()};
}

Inventory to_inventory(const v1::ListVolumesResponse& all) {
  Inventory inventory{.classes = {}, .volumes = {}, .is_complete = true};
  for (const v1::ClassState& state : all.classes()) {
    if (!state.problem().empty()) {
      inventory.unusable.push_back({.name = state.name(), .problem = state.problem()});
      continue;
    }
    inventory.classes.insert(state.name());
    if (state.is_default()) inventory.classes.emplace();
  }
  for (const v1::OwnedVolume& volume : all.volumes())
    if (volume.status().snapshot_for().empty())
      inventory.volumes.push_back({.device_class = volume.device_class(),
                                   .name = volume.name(),
                                   .path = volume.path(),
                                   .size = Quantity{volume.size_bytes()},
                                   .owner = volume.owner(),
                                   .details = details_of(volume)});
  for (const v1::GroupCondition& group : all.group_conditions())
    inventory.groups[group.volume_group()] = {
        .is_serving = group.serving(),
        .degraded_volumes = group.degraded_volumes(),
        .blocked_pools = group.blocked_pools(),
        .unenforced_volumes = group.unenforced_volumes(),
        .unhealthy_volumes = {group.unhealthy_volumes().begin(), group.unhealthy_volumes().end()}};
  return inventory;
}

template <typename Response>
Result<Response> needing(std::string_view feature, const Result<Response>& called) {
  if (called || called.error().code != Code::kUnimplemented) return called;
  return fail(Code::kFailedPrecondition, "the lvmd of this node does not support {}: upgrade it",
              feature);
}

class LvmdClient final : public VolumeService {
 public:
  LvmdClient(const std::string& socket_path, std::chrono::milliseconds timeout, bool offers_moves)
      : offers_moves_(offers_moves),
        lvmd_(socket_path, timeout),
        volumes_(lvmd_.stub<proto::LVService>()),
        groups_(lvmd_.stub<proto::VGService>()),
        owners_(lvmd_.stub<v1::OwnerService>()),
        mounts_(lvmd_.stub<v1::MountService>()) {}

  Result<std::vector<ClassVolumeGroup>> classes(const std::string& name) override {
    ASSIGN_OR_RETURN(const auto all, list_all());
    if (all) return usable_classes(*all, name);
    ASSIGN_OR_RETURN(const auto state, state_now());
    std::vector<ClassVolumeGroup> classes;
    for (const auto& item : state.items()) {
      ASSIGN_OR_RETURN(auto group, group_of({.name = name, .device_class = item.device_class()}));
      classes.push_back(std::move(group));
    }
    return classes;
  }

  Result<std::optional<Quantity>> find(const VolumeName& volume) override {
    ASSIGN_OR_RETURN(const auto listed, list(volume.device_class));
    const proto::LogicalVolume* const found = find_by_name(listed, volume.name);
    if (found == nullptr) return std::nullopt;
    return Quantity{found->size_bytes()};
  }

  Result<std::string> default_class() override {
    ASSIGN_OR_RETURN(const auto all, list_all());
    if (all)
      for (const v1::ClassState& state : all->classes())
        if (state.is_default()) return state.name();
    return std::string{};
  }

  Result<Inventory> inventory() override {
    ASSIGN_OR_RETURN(const auto all, list_all());
    if (all) return to_inventory(*all);
    ASSIGN_OR_RETURN(const auto state, state_now());
    // List the default class last, so that its volumes appear under the class's real name.
    std::vector<std::string> classes;
    for (const auto& item : state.items()) classes.push_back(item.device_class());
    classes.emplace_back();
    Inventory inventory;
    std::set<std::string> paths;
    for (const std::string& device_class : classes) {
      const auto listed = list(device_class);
      if (!listed && is_unusable_class(listed.error())) continue;
      RETURN_IF_ERROR(listed);
      inventory.classes.insert(device_class);
      for (const auto& volume : listed->volumes())
        if (paths.insert(volume.path()).second)
          inventory.volumes.push_back({.device_class = device_class,
                                       .name = volume.name(),
                                       .path = volume.path(),
                                       .size = Quantity{volume.size_bytes()}});
    }
    return inventory;
  }

  Result<Quantity> create(const NewVolume& wanted) override {
    auto created = create_volume(lvmd_, wanted);
    if (wanted.attributes == VolumeAttributes{}) return created;
    return needing("encryption and mkfs options", created);
  }

  Result<Quantity> create_snapshot(const VolumeName& volume, const std::string& source,
                                   const AccessType& access_type, Quantity size,
                                   const OwnerId& owner, const ClaimName& claim,
                                   const BackupId& backup) override {
    auto request = make_volume_request<proto::CreateLVSnapshotRequest>(volume);
    request.set_source_volume(source);
    request.set_access_type(access_type.value);
    request.set_size_bytes(size.value);
    ASSIGN_OR_RETURN(const auto created, lvmd_.call(*volumes_, &Volumes::CreateLVSnapshot, request,
                                                    {{kOwnerKey, owner.value},
                                                     {kClaimKey, claim.value},
                                                     {kBackupKey, backup.value}}));
    return Quantity{created.snapshot().size_bytes()};
  }

  Status revert(const VolumeName& volume, const std::string& snapshot,
                const std::string& request_time) override {
    auto request = make_volume_request<v1::RevertVolumeRequest>(volume);
    request.set_snapshot(snapshot);
    request.set_request_time(request_time);
    return status_of(
        needing("a revert", lvmd_.call(*lvmd_.stub<v1::VolumeService>(),
                                       &v1::VolumeService::Stub::RevertVolume, request)));
  }

  Result<Quantity> resize(const VolumeName& volume, Quantity size) override {
    auto request = make_volume_request<proto::ResizeLVRequest>(volume);
    request.set_size_bytes(size.value);
    ASSIGN_OR_RETURN(const auto resized, lvmd_.call(*volumes_, &Volumes::ResizeLV, request));
    return Quantity{resized.size_bytes()};
  }

  Status expand_file_system(const VolumeName& volume) override {
    return lvmd_.exchange([&](grpc::ClientContext& context) {
      context.set_deadline(std::chrono::system_clock::now() + kExpansionTimeout);
      v1::GrowFileSystemResponse response;
      return mounts_->GrowFileSystem(
          &context, make_volume_request<v1::GrowFileSystemRequest>(volume), &response);
    });
  }

  Status set_io_limits(const VolumeName& volume, const std::string& limits) override {
    auto request = make_volume_request<v1::SetIoLimitsRequest>(volume);
    request.set_io_limits(limits);
    return status_of(
        needing("IO limits", lvmd_.call(*lvmd_.stub<v1::VolumeService>(),
                                        &v1::VolumeService::Stub::SetIoLimits, request)));
  }

  Status set_owner(const VolumeName& volume, const std::string& owner, const std::string& claim,
                   const std::string& persistent_volume) override {
    auto request = make_volume_request<v1::SetOwnerRequest>(volume);
    request.set_owner(owner);
    request.set_claim(claim);
    request.set_persistent_volume(persistent_volume);
    return status_of(lvmd_.call(*owners_, &Owners::SetOwner, request));
  }

  Status remove(const VolumeName& volume, const MoveId& spare_of) override {
    return status_of(lvmd_.call(*volumes_, &Volumes::RemoveLV,
                                make_volume_request<proto::RemoveLVRequest>(volume),
                                {{kSpareKey, spare_of.value}}));
  }

  Status watch(const CapacityCallback& callback) override {
    // The stream ends when lvmd is replaced, so its features are read once for each stream.
    std::optional<Result<v1::NodeStatus>> known;
    const Status ended = lvmd_.watch_stream<proto::WatchResponse>(
        [&](grpc::ClientContext& context) { return groups_->Watch(&context, proto::Empty{}); },
        [&](const proto::WatchResponse& state, grpc::ClientContext& context) {
          if (!known) known = node_status();
          // The next message may be hours away, but the caller repeats a failed watch.
          if (!*known) return context.TryCancel();
          Capacity capacity = to_capacity(state);
          const v1::NodeStatus& node = **known;
          capacity.features = {node.features().begin(), node.features().end()};
          if (offers_moves_ && node.moves()) capacity.features.emplace(kMovesFeature);
          capacity.node_name = node.node_name();
          callback(capacity);
        });
    return known && !*known ? std::unexpected(known->error()) : ended;
  }

  void cancel() override { lvmd_.cancel_all(); }

 private:
  using Volumes = proto::LVService::Stub;
  using Groups = proto::VGService::Stub;
  using Owners = v1::OwnerService::Stub;

  template <typename Response>
  static Status status_of(const Result<Response>& called) {
    RETURN_IF_ERROR(called);
    return {};
  }

  Result<v1::NodeStatus> node_status() {
    auto node = lvmd_.call(*lvmd_.stub<v1::StatusService>(), &v1::StatusService::Stub::GetStatus,
                           v1::GetStatusRequest{});
    if (!node && node.error().code == Code::kUnimplemented) return v1::NodeStatus{};
    return node;
  }

  // Returns nullopt if lvmd has no OwnerService.
  Result<std::optional<v1::ListVolumesResponse>> list_all() {
    auto listed = lvmd_.call(*owners_, &Owners::ListVolumes, v1::ListVolumesRequest{});
    if (listed) return std::move(*listed);
    if (listed.error().code == Code::kUnimplemented) return std::nullopt;
    return std::unexpected(std::move(listed.error()));
  }

  Result<proto::WatchResponse> state_now() {
    proto::WatchResponse state;
    const Status watched = lvmd_.exchange([&](grpc::ClientContext& context) {
      const auto stream = groups_->Watch(&context, proto::Empty{});
      if (!stream->Read(&state)) return stream->Finish();
      context.TryCancel();
      static_cast<void>(stream->Finish());  // Cancelled by this client.
      return grpc::Status::OK;
    });
    RETURN_IF_ERROR(watched);
    return state;
  }

  Result<proto::GetLVListResponse> list(const std::string& device_class) {
    proto::GetLVListRequest request;
    request.set_device_class(device_class);
    return lvmd_.call(*groups_, &Groups::GetLVList, request);
  }

  // For an lvmd without OwnerService, such as TopoLVM's. In that protocol, only the path of a
  // volume reveals the volume group [P-MSG-7]. See
  // docs/internals/adr/0009-class-of-a-volume-group.md.
  Result<ClassVolumeGroup> group_of(const VolumeName& volume) {
    ASSIGN_OR_RETURN(const auto listed, list(volume.device_class));
    ClassVolumeGroup group{.device_class = volume.device_class,
                           .volume_group = {},
                           .has_volume = find_by_name(listed, volume.name) != nullptr};
    if (listed.volumes_size() > 0) group.volume_group = group_in_path(listed.volumes(0).path());
    if (group.volume_group.empty())
      return fail(Code::kFailedPrecondition,
                  "lvmd does not report the volume group of device class {}: set "
                  "spec.deviceClass to the intended class",
                  volume.device_class);
    return group;
  }

  const bool offers_moves_;
  Connection lvmd_;
  std::unique_ptr<Volumes> volumes_;
  std::unique_ptr<Groups> groups_;
  std::unique_ptr<Owners> owners_;
  std::unique_ptr<v1::MountService::Stub> mounts_;
};

}  // namespace

std::unique_ptr<VolumeService> make_lvmd_client(const std::string& socket_path,
                                                std::chrono::milliseconds timeout,
                                                bool offers_moves) {
  return std::make_unique<LvmdClient>(socket_path, timeout, offers_moves);
}

}  // namespace lvmd::client
