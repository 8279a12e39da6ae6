#include "reconciler/stores/kube/volume_handler.hpp"

#include <nlohmann/json.hpp>
#include <ranges>
#include <set>

#include "lib/api/persistent_volume_record.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/object_json.hpp"

namespace lvmd::reconciler::kube_store {

void ObjectCache::put(const LogicalVolume& object) {
  if (object.spec.node_name != node_name_) {
    erase(object.key);
    return;
  }
  {
    const std::lock_guard lock{mutex_};
    objects_[object.key] = object;
  }
  changed_(object.key);
}

void ObjectCache::erase(const Key& key) {
  {
    const std::lock_guard lock{mutex_};
    if (objects_.erase(key) == 0) return;
  }
  changed_(key);
}

void ObjectCache::replace(Group group, const std::vector<LogicalVolume>& objects) {
  std::set<Key> gone;
  for (const Key& key : keys())
    if (key.group == group) gone.insert(key);
  for (const LogicalVolume& object : objects) {
    gone.erase(object.key);
    put(object);
  }
  for (const Key& key : gone) erase(key);
}

std::vector<Key> ObjectCache::keys() const {
  const std::lock_guard lock{mutex_};
  const auto keys = std::views::keys(objects_);
  return {keys.begin(), keys.end()};
}

std::vector<VolumeReference> ObjectCache::volume_references() const {
  const std::lock_guard lock{mutex_};
  std::vector<VolumeReference> references;
  references.reserve(objects_.size());
  for (const auto& [key, object] : objects_)
    references.push_back(
        {.key = key,
         .volume_id = object.volume_id(),
         .device_class = object.spec.device_class,
         .vg_name = object.spec.vg_name,
         .has_volume = has_volume(object) && !object.removal_wanted && !may_lack_volume(object) &&
                       object.status.volume_id == object.volume_id(),
         .is_imported = object.is_imported(),
         .is_in_status = object.is_imported() && has_volume(object),
         .claim = annotated_claim(object),
         .persistent_volume = to_string(
             parse_persistent_volume_record(annotation_of(object, kPersistentVolumeAnnotation)))});
  return references;
}

std::optional<LogicalVolume> ObjectCache::get(const Key& key) const {
  const std::lock_guard lock{mutex_};
  const auto object = objects_.find(key);
  if (object == objects_.end()) return std::nullopt;
  return object->second;
}

std::string VolumeHandler::name() const { return std::string{to_string(group_)}; }

std::string VolumeHandler::path() const { return volumes_path(group_); }

std::string VolumeHandler::field_selector() const { return "spec.nodeName=" + node_name_; }

Status VolumeHandler::add_listed(const nlohmann::json& object) {
  // Without a selector the list has the objects of every node. Only this node's are kept.
  if (string_member(member(object, "spec"), "nodeName") != node_name_) return {};
  ASSIGN_OR_RETURN(auto volume, object_from_json(group_, object));
  listed_.push_back(std::move(volume));
  return {};
}

void VolumeHandler::end_list() { cache_.replace(group_, std::exchange(listed_, {})); }

Status VolumeHandler::put(const nlohmann::json& object) {
  ASSIGN_OR_RETURN(const auto volume, object_from_json(group_, object));
  cache_.put(volume);
  return {};
}

Status VolumeHandler::erase(const nlohmann::json& object) {
  ASSIGN_OR_RETURN(const auto volume, object_from_json(group_, object));
  cache_.erase(volume.key);
  return {};
}

}  // namespace lvmd::reconciler::kube_store
