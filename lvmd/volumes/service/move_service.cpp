#include "lvmd/volumes/service/move_service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/split.hpp"
#include "lib/base/timestamp.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/condition.hpp"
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
  // Not even root may move an LV of the host, because every member of the group that owns
  // lvmd's socket can connect to the stream.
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
  // checkpoint_tag() writes the parts in this order. The tag of version 0.2.0 has only the first
  // four.
  constexpr std::size_t kCheckpointParts = 8;
  parts.resize(kCheckpointParts);
  checkpoint.set_rounds(parse_number<std::uint32_t>(parts[0]).value_or(0));
  checkpoint.set_base(parts[1]);
  checkpoint.set_partial(parts[2]);
  checkpoint.set_position(parse_number<std::uint64_t>(parts[3]).value_or(0));
  checkpoint.set_filled(parts[4] == "true");
  checkpoint.set_snapshot(parts[5]);
  checkpoint.set_time(parts[6]);
  checkpoint.set_partial_time(parts[7]);
  return checkpoint;
}

Result<std::string> checkpoint_tag(const v1::Checkpoint& at) {
  for (const auto& [field, name] : {std::pair{"checkpoint.base", at.base()},
                                    {"checkpoint.partial", at.partial()},
                                    {"checkpoint.snapshot", at.snapshot()}})
    if (!name.empty()) RETURN_IF_ERROR(model::check_lv_name(field, name));
  for (const auto& [field, time] :
       {std::pair{"checkpoint.time", at.time()}, {"checkpoint.partial_time", at.partial_time()}})
    if (!time.empty() && !parse_time(time))
      return fail(Code::kInvalidArgument, "{} is not a time of RFC 3339", field).about(field, time);
  return model::private_tag(
      model::kCheckpointKey,
      fmt::format("{}/{}/{}/{}/{}/{}/{}/{}", at.rounds(), at.base(), at.partial(), at.position(),
                  at.filled(), at.snapshot(), at.time(), at.partial_time()));
}

// Returns the time of the target's last complete round, or "" if it has none. A target can be
// accepted only with such a round, because only then did the source ever have its data [P-MOVE-8].
std::string data_time_of(const v1::MoveState& target) {
  const v1::Checkpoint& at = target.checkpoint();
  const bool has_round = at.snapshot().empty()
                             ? at.rounds() > 0 && at.partial().empty()
                             : std::ranges::contains(target.snapshots(), at.snapshot());
  if (!has_round) return {};
  return at.time().empty() ? "unknown" : at.time();
}

v1::MoveState move_state(const MovingVolume& volume, const std::string& id) {
  // The smallest chunk size of dm-thin, 64 KiB, which is also the size of the blocks of a stream.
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
  if (volume.pool)
    state.set_room_bytes(
        model::room_for_moves(model::after_releases(*volume.group), *volume.pool).value);
  const model::ContentRecord content = model::content_of(lv);
  state.mutable_content()->set_raw_block(content.mode == model::VolumeMode::kBlock);
  state.mutable_content()->set_unknown(content.mode == model::VolumeMode::kUnknown);
  state.mutable_content()->set_fs_type(content.fs_type);
  const bool is_target =
      model::restore_begun(lv.tags) == id || model::restore_completed(lv.tags) == id;
  for (const model::LogicalVolume& other : volume.group->logical_volumes) {
    if (model::find_value(other.tags, model::kRoundKey) != id || model::has_reserved_name(other))
      continue;
    // LVM's origin does not identify the snapshots of a target, because the revert of an accepted
    // target replaces that origin.
    const bool is_own_snapshot = is_target ? model::source_of(other) == lv.name
                                           : other.origin == lv.name && other.size == lv.size;
    if (is_own_snapshot) state.add_snapshots(other.name);
  }
  state.set_uuid(std::string{model::lineage_of(lv)});
  state.set_readable(model::check_accessible(*volume.group, lv).has_value());
  const std::string sealed_by{model::find_value(lv.tags, model::kSealedKey).value_or("")};
  state.set_sealed(sealed_by == id);
  if (!state.sealed()) state.set_other_move(sealed_by);
  state.set_retired(state.sealed() && model::find_value(lv.tags, model::kRetiredKey));
  state.set_interrupted(lv.is_active() &&
                        (lv.device->suspended || lv.device->read_only == lv.writable));
  *state.mutable_checkpoint() = checkpoint_of(lv);
  state.set_complete(model::restore_completed(lv.tags) == id);
  const auto accepted = model::find_value(lv.tags, model::kAcceptedKey);
  state.set_accepted(is_target && accepted);
  state.set_data_time(state.accepted() ? std::string{*accepted} : data_time_of(state));
  return state;
}

Status check_is_root(model::Caller caller, std::string_view field) {
  if (caller == model::Caller::kRoot) return {};
  return fail(Code::kPermissionDenied, "only root may set {}", field).with(key::kField, field);
}

Failure refuse_move(const v1::UpdateMoveRequest& request, std::string_view what) {
  return fail(Code::kFailedPrecondition, "volume {} is not {} of move {}", request.name(), what,
              request.id())
      .because(reason::kMarkDiffers);
}

Status change_seal(const v1::UpdateMoveRequest& request, const v1::MoveState& state,
                   model::Caller caller, internal::ChangeTags& tags) {
  using Request = v1::UpdateMoveRequest;
  const std::string sealed = model::private_tag(model::kSealedKey, request.id());
  const std::string retired = model::private_tag(model::kRetiredKey, request.id());
  const Request::Seal seal = request.seal();
  // A volume that has been writable since the last round has data that the target lacks.
  if (seal == Request::SEAL_RETIRE && !state.sealed())
    return refuse_move(request, "the sealed source");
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

void add_content(const v1::Content& given, internal::ChangeTags& tags) {
  model::ContentRecord content{.fs_type = given.fs_type()};
  if (given.unknown()) content.mode = model::VolumeMode::kUnknown;
  if (given.raw_block()) content.mode = model::VolumeMode::kBlock;
  for (const std::string& tag : model::content_tags(content)) tags.add_add(tag);
}

Status change_checkpoint(const v1::UpdateMoveRequest& request, const v1::MoveState& state,
                         internal::ChangeTags& tags) {
  if (state.accepted()) return refuse_move(request, "a target that takes more rounds");
  ASSIGN_OR_RETURN(*tags.add_add(), checkpoint_tag(request.checkpoint()));
  tags.add_replace(std::string{model::kCheckpointKey});
  add_content(request.content(), tags);
  for (const std::string_view key : {model::kModeKey, model::kFileSystemKey})
    tags.add_replace(std::string{key});
  if (!request.has_source()) return {};
  RETURN_IF_ERROR(model::check_transfer_id("source.uuid", request.source().uuid()));
  RETURN_IF_ERROR(model::check_lv_name("source.name", request.source().name()));
  tags.add_add(model::private_tag(model::kCopyOfKey, request.source().uuid()));
  tags.add_add(model::private_tag(model::kCopyOfNameKey, request.source().name()));
  tags.add_replace(std::string{model::kCopyOfNameKey});
  return {};
}

Status accept_target(const v1::UpdateMoveRequest& request, const v1::MoveState& state,
                     internal::ChangeTags& tags) {
  if (state.data_time().empty())
    return fail(Code::kFailedPrecondition,
                "volume {} has no complete round of its move, or is thick and was in the middle of "
                "one, so its source never had this data: restore a backup",
                request.name());
  tags.add_add(model::private_tag(model::kAcceptedKey, state.data_time()));
  return {};
}

Status change_target(const v1::UpdateMoveRequest& request, const model::LogicalVolume& lv,
                     const v1::MoveState& state, internal::ChangeTags& tags) {
  if (request.has_complete() && state.complete()) return {};
  if (model::restore_begun(lv.tags) != request.id())
    return refuse_move(request, "the incomplete target");
  if (request.has_checkpoint()) return change_checkpoint(request, state, tags);
  if (request.accept()) return accept_target(request, state, tags);
  add_content(request.complete(), tags);
  tags.add_replace(std::string{model::kCheckpointKey});
  tags.add_add(model::restore_completed_tag(request.id()));
  tags.add_remove(model::restore_begun_tag(request.id()));
  return {};
}

Result<CheckedChange> check_move_update(const Backend& backend,
                                        const v1::UpdateMoveRequest& request,
                                        model::Caller caller) {
  ASSIGN_OR_RETURN(const auto volume, find_moving(backend, request));
  CheckedChange change{.volume_group = volume.group->name, .volume = request.name(), .request = {}};
  if (request.validate_only() && !request.has_rename())
    return fail(Code::kInvalidArgument, "validate_only needs a rename")
        .because(reason::kInvalidCombination);
  if (request.has_snapshot()) {
    // The name must be a UUID, because udev would read a volume that has any other name.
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
  // The checks below must still hold when the worker makes the change.
  const v1::MoveState state = move_state(volume, request.id());
  for (const std::string_view key : {model::kSealedKey, model::kCheckpointKey, model::kAcceptedKey})
    (*tags.mutable_expected())[std::string{key}] =
        model::find_value(volume.lv->tags, key).value_or("");
  if (request.accept()) RETURN_IF_ERROR(check_is_root(caller, "accept"));
  if (request.has_seal()) {
    RETURN_IF_ERROR(change_seal(request, state, caller, tags));
  } else if (request.has_checkpoint() || request.accept() || request.has_complete()) {
    RETURN_IF_ERROR(change_target(request, *volume.lv, state, tags));
  } else if (!request.rename().empty()) {
    RETURN_IF_ERROR(check_is_root(caller, "rename"));
    if (!state.retired() && !state.complete() && !request.validate_only())
      return refuse_move(request, "the retired source or the complete target");
    tags.set_rename(request.rename());
    tags.set_validate_only(request.validate_only());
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
