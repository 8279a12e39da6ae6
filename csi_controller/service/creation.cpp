#include "csi_controller/service/creation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "csi_controller/service/changes.hpp"
#include "csi_controller/service/full_copy.hpp"
#include "csi_controller/service/placement.hpp"
#include "csi_controller/service/waiter.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::controller {
namespace {

using api::LogicalVolume;

// The parts of a creation that differ between volumes and snapshots.
struct Plan {
  std::string name{};
  std::function<Result<NewObject>()> new_object{};
  std::function<Status(const LogicalVolume&)> check_matches_request{};
  std::function<bool(const LogicalVolume&)> is_misplaced = [](const LogicalVolume& /*object*/) {
    return false;
  };
  SizeRange range{};
};

class Creation {
 public:
  Creation(ObjectStore& store, const Plan& plan, const CallLimit& limit)
      : store_(store), plan_(plan), waiter_(store, plan.name, limit) {}

  Result<LogicalVolume> run() {
    if (store_.cache().get(plan_.name)) RETURN_IF_ERROR(look());
    for (;;) {
      RETURN_IF_ERROR(waiter_.check("it has not been created yet"));
      ASSIGN_OR_RETURN(auto done, object_ ? continue_existing() : begin());
      if (done) return std::move(*object_);
    }
  }

 private:
  // Each step returns true once the volume exists as requested. Otherwise it updates `object_`.
  using IsDone = Result<bool>;

  IsDone begin() {
    auto wanted = plan_.new_object();
    if (!wanted) {
      // The object may exist although the watch has not reported it yet. Its own volume may then be
      // what uses up the space [C-CREATE-2].
      RETURN_IF_ERROR(look());
      if (!object_) return std::unexpected(std::move(wanted.error()));
      return false;
    }
    auto created = store_.create(*wanted);
    if (!created && created.error().code == Code::kAlreadyExists) return look();
    RETURN_IF_ERROR(created);
    own_uid_ = created->uid;
    object_ = std::move(*created);
    return false;
  }

  IsDone continue_existing() {
    if (object_->removal_wanted) return wait();
    const bool is_own = object_->uid == own_uid_;
    RETURN_IF_ERROR(is_own ? Status{} : plan_.check_matches_request(*object_));
    // The object stays: if it was restored from a backup of the cluster, its volume has data.
    const std::string& reported = object_->status.volume_id;
    const bool reports_other_id = !reported.empty() && reported != object_->uid;
    if (reports_other_id && (is_own || reported != label_of(*object_, api::kVolumeIdLabel)))
      return fail(Code::kFailedPrecondition,
                  "status.volumeID \"{}\" of LogicalVolume {} is not its UID {}: check node {} and "
                  "the admission policy lvmd-reconciler",
                  reported, plan_.name, object_->uid, object_->spec.node_name);
    const RequestOutcome verdict = creation_outcome(*object_);
    const bool has_failed = verdict && !*verdict;
    if (object_->lacks_volume_id && !is_snapshot(*object_)) return set_volume_id();
    if (object_->is_imported() || object_->lacks_volume_id) {
      if (!verdict) return wait();
      RETURN_IF_ERROR(*verdict);
      return fill();
    }
    if (has_failed && is_own) return give_up(verdict->error());
    if (has_failed || (!is_own && plan_.is_misplaced(*object_))) return replace();
    if (!verdict) return wait();
    if (is_own && plan_.range.limit != 0 && size_of(*object_).value > plan_.range.limit)
      return give_up(make_error(Code::kOutOfRange,
                                "the volume has {} bytes, because its size is rounded up to whole "
                                "LVM extents: capacity_range.limit_bytes {} is too small",
                                size_of(*object_).value, plan_.range.limit)
                         .because(reason::kInvalidSize));
    return fill();
  }

  // The volume of a full copy is empty at first.
  IsDone fill() {
    if (!is_full_copy(*object_)) return true;
    ASSIGN_OR_RETURN(const auto outcome, continue_full_copy(store_, *object_));
    if (outcome && *outcome) return true;
    const bool has_node = store_.nodes().find(object_->spec.node_name).has_value();
    if (!outcome && has_node) return wait();
    // An object that was restored without its status may have been in use.
    ASSIGN_OR_RETURN(const auto handle, store_.recorded_handle(*object_));
    if (!handle.empty()) return wait();
    return give_up(
        outcome ? outcome->error()
                : make_error(Code::kResourceExhausted, "node {} is gone", object_->spec.node_name));
  }

  // Without a PersistentVolume no pod has used the volume: an older reconciler was replaced just
  // before it created the LV [R-IMPORT-4].
  IsDone set_volume_id() {
    ASSIGN_OR_RETURN(const auto handle, store_.recorded_handle(*object_));
    auto labeled = store_.set_metadata(
        *object_, {.labels = {{api::kVolumeIdLabel, handle.empty() ? object_->uid : handle}}});
    if (!labeled && labeled.error().code == Code::kAborted) return look();
    ASSIGN_OR_RETURN(object_, std::move(labeled));
    return false;
  }

  IsDone wait() {
    ASSIGN_OR_RETURN(object_, waiter_.next(*object_));
    return false;
  }

  IsDone look() {
    auto found = store_.read(plan_.name);
    if (!found && found.error().code != Code::kNotFound)
      return std::unexpected(std::move(found.error()));
    object_ = found ? ObjectOrDeleted{std::move(*found)} : std::nullopt;
    return false;
  }

  // Deleting is safe: an earlier call created the object, and no client has received its volume ID.
  IsDone replace() {
    auto removed = store_.remove(*object_, DeleteMode::kIfUnchanged);
    if (removed) {
      object_ = std::move(*removed);
      return false;
    }
    const Code code = removed.error().code;
    if (code == Code::kAborted || code == Code::kNotFound) return look();
    return std::unexpected(std::move(removed.error()));
  }

  // Removes the object of this call, unless it has changed: then it may have a volume after all.
  IsDone give_up(Error failure) {
    if (has_volume(*object_)) {
      ASSIGN_OR_RETURN(object_, confirm_deletion(store_, *object_, waiter_));
    }
    const auto removed = store_.remove(*object_, DeleteMode::kIfUnchanged);
    if (!removed && removed.error().code == Code::kAborted) return look();
    if (!removed && removed.error().code != Code::kNotFound)
      log::warning(
          fmt::format("cannot delete the failed LogicalVolume {}; the next call will try again: {}",
                      plan_.name, describe(removed.error())));
    return std::unexpected(std::move(failure));
  }

  ObjectStore& store_;
  const Plan& plan_;
  Waiter waiter_;
  // The last known state, or nullopt if the object does not exist.
  ObjectOrDeleted object_;
  // The UID of the object that this call created.
  std::string own_uid_;
};

// Returns true if the volume must be on the first permitted node [C-PLACE-1]. A request for a claim
// with immediate binding looks the same, so only the claim itself shows that any node is right.
bool needs_first_node(ObjectStore& store, const VolumeRequest& request) {
  if (!request.prefers_first || !can_use_any_node(request)) return false;
  const std::string& claim = request.parameters.claim;
  return claim.empty() || request.permitted->size() == 1 ||
         store.has_selected_node(claim).value_or(true);
}

Result<std::string> place(ObjectStore& store, const VolumeRequest& request, api::Quantity size) {
  const std::string& device_class = request.parameters.device_class;
  const auto features = request.parameters.features();
  size.value += std::min(request.parameters.overhead(),
                         std::numeric_limits<std::int64_t>::max() - size.value);
  if (request.prefers_first) {
    auto first = choose_node(std::vector{request.permitted->front()}, store.nodes(), device_class,
                             size, features);
    if (first || needs_first_node(store, request)) return first;
  }
  return choose_node(request.permitted, store.nodes(), device_class, size, features);
}

bool is_misplaced(ObjectStore& store, const VolumeRequest& request, const LogicalVolume& object) {
  if (!object.status.volume_id.empty()) return false;
  const std::string& node = object.spec.node_name;
  if (!permits(request.permitted, node)) return true;
  // csi-provisioner keeps asking for a deleted node until a call fails with a final error.
  if (can_use_any_node(request) && !store.nodes().find(node)) return true;
  return request.prefers_first && node != request.permitted->front() &&
         needs_first_node(store, request);
}

// The controller reads no Secret, so only the names can show that no pod could open the copy. A
// template, or another namespace, is how users give a copy its own Secret [C-KEEP-4].
Status check_secret(ObjectStore& store, const VolumeRequest& request) {
  if (!request.source || !request.parameters.attributes.is_encrypted() ||
      request.parameters.claim.empty())
    return {};
  const auto name = store.read_secret_name(request.parameters.claim);
  if (!name) return name.error().code == Code::kNotFound ? Status{} : std::unexpected(name.error());
  const std::string needed = record_of(*request.source).secret;
  const bool may_be_same_secret =
      needed.empty() || name->contains("${") || needed.ends_with("/" + *name);
  if (!name->empty() && may_be_same_secret) return {};
  return fail(Code::kInvalidArgument,
              "a copy has the passphrase of its source, but "
              "csi.storage.k8s.io/node-stage-secret-name "
              "of the StorageClass is \"{}\": use a StorageClass with the Secret {}",
              *name, needed.empty() ? "of the source" : needed)
      .about("parameters", *name);
}

// Returns nullopt if an ordinary clone is on the right node and in the right class.
Result<std::optional<NewObject>> plan_full_copy(ObjectStore& store, const VolumeRequest& request,
                                                api::Quantity size) {
  const api::VolumeSpec& source = request.source->spec;
  VolumeRequest blank = request;
  blank.source.reset();
  std::string& device_class = blank.parameters.device_class;
  if (device_class.empty()) device_class = source.device_class;
  const bool fits_source =
      permits(request.permitted, source.node_name) &&
      (!needs_first_node(store, blank) || request.permitted->front() == source.node_name);
  if (fits_source && device_class == source.device_class) return std::nullopt;
  ASSIGN_OR_RETURN(const auto node, place(store, blank, size));
  for (const std::string& name : {source.node_name, node})
    RETURN_IF_ERROR(check_features(store.nodes().find(name).value_or(StorageNode{.name = name}),
                                   std::array{api::kMovesFeature}));
  return as_full_copy(desired_volume(request, node, size));
}

Result<NewObject> plan_volume(ObjectStore& store, const VolumeRequest& request) {
  // Only new objects are refused. The deletion of a backup waits for restores that already exist.
  if (request.source && request.source->removal_wanted)
    return fail(Code::kNotFound, "the source, LogicalVolume {}, is being deleted",
                request.source->key.name)
        .because(reason::kSourceNotFound);
  RETURN_IF_ERROR(check_secret(store, request));
  ASSIGN_OR_RETURN(const auto size, size_for(request));
  if (!can_use_any_node(request) && request.parameters.allows_full_copy) {
    ASSIGN_OR_RETURN(auto copy, plan_full_copy(store, request, size));
    if (copy) return *std::move(copy);
  }
  if (!can_use_any_node(request)) {
    const std::string& node = request.source->spec.node_name;
    if (!permits(request.permitted, node))
      return fail(Code::kResourceExhausted,
                  "the source is on node {}, which accessibility_requirements does not permit: "
                  "a clone must be on the node of its source",
                  node);
    RETURN_IF_ERROR(check_features(store.nodes().find(node).value_or(StorageNode{.name = node}),
                                   request.parameters.features()));
    return desired_volume(request, node, size);
  }
  ASSIGN_OR_RETURN(const auto node, place(store, request, size));
  return desired_volume(request, node, size);
}

// A backup records the labels of its claim. Without them, the backup schedule would not select a
// claim that is recovered from the backup [C-SNAP-6].
Result<NewObject> plan_snapshot(ObjectStore& store, const SnapshotRequest& request) {
  NewObject object = desired_snapshot(request);
  const std::string claim = annotated_claim(request.source);
  if (!request.is_online || claim.empty()) return object;
  const auto entry = store.read_claim_record(claim);
  if (!entry && entry.error().code == Code::kNotFound) return object;
  RETURN_IF_ERROR(entry);
  object.annotations[api::kIndexAnnotation] = to_string(*entry, api::kMaxIndexRecordBytes);
  api::PersistentVolumeRecord record = record_of(request.source);
  record.labels = entry->labels;
  const std::string text = to_string(record);
  if (text == annotation_of(request.source, api::kPersistentVolumeAnnotation)) return object;
  // csi-snapshotter repeats the call after a conflict.
  RETURN_IF_ERROR(store.set_metadata(request.source,
                                     {.annotations = {{api::kPersistentVolumeAnnotation, text}}}));
  return object;
}

}  // namespace

Result<LogicalVolume> create_volume(ObjectStore& store, const VolumeRequest& request,
                                    const CallLimit& limit) {
  const Plan plan{
      .name = request.key.name,
      .new_object = [&] { return plan_volume(store, request); },
      .check_matches_request =
          [&](const LogicalVolume& object) { return check_matches_request(object, request); },
      .is_misplaced =
          [&](const LogicalVolume& object) { return is_misplaced(store, request, object); },
      .range = request.range};
  return Creation{store, plan, limit}.run();
}

Result<LogicalVolume> create_snapshot(ObjectStore& store, const SnapshotRequest& request,
                                      const CallLimit& limit) {
  const Plan plan{
      .name = request.key.name,
      .new_object = [&] { return plan_snapshot(store, request); },
      .check_matches_request =
          [&](const LogicalVolume& object) { return check_matches_request(object, request); }};
  return Creation{store, plan, limit}.run();
}

}  // namespace lvmd::controller
