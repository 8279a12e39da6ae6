#include "csi_controller/service/full_copy.hpp"

#include <utility>

namespace lvmd::controller {
namespace {

Result<ObjectOrDeleted> read_if_present(ObjectStore& store, const std::string& name) {
  auto object = store.read(name);
  if (!object && object.error().code == Code::kNotFound) return std::nullopt;
  return object;
}

Status remove_temporary(ObjectStore& store, const api::LogicalVolume& clone) {
  const auto removed = store.remove(clone, DeleteMode::kAlways);
  if (removed || removed.error().code == Code::kNotFound || removed.error().code == Code::kAborted)
    return {};
  return std::unexpected(removed.error());
}

RequestOutcome copy_failure(const api::LogicalVolume& copy, Code code, std::string_view why) {
  return Status{fail(code, "the full copy on node {} has failed: {}", copy.spec.node_name, why)};
}

Result<RequestOutcome> create_temporary(ObjectStore& store, const api::LogicalVolume& copy) {
  ASSIGN_OR_RETURN(const auto source,
                   read_if_present(store, annotation_of(copy, api::kCopyOfAnnotation)));
  if (!source) return copy_failure(copy, Code::kNotFound, "its source was deleted");
  // It is not protected, because its data is only a copy.
  const auto created =
      store.create({.key = {.name = copy.spec.move_from},
                    .spec = {.name = copy.spec.move_from,
                             .node_name = source->spec.node_name,
                             .size = api::format_quantity(size_of(*source)),
                             .device_class = source->spec.device_class,
                             .source = source->key.name,
                             .access_type = std::string{kReadWrite},
                             .attributes = {.encryption = source->spec.attributes.encryption},
                             .move_to = api::MoveTo{.name = copy.key.name,
                                                    .volume_id = copy.volume_id(),
                                                    .action = api::MoveAction::kSealNow}}});
  if (!created && created.error().code != Code::kAlreadyExists)
    return std::unexpected(created.error());
  return RequestOutcome{};
}

}  // namespace

NewObject as_full_copy(NewObject clone) {
  clone.annotations[api::kCopyOfAnnotation] = std::exchange(clone.spec.source, "");
  clone.spec.access_type.clear();
  clone.spec.move_from = clone.key.name + "-source";
  return clone;
}

Result<RequestOutcome> continue_full_copy(ObjectStore& store, const api::LogicalVolume& copy) {
  ASSIGN_OR_RETURN(const auto clone, read_if_present(store, copy.spec.move_from));
  const api::MoveStatus status = move_status(copy, copy.volume_id());
  const bool is_complete = is_usable(status.state);
  if (status.state == api::MoveState::kRefused)
    return copy_failure(copy, Code::kResourceExhausted, status.message);
  if (!clone) return is_complete ? RequestOutcome{Status{}} : create_temporary(store, copy);
  const auto& to = clone->spec.move_to;
  if (!to || to->name != copy.key.name)
    return copy_failure(copy, Code::kAlreadyExists,
                        "another LogicalVolume has the name " + clone->key.name);
  if (is_complete || to->volume_id != copy.volume_id()) {
    RETURN_IF_ERROR(remove_temporary(store, *clone));
    return is_complete ? RequestOutcome{Status{}} : RequestOutcome{};
  }
  if (const RequestOutcome created = creation_outcome(*clone); created && !*created)
    return copy_failure(copy, created->error().code, created->error().message);
  return RequestOutcome{};
}

}  // namespace lvmd::controller
