#include "reconciler/stores/directory/catalog.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace lvmd::reconciler::directory {
namespace {

using Documents = std::map<Key, std::vector<const Manifest*>>;

Documents by_identity(const DirectoryScan& reading) {
  Documents documents;
  for (const Manifest& manifest : reading.manifests)
    documents[manifest.object.key].push_back(&manifest);
  return documents;
}

// [R-NODE-1]
bool is_written_by_lvmd(const std::vector<const Manifest*>& documents,
                        const std::string& node_name) {
  return std::ranges::any_of(documents, [&](const Manifest* manifest) {
    const std::string& node = manifest->object.spec.node_name;
    return node.empty() || node == node_name;
  });
}

LogicalVolume object_of(const std::vector<const Manifest*>& documents) {
  const Manifest& first = *documents.front();
  LogicalVolume object = first.object;
  if (documents.size() > 1)  // [R-DOC-5]
    object.defect = make_error(Code::kInvalidArgument,
                               "{} is described by more than one document, in {} and {}: keep one",
                               to_string(object.key), first.file, documents.back()->file);
  object.removal_wanted = first.absent && !object.defect;
  return object;
}

void apply_record(LogicalVolume& object, const Record& record) {
  object.uid = record.uid;
  object.has_finalizer = true;
  object.created = record.created;
  object.removal_begun = record.removing;
  object.restore_from = record.restore_from;
  if (record.removing) {  // [R-REC-4]
    object.removal_wanted = true;
    object.defect.reset();
  } else if (!object.defect && !object.spec.device_class.empty() &&
             object.spec.device_class != record.device_class) {  // [R-DOC-7]
    object.defect = make_error(Code::kFailedPrecondition,
                               "spec.deviceClass is \"{}\", but the volume was created in \"{}\" "
                               "and cannot move: change it back",
                               object.spec.device_class, record.device_class);
    object.removal_wanted = false;
  } else if (!object.defect && !object.removal_wanted &&
             object.spec.attributes.encryption != record.encryption) {  // [R-ATTR-1]
    object.defect = make_error(
        Code::kFailedPrecondition,
        "spec.encryption is \"{}\", but it was \"{}\" and cannot change: change it back, or {}",
        object.spec.attributes.encryption, record.encryption,
        record.created ? "copy the data to a new volume" : "remove the object and add it again");
  }
  object.spec.device_class = record.device_class;
}

// [R-REC-5]
void apply_broken_record(LogicalVolume& object, const Error& error) {
  object.defect = error;
  object.removal_wanted = false;
}

LogicalVolume object_without_document(const Key& key) {
  LogicalVolume object;
  object.key = key;
  object.has_metadata = true;
  return object;
}

LogicalVolume object_from_record(const Record& record) {
  LogicalVolume object = object_without_document(record.key);
  object.spec.device_class = record.device_class;
  object.removal_wanted = true;
  apply_record(object, record);
  return object;
}

void add_missing(Catalog& catalog, const Record& record, const CatalogContext& context,
                 MissingSince& missing_since) {
  if (!context.removal_blocker.empty()) {
    missing_since.erase(record.key);
    catalog.missing[record.key] =
        fmt::format("its manifest is missing, but the volume is kept: {}", context.removal_blocker);
    return;
  }
  const Time due =
      missing_since.try_emplace(record.key, context.now).first->second + context.delete_after;
  if (due <= context.now) {
    catalog.objects[record.key] = object_from_record(record);
    return;
  }
  catalog.missing[record.key] = fmt::format(
      "its manifest is missing: the volume is removed unless the manifest is restored within {} s",
      static_cast<double>(context.delete_after.count()) / 1000);
  catalog.next_due = std::min(catalog.next_due.value_or(due), due);
}

}  // namespace

Catalog make_catalog(const DirectoryScan& reading, const StateContents& state,
                     const CatalogContext& context, MissingSince& missing_since) {
  Catalog catalog;
  const Documents documents = by_identity(reading);
  for (const auto& [key, same] : documents)
    if (is_written_by_lvmd(same, context.node_name)) catalog.objects[key] = object_of(same);
  for (const auto& [key, record] : state.records) {
    if (const auto object = catalog.objects.find(key); object != catalog.objects.end())
      apply_record(object->second, record);
    else if (record.removing)
      catalog.objects[key] = object_from_record(record);
    else if (!documents.contains(key)) {  // [R-DEL-5]
      add_missing(catalog, record, context, missing_since);
      continue;
    }
    missing_since.erase(key);
  }
  for (const auto& [key, error] : state.broken_records)
    apply_broken_record(
        catalog.objects.try_emplace(key, object_without_document(key)).first->second, error);
  for (auto& [key, object] : catalog.objects)
    if (const auto status = state.statuses.find(key); status != state.statuses.end())
      object.status = status->second;
  std::erase_if(missing_since, [&](const auto& gap) { return !state.records.contains(gap.first); });
  return catalog;
}

std::vector<LogicalVolume> find_dependents(const Catalog& catalog, const StateContents& state,
                                           const LogicalVolume& source) {
  // restic accepts a prefix of a snapshot id.
  const auto is_its_backup = [&source](const std::string& id) {
    const auto& backup = source.status.snapshot;
    return !id.empty() && (id == source.uid || (backup && backup->snapshot_id.starts_with(id)));
  };
  std::vector<LogicalVolume> dependents;
  for (const auto& [key, object] : catalog.objects) {
    const auto& requested = object.spec.restore_from;
    if ((key.group == source.key.group && source_name(object) == source.key.name) ||
        is_its_backup(object.restore_from) || (requested && is_its_backup(requested->snapshot_id)))
      dependents.push_back(object);
  }
  for (const auto& [key, record] : state.records) {
    if (catalog.objects.contains(key) || !is_its_backup(record.restore_from)) continue;
    LogicalVolume& object = dependents.emplace_back(object_without_document(key));
    apply_record(object, record);
    if (const auto status = state.statuses.find(key); status != state.statuses.end())
      object.status = status->second;
  }
  return dependents;
}

std::size_t count_wanted(const DirectoryScan& reading, const StateContents& state,
                         const std::string& node_name) {
  const Documents documents = by_identity(reading);
  return static_cast<std::size_t>(std::ranges::count_if(documents, [&](const auto& entry) {
    const auto& [key, same] = entry;
    const auto record = state.records.find(key);
    const bool removing = record != state.records.end() && record->second.removing;
    return is_written_by_lvmd(same, node_name) && !removing && !same.front()->absent;
  }));
}

std::size_t count_recorded(const StateContents& state) {
  return static_cast<std::size_t>(std::ranges::count_if(
      state.records, [](const auto& entry) { return !entry.second.removing; }));
}

std::vector<Key> stale_statuses(const DirectoryScan& reading, const StateContents& state) {
  const Documents documents = by_identity(reading);
  std::vector<Key> stale;
  for (const auto& [key, status] : state.statuses)
    if (!documents.contains(key) && !state.records.contains(key) &&
        !state.broken_records.contains(key))
      stale.push_back(key);
  return stale;
}

}  // namespace lvmd::reconciler::directory
