#include "lvmctl/cluster/export.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <ctime>
#include <map>
#include <ranges>
#include <set>

#include "lib/api/inventory.hpp"
#include "lib/api/names.hpp"
#include "lib/api/persistent_volume_record.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/split.hpp"
#include "lib/base/this_process.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/backups/repository.hpp"
#include "lvmctl/host/host_config.hpp"
#include "lvmctl/volumes/volumes.hpp"

namespace lvmd::cli {
namespace {

// An imported snapshot does not need the object of its source.
constexpr const char* kUnknownSource = "unknown-source";
// csi-controller gives the backup of a node that does not exist to another one [C-NODE-5].
constexpr const char* kAnyNode = "any-node";
// A label of a VolumeSnapshotContent. Its value is the namespace of the VolumeSnapshot.
constexpr const char* kExportLabel = "lvmd.io/exported-for";

// The driver and the node that the objects name.
Result<HostConfig::Csi> export_target(const std::string& node, const std::string& claim,
                                      const std::string& secret,
                                      const std::optional<HostConfig>& config) {
  HostConfig::Csi csi = config && config->csi ? *config->csi : HostConfig::Csi{};
  if (!node.empty()) csi.node_name = node;
  if (csi.node_name.empty()) csi.node_name = node_name_or_host();
  if (!is_object_name(csi.node_name))
    return fail(Code::kInvalidArgument,
                "\"{}\" is not the name of a Node: pass --node with one from `kubectl get nodes`",
                csi.node_name);
  for (const auto& [option, value] : {std::pair{"--claim", claim}, {"--secret", secret}})
    if (!value.empty() && !is_claim(value))
      return fail(Code::kInvalidArgument, "{} \"{}\" is not NAMESPACE/NAME", option, value);
  return csi;
}

Json namespaced(const std::string& text) {
  const std::size_t slash = text.find('/');
  return {{"namespace", text.substr(0, slash)}, {"name", text.substr(slash + 1)}};
}

Json items_of(std::string_view list) {
  Json items = Json::array();
  for (const auto item : std::views::split(list, ','))
    items.push_back(std::string{item.begin(), item.end()});
  return items;
}

void set_unless_empty(Json& object, std::string_view key, std::string_view value) {
  if (!value.empty()) object[std::string{key}] = value;
}

std::string quantity_of(std::uint64_t bytes) {
  return format_quantity(Quantity{static_cast<std::int64_t>(bytes)});
}

const char* volume_mode(std::string_view content) {
  return content == kBlockContent ? "Block" : "Filesystem";
}

Json manifest(const std::string& version, std::string_view kind, Json metadata, Json spec) {
  return {{"apiVersion", version},
          {"kind", kind},
          {"metadata", std::move(metadata)},
          {"spec", std::move(spec)}};
}

// An LV or a backup, and what is known about its use.
struct Exported {
  v1::VolumeStatus status;
  // Its name is also that of the LogicalVolume.
  PersistentVolumeRecord record;
  // For a snapshot, the name of the source's object.
  std::string source{};
};

Json object_manifest(const HostConfig::Csi& csi, const Exported& volume) {
  const v1::VolumeStatus& status = volume.status;
  const Group group = parse_group(csi.driver_name).value_or(Group::kTopolvm);
  Json annotations{{kProtectedAnnotation, "true"}};
  set_unless_empty(annotations, kContentAnnotation, volume.record.content);
  set_unless_empty(annotations, kPersistentVolumeAnnotation,
                   to_string(PersistentVolumeRecord{.labels = volume.record.labels}));
  Json spec{{"name", volume.record.name},
            {"nodeName", csi.node_name},
            {"size", quantity_of(status.size_bytes())}};
  set_unless_empty(spec, "deviceClass", status.device_class());
  for (const AttributeKind& kind : kAttributeKinds)
    if (!status.read_only() || kind.member == &VolumeAttributes::encryption)
      set_unless_empty(spec, kind.field, get_attributes(status).*kind.member);
  if (status.read_only()) {
    spec["source"] = volume.source.empty() ? kUnknownSource : volume.source;
    spec["accessType"] = "ro";
    set_unless_empty(annotations, kSourceVolumeAnnotation, status.origin());
  } else {
    set_unless_empty(annotations, kClaimAnnotation, status.claim());
    set_unless_empty(spec, "ioLimits", status.io_limits());
  }
  return manifest(fmt::format("{}/{}", to_string(group), api::kVersion), api::kKind,
                  {{"name", volume.record.name},
                   {"labels", {{kVolumeIdLabel, status.name()}}},
                   {"annotations", std::move(annotations)},
                   {"finalizers", Json::array({finalizer_of(group)})}},
                  std::move(spec));
}

// The fields that must be equal in a PersistentVolume and its claim.
Json binding_spec(const PersistentVolumeRecord& record) {
  Json spec{{"storageClassName", record.storage_class},
            {"accessModes", items_of(record.access_modes)},
            {"volumeMode", volume_mode(record.content)}};
  set_unless_empty(spec, "volumeAttributesClassName", record.attributes_class);
  return spec;
}

Json persistent_volume_manifest(const HostConfig::Csi& csi, const Exported& volume) {
  const PersistentVolumeRecord& record = volume.record;
  Json spec = binding_spec(record);
  spec["capacity"]["storage"] = quantity_of(volume.status.size_bytes());
  spec["persistentVolumeReclaimPolicy"] = "Retain";
  spec["claimRef"] = namespaced(volume.status.claim());
  spec["csi"] = {{"driver", csi.driver_name}, {"volumeHandle", volume.status.name()}};
  if (volume.status.encrypted()) spec["csi"]["nodeStageSecretRef"] = namespaced(record.secret);
  if (record.content != kBlockContent) {
    set_unless_empty(spec["csi"], "fsType", record.content);
    if (!record.mount_options.empty()) spec["mountOptions"] = items_of(record.mount_options);
  }
  spec["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0] = {
      {"key", fmt::format("topology.{}/node", csi.driver_name)},
      {"operator", "In"},
      {"values", Json::array({csi.node_name})}};
  // csi-provisioner deletes only the volumes that have this annotation.
  return manifest("v1", "PersistentVolume",
                  {{"name", record.name},
                   {"annotations", {{"pv.kubernetes.io/provisioned-by", csi.driver_name}}}},
                  std::move(spec));
}

// The labels are those of the claim's last backup, by which its schedule selects it.
Json claim_manifest(const std::string& name, const PersistentVolumeRecord& record,
                    std::uint64_t size) {
  Json spec = binding_spec(record);
  spec["resources"]["requests"]["storage"] = quantity_of(size);
  Json metadata = namespaced(name);
  for (const std::string& label : split(record.labels, ','))
    if (const std::size_t equals = label.find('='); equals != std::string::npos)
      metadata["labels"][label.substr(0, equals)] = label.substr(equals + 1);
  return manifest("v1", "PersistentVolumeClaim", std::move(metadata), std::move(spec));
}

// The options supply what the tags lack. Only --claim replaces a tag.
Exported with_options(const v1::VolumeStatus& status, const ExportOptions& options) {
  Exported volume{.status = status,
                  .record = parse_persistent_volume_record(status.persistent_volume())};
  PersistentVolumeRecord& record = volume.record;
  if (!is_object_name(record.name)) {
    record.name = status.read_only() ? "snapshot-" : "pvc-";
    for (const char c : status.name())
      record.name += std::isalnum(c) != 0 ? static_cast<char>(std::tolower(c)) : '-';
  }
  if (!status.fs_type().empty() && record.content != kBlockContent)
    record.content = status.fs_type();
  if (status.raw_block() || (record.content.empty() && options.volume_mode == "Block"))
    record.content = kBlockContent;
  if (record.access_modes.empty()) record.access_modes = "ReadWriteOnce";
  if (record.storage_class.empty()) record.storage_class = options.storage_class;
  if (record.secret.empty()) record.secret = options.secret;
  if (record.mount_options.empty()) record.mount_options = options.mount_options;
  if (!options.claim.empty()) {
    volume.status.set_claim(options.claim);
    record.released.clear();
  }
  return volume;
}

// Returns "" if an object can take over the volume.
std::string object_problem(const v1::VolumeStatus& status) {
  if (is_temporary(status)) return "it is the temporary snapshot of a backup or a move";
  if (status.retired()) return "it is the outdated copy of a volume that has moved";
  if (!status.sealed_by().empty())
    return fmt::format(
        "a move has sealed it: unless its copy {} is in use, run `lvmctl move {} "
        "--cancel --force`",
        status.sealed_by(), status.name());
  if (!status.managed() ||
      !(status.owner().empty() || status.owner().starts_with(kKubeOwnerPrefix)))
    return "it belongs to the host or to a directory of manifests";
  if (status.read_only() ? !is_uuid(status.name()) : !is_label_value(status.name()))
    return "its name cannot be a volume ID: rename it to a UUID";
  if (!status.restore().empty())
    return "it is incomplete: let its move end, or restore the backup again";
  return {};
}

// Returns "" if the PersistentVolume is fully known. Without a claim, any namespace could bind it.
std::string binding_problem(const Exported& volume, const ExportOptions& options) {
  const bool is_recorded = !volume.status.persistent_volume().empty();
  if (!is_claim(volume.status.claim())) return "its claim is unknown: export it alone with --claim";
  if (!volume.record.released.empty())
    return fmt::format("its claim {} was deleted: export it alone with --claim",
                       volume.status.claim());
  if (!is_recorded && volume.record.storage_class.empty())
    return "its StorageClass is unknown: pass --storage-class";
  if (!is_recorded && volume.record.content.empty() && options.volume_mode.empty())
    return "its volume mode is unknown: pass --volume-mode";
  if (volume.status.encrypted() && !is_claim(volume.record.secret))
    return "the Secret with its passphrase is unknown: pass --secret";
  return {};
}

// Returns "" unless one of the other volumes has the same claim.
std::string duplicate_problem(const Exported& volume, const std::vector<Exported>& all) {
  for (const Exported& other : all)
    if (&other != &volume && other.record.released.empty() && !other.status.read_only() &&
        other.status.claim() == volume.status.claim())
      return fmt::format("volume {} also has the claim {}: export the right one by its name",
                         other.status.name(), volume.status.claim());
  return {};
}

Result<std::vector<Exported>> select_for_export(const v1::NodeStatus& node,
                                                const ExportOptions& options) {
  std::set<std::string> named;
  for (const std::string& name : options.volumes) {
    ASSIGN_OR_RETURN(const auto volume, find_volume(node, name, ""));
    named.insert(volume.volume_group + "/" + volume.name());
  }
  std::vector<Exported> selected;
  std::map<std::string, std::string> object_names;
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    for (const v1::VolumeStatus& status : group.volumes()) {
      Exported volume = with_options(status, options);
      object_names[status.name()] = volume.record.name;
      // TopoLVM's volumes and abandoned ones have no owner.
      const bool is_unowned = status.owner().empty() && !is_temporary(status);
      const bool looks_like_claim = is_uuid(status.name()) || !status.claim().empty();
      const bool is_of_cluster =
          status.owner().starts_with(kKubeOwnerPrefix) || (is_unowned && looks_like_claim);
      if (named.empty() ? is_of_cluster && !status.retired()
                        : named.contains(group.name() + "/" + status.name()))
        selected.push_back(std::move(volume));
    }
  for (Exported& volume : selected) volume.source = object_names[volume.status.origin()];
  return selected;
}

void print_manifests(const GlobalOptions& global, Json items) {
  print(serialize({{"apiVersion", "v1"}, {"kind", "List"}, {"items", std::move(items)}},
                  global.format == Format::kJson ? Format::kJson : Format::kYaml));
}

// For example "data-20260131-120000-6f0c9f3e".
std::string volume_snapshot_name(const std::string& claim, const v1::Backup& backup) {
  constexpr std::size_t kMaxPrefix = 200;
  std::string prefix = claim.substr(claim.find('/') + 1, kMaxPrefix);
  if (prefix.ends_with('.')) prefix.pop_back();
  std::string time = backup.time().substr(0, std::string_view{"2006-01-02T15:04:05"}.size());
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  std::ranges::replace(time, 'T', '-');
  return fmt::format("{}-{}-{}", prefix, time, backup.id().substr(0, backup.id().find('-')));
}

void add_backup_manifests(Json& items, const HostConfig::Csi& csi, const std::string& claim,
                          const BackupReference& reference, const v1::Backup& backup,
                          bool objects_only) {
  v1::VolumeStatus status;
  status.set_name(backup.id());
  status.set_size_bytes(usable_bytes(backup));
  status.set_encrypted(backup.encrypted());
  status.set_fs_type(backup.fs_type());
  status.set_raw_block(backup.block_volume());
  status.set_read_only(true);
  const Exported snapshot = with_options(status, {});
  Json& metadata = items.emplace_back(object_manifest(csi, snapshot))["metadata"];
  // If the backup already has an object, csi-controller drops this duplicate, but only if it has no
  // finalizer [C-NODE-5].
  metadata.erase("finalizers");
  Json& annotations = metadata["annotations"];
  annotations[kSnapshotModeAnnotation] = kOnlineMode;
  annotations[kBackupAnnotation] = to_string(reference);
  if (objects_only) return;

  const std::string version = "snapshot.storage.k8s.io/v1";
  const std::string content = "snapcontent-" + backup.id();
  Json name = namespaced(claim);
  name["name"] = volume_snapshot_name(claim, backup);
  Json spec{{"driver", csi.driver_name},
            {"deletionPolicy", "Retain"},
            {"source", {{"snapshotHandle", backup.id()}}},
            {"volumeSnapshotRef", name}};
  if (!snapshot.record.content.empty())
    spec["sourceVolumeMode"] = volume_mode(snapshot.record.content);
  items.push_back(manifest(version, "VolumeSnapshotContent",
                           {{"name", content}, {"labels", {{kExportLabel, name["namespace"]}}}},
                           std::move(spec)));
  items.push_back(manifest(version, "VolumeSnapshot", std::move(name),
                           {{"source", {{"volumeSnapshotContentName", content}}}}));
}

Json restored_claim_manifest(const CatalogClaim& claim, const BackupExportOptions& options) {
  const CatalogBackup& newest = claim.newest(std::time(nullptr));
  const v1::Backup& backup = newest.backup;
  // Something may have created the claim again, empty, before its loss was noticed.
  if (const CatalogBackup* const earlier = claim.of_predecessor(newest))
    note(fmt::format(
        "warning: the newest backup of {} is of a claim that has replaced another one. To restore "
        "that other one, change the name in its dataSource to {}",
        claim.name, volume_snapshot_name(claim.name, earlier->backup)));
  PersistentVolumeRecord record = claim.entry;
  if (backup.block_volume()) record.content = kBlockContent;
  if (record.access_modes.empty()) record.access_modes = "ReadWriteOnce";
  if (!options.storage_class.empty()) record.storage_class = options.storage_class;
  Json object = claim_manifest(claim.name, record, usable_bytes(backup));
  object["spec"]["dataSource"] = {{"apiGroup", "snapshot.storage.k8s.io"},
                                  {"kind", "VolumeSnapshot"},
                                  {"name", volume_snapshot_name(claim.name, backup)}};
  if (record.storage_class.empty()) object["spec"].erase("storageClassName");
  if (claim.entry.claim.empty())
    note(fmt::format(
        "warning: the index has neither the class nor the labels of claim {}: add them, "
        "or no schedule backs it up",
        claim.name));
  return object;
}

}  // namespace

Status export_volumes(const GlobalOptions& global, const ExportOptions& options) {
  if (!options.claim.empty() && options.volumes.size() != 1)
    return fail(Code::kInvalidArgument, "--claim needs exactly one VOLUME");
  if (!options.storage_class.empty() && !is_object_name(options.storage_class))
    return fail(Code::kInvalidArgument, "--storage-class \"{}\" is not a valid name",
                options.storage_class);
  ASSIGN_OR_RETURN(const auto config, read_config(global.config_path));
  ASSIGN_OR_RETURN(const auto csi,
                   export_target(options.node, options.claim, options.secret, config));
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kRead));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  ASSIGN_OR_RETURN(const auto volumes, select_for_export(node, options));

  std::vector<std::string> omissions;
  for (const v1::DeviceClassStatus& device_class : node.device_classes())
    if (options.volumes.empty() && !device_class.problem().empty() &&
        device_class.volume_count() == 0)
      omissions.push_back(
          fmt::format("device class {}: {}", device_class.name(), device_class.problem()));
  Json items = Json::array();
  for (const Exported& volume : volumes) {
    const bool binds = !options.objects_only && !volume.status.read_only();
    std::string problem = object_problem(volume.status);
    if (problem.empty() && binds) problem = binding_problem(volume, options);
    if (problem.empty() && binds) problem = duplicate_problem(volume, volumes);
    if (!problem.empty()) {
      omissions.push_back(fmt::format("volume {}: {}", volume.status.name(), problem));
      continue;
    }
    items.push_back(object_manifest(csi, volume));
    if (binds) items.push_back(persistent_volume_manifest(csi, volume));
    if (!binds || !options.claims) continue;
    items.push_back(
        claim_manifest(volume.status.claim(), volume.record, volume.status.size_bytes()));
    items.back()["spec"]["volumeName"] = volume.record.name;
  }
  print_manifests(global, std::move(items));
  return report_omissions(omissions);
}

Status export_backups(const GlobalOptions& global, const RepositoryOptions& store,
                      const BackupExportOptions& options) {
  ASSIGN_OR_RETURN(const auto config, read_config_if_permitted(global.config_path));
  ASSIGN_OR_RETURN(auto csi, export_target(options.node, options.catalog.claim, "", config));
  // Only this host can read a repository in one of its directories.
  if (options.node.empty() && !store.location.starts_with('/')) csi.node_name = kAnyNode;
  if (!options.driver.empty()) csi.driver_name = options.driver;
  const std::string& given = options.storage;
  const std::string storage = given.contains('/') ? given : "lvmd-snapshots/" + given;
  if (!is_claim(storage))
    return fail(Code::kInvalidArgument, "--storage \"{}\" is neither NAME nor NAMESPACE/NAME",
                given);
  const std::size_t slash = storage.find('/');
  const LocationName location{.namespace_name = storage.substr(0, slash),
                              .name = storage.substr(slash + 1)};
  ASSIGN_OR_RETURN(const auto catalog, read_catalog(global, store, options.catalog));
  Json items = Json::array();
  std::set<std::string> namespaces;
  for (const CatalogClaim& claim : catalog.claims) {
    const std::string name = claim.name.substr(0, claim.name.find('/'));
    if (options.claims && namespaces.insert(name).second)
      items.push_back(
          {{"apiVersion", "v1"}, {"kind", "Namespace"}, {"metadata", {{"name", name}}}});
    // The newest backup comes first, because the restored claim waits for its objects.
    for (const auto& [path, backup] : std::views::reverse(claim.backups))
      add_backup_manifests(items, csi, claim.name, {.storage = location, .path = path}, backup,
                           options.objects_only);
    if (options.claims) items.push_back(restored_claim_manifest(claim, options));
  }
  print_manifests(global, std::move(items));
  if (!namespaces.empty())
    note(
        "Apply this with `kubectl apply --server-side --field-manager=lvmctl`, so that a "
        "namespace that exists keeps its labels.");
  return report_omissions(catalog.omissions);
}

}  // namespace lvmd::cli
