#include "lvmd/volumes/service/move_service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/split.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/service/change_call.hpp"
#include "lvmd/volumes/service/volume_device.hpp"

namespace lvmd::volumes {
namespace {

struct MovingVolume {
  std::shared_ptr<const model::VolumeGroup> group;
  const model::LogicalVolume* lv;
  std::string device_class;
  std::optional<model::ThinPoolTarget> pool;
};

template <typename Request>
Result<MovingVolume> find_moving(const Backend& backend, const Request& request) {
  const auto catalog = backend.catalog();
  ASSIGN_OR_RETURN(const auto device_class, find_class(*catalog, request.device_class()));
  RETURN_IF_ERROR(model::check_lv_name("name", request.name()));
  RETURN_IF_ERROR(model::check_transfer_id("id", request.id()));
  // Not even root may move an LV of the host, because the whole group can connect to its stream.
  RETURN_IF_ERROR(find_device(backend.read_model(), *device_class, request.name(),
                              model::Caller::kUnprivileged, Reads::kNo));
  ASSIGN_OR_RETURN(auto group, backend.read_model().group(device_class->volume_group));
  const model::LogicalVolume* const lv = group->find(request.name());
  if (lv == nullptr) return fail(Code::kUnavailable, "volume {} has changed", request.name());
  return MovingVolume{.group = std::move(group),
                      .lv = lv,
                      .device_class = device_class->name,
                      .pool = device_class->thin_pool};
}

// Returns 0 for an inactive volume.
std::uint32_t queue_limit(const model::LogicalVolume& lv, std::string_view name) {
  if (!lv.is_active()) return 0;
  return parse_number<std::uint32_t>(
             first_line(fmt::format("/sys/dev/block/{}:{}/queue/{}", lv.device->major,
                                    lv.device->minor, name)))
      .value_or(0);
}

v1::Checkpoint checkpoint_of(const model::LogicalVolume& lv) {
  v1::Checkpoint checkpoint;
  auto parts = split(model::find_value(lv.tags, model::kCheckpointKey).value_or(""), '/');
  parts.resize(4);
  checkpoint.set_rounds(parse_number<std::uint32_t>(parts[0]).value_or(0));
  checkpoint.set_base(parts[1]);
  checkpoint.set_partial(parts[2]);
  checkpoint.set_position(parse_number<std::uint64_t>(parts[3]).value_or(0));
  return checkpoint;
}

v1::MoveState move_state(const MovingVolume& volume, const std::string& id) {
  constexpr std::uint64_t kSmallestChunk = 64U << 10U;
  const model::LogicalVolume& lv = *volume.lv;
  v1::MoveState state;
  state.set_size_bytes(lv.size.value);
  state.set_sector_bytes(queue_limit(lv, "logical_block_size"));
  state.set_thin(lv.role == model::LvRole::kThin);
  // dm-thin reports its chunk size there, or a multiple of it.
  const std::uint64_t chunk = state.thin() ? queue_limit(lv, "optimal_io_size") : 0;
  state.set_alignment(chunk == 0 ? kSmallestChunk : std::lcm(chunk, kSmallestChunk));
  if (const Status room = model::check_room_for_moves(*volume.group, lv); !room)
    state.set_pool_problem(room.error().message);
  if (volume.pool) state.set_room_bytes(model::room_for_moves(*volume.group, *volume.pool).value);
  const model::ContentRecord content = model::content_of(lv);
  state.mutable_content()->set_raw_block(content.mode == model::VolumeMode::kBlock);
  state.mutable_content()->set_unknown(content.mode == model::VolumeMode::kUnknown);
  state.mutable_content()->set_fs_type(content.fs_type);
  for (const model::LogicalVolume& other : volume.group->logical_volumes)
    if (other.origin == lv.name && other.size == lv.size && !model::has_reserved_name(other) &&
        model::find_value(other.tags, model::kRoundKey) == id)
      state.add_snapshots(other.name);
  state.set_sealed(model::find_value(lv.tags, model::kSealedKey) == id);
  state.set_retired(state.sealed() && model::find_value(lv.tags, model::kRetiredKey));
  *state.mutable_checkpoint() = checkpoint_of(lv);
  state.set_complete(model::restore_completed(lv.tags) == id);
  return state;
}

Status check_is_root(model::Caller caller, std::string_view field) {
  if (caller == model::Caller::kRoot) return {};
  return fail(Code::kPermissionDenied, "only root may set {}", field).with(key::kField, field);
}

Status change_seal(const v1::UpdateMoveRequest& request, model::Caller caller,
                   internal::ChangeTags& tags) {
  using Request = v1::UpdateMoveRequest;
  const std::string sealed = model::private_tag(model::kSealedKey, request.id());
  const std::string retired = model::private_tag(model::kRetiredKey, request.id());
  const Request::Seal seal = request.seal();
  if (seal == Request::SEAL_SET || seal == Request::SEAL_RETIRE)
    tags.add_add(sealed);
  else if (seal == Request::SEAL_CLEAR || seal == Request::SEAL_FORCE_CLEAR)
    tags.add_remove(sealed);
  else
    return fail(Code::kInvalidArgument, "seal {} is unknown", static_cast<int>(seal))
        .about("seal", static_cast<int>(seal));
  if (seal == Request::SEAL_RETIRE) tags.add_add(retired);
  if (seal != Request::SEAL_FORCE_CLEAR) return {};
  tags.add_remove(retired);
  return check_is_root(caller, "SEAL_FORCE_CLEAR");
}

Status change_target(const v1::UpdateMoveRequest& request, const model::LogicalVolume& lv,
                     internal::ChangeTags& tags) {
  if (request.has_complete() && model::restore_completed(lv.tags) == request.id()) return {};
  if (model::restore_begun(lv.tags) != request.id())
    return fail(Code::kFailedPrecondition, "volume {} is not the incomplete target of move {}",
                lv.name, request.id())
        .because(reason::kMarkDiffers);
  tags.add_replace(std::string{model::kCheckpointKey});
  if (request.has_checkpoint()) {
    const v1::Checkpoint& at = request.checkpoint();
    for (const auto& [field, name] :
         {std::pair{"checkpoint.base", at.base()}, {"checkpoint.partial", at.partial()}})
      if (!name.empty()) RETURN_IF_ERROR(model::check_lv_name(field, name));
    tags.add_add(model::private_tag(
        model::kCheckpointKey,
        fmt::format("{}/{}/{}/{}", at.rounds(), at.base(), at.partial(), at.position())));
    return {};
  }
  model::ContentRecord content{.fs_type = request.complete().fs_type()};
  if (request.complete().unknown()) content.mode = model::VolumeMode::kUnknown;
  if (request.complete().raw_block()) content.mode = model::VolumeMode::kBlock;
  for (const std::string& tag : model::content_tags(content)) tags.add_add(tag);
  tags.add_add(model::restore_completed_tag(request.id()));
  tags.add_remove(model::restore_begun_tag(request.id()));
  return {};
}

Result<CheckedChange> check_move_update(const Backend& backend,
                                        const v1::UpdateMoveRequest& request,
                                        model::Caller caller) {
  ASSIGN_OR_RETURN(const auto volume, find_moving(backend, request));
  CheckedChange change{.volume_group = volume.group->name, .volume = request.name(), .request = {}};
  if (request.has_snapshot()) {
    // udev reads a volume that has any other name.
    if (!model::is_object_uid(request.snapshot()))
      return fail(Code::kInvalidArgument, "snapshot \"{}\" is not a UUID", request.snapshot())
          .because(reason::kInvalidName)
          .about("snapshot", request.snapshot());
    internal::CreateSnapshot& snapshot = *change.request.mutable_snapshot();
    snapshot.set_name(request.snapshot());
    snapshot.set_device_class(volume.device_class);
    snapshot.set_source(request.name());
    snapshot.set_access_type("ro");
    snapshot.add_mutable_tags(model::private_tag(model::kRoundKey, request.id()));
    return change;
  }
  internal::ChangeTags& tags = *change.request.mutable_tags();
  tags.set_name(request.name());
  tags.set_device_class(volume.device_class);
  if (request.has_seal()) {
    RETURN_IF_ERROR(change_seal(request, caller, tags));
  } else if (request.has_checkpoint() || request.has_complete()) {
    RETURN_IF_ERROR(change_target(request, *volume.lv, tags));
  } else if (!request.rename().empty()) {
    RETURN_IF_ERROR(check_is_root(caller, "rename"));
    if (const auto state = move_state(volume, request.id()); !state.retired() && !state.complete())
      return fail(Code::kFailedPrecondition,
                  "volume {} is neither the retired source nor the complete target of move {}",
                  request.name(), request.id())
          .because(reason::kMarkDiffers);
    tags.set_rename(request.rename());
  } else {
    return fail(Code::kInvalidArgument, "the request has no change")
        .because(reason::kInvalidCombination);
  }
  return change;
}

}  // namespace

server::UnaryReactor* MoveService::GetMove(server::Context* context,
                                           const v1::GetMoveRequest* request,
                                           v1::MoveState* response) {
  const server::CallRecord record = host_.record("GetMove", *context, log::Priority::kDebug);
  return guarded(*context, record, [&] {
    const auto volume = find_moving(backend_, *request);
    if (!volume) return respond(*context, record, std::unexpected(volume.error()));
    *response = move_state(*volume, request->id());
    return respond(*context, record, {});
  });
}

server::UnaryReactor* MoveService::UpdateMove(server::Context* context,
                                              const v1::UpdateMoveRequest* request,
                                              v1::UpdateMoveResponse* /*response*/) {
  server::CallRecord record = host_.record("UpdateMove", *context, log::Priority::kInfo);
  record.set_volume(request->name());
  return guarded(*context, record, [&]() -> server::UnaryReactor* {
    auto checked = check_move_update(backend_, *request, caller_of(record));
    if (!checked) return respond(*context, record, std::unexpected(checked.error()));
    return submit_change(backend_, host_, *context, record, "UpdateMove", std::move(*checked),
                         [](const ChangeResult::value_type&) {});
  });
}

}  // namespace lvmd::volumes
