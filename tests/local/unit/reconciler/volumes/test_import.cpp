// Objects that name an existing volume or backup, and the confirmation of a deletion.
#include "lib/api/persistent_volume_record.hpp"
#include "tests/local/unit/reconciler/snapshots/online_world.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::reconciler::test {
namespace {

const std::string kImportedId = "6f0c9f3e-2d5b-4b0a-9a53-0c1b7e1f6a11";

struct ImportWorld : OnlineWorld {
  explicit ImportWorld(const std::string& id = kImportedId) {
    store.object = object("pvc-1", "new-uid", "", "");
    store.object.imported_id = id;
    store.object.resource_version = "1";
    store.object.has_finalizer = true;
    store.claimed.emplace();
    service.volumes[id] = kWanted;
    service.details = VolumeDetails{.is_managed = true};
  }

  void be_backup() {
    store.object.spec.source = "gone";
    store.object.spec.access_type = "ro";
    store.object.annotations[kBackupAnnotation] = to_string(BackupReference{kStorage, "shop/data"});
    service.volumes.clear();
  }

  ReconcileResult remove() {
    store.object.removal_wanted = store.object.removal_begun = true;
    return reconcile();
  }
};

}  // namespace

TEST_CASE("an imported object waits for its volume, and records its class [R-IMPORT-2]",
          "[reconciler]") {
  ImportWorld world;
  world.store.object.spec.device_class.clear();
  auto volumes = std::exchange(world.service.volumes, {});
  CHECK(world.reconcile() == ReconcileResult::kRetry);
  CHECK(world.condition(kReadyType).reason == "VolumeNotFound");
  CHECK(world.service.volumes.empty());
  world.service.volumes = std::move(volumes);
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(world.store.object.status.volume_id == kImportedId);
  CHECK(world.store.finalizer_class == "ssd");
  CHECK(world.service.calls.empty());
}

TEST_CASE("an object that contradicts the LV neither changes nor removes it [R-IMPORT-2]",
          "[reconciler]") {
  ImportWorld world;
  world.store.object.spec.size = "2Gi";
  world.store.object.status.volume_id = kImportedId;
  SECTION("encrypted") { world.service.details->is_encrypted = true; }
  SECTION("a snapshot") { world.service.details->is_read_only = true; }
  SECTION("of a directory store") { world.service.owners[kImportedId] = "directory/1"; }
  SECTION("another status") { world.store.object.status.volume_id = "other"; }
  SECTION("of another object") {
    world.store.claimed->push_back({.key = {.name = "first"}, .volume_id = kImportedId});
  }
  world.reconcile();
  CHECK(world.condition(kReadyType).reason == "ForeignVolumeId");
  world.remove();
  CHECK(world.store.exists);
  CHECK(world.service.volumes.at(kImportedId) == kWanted);
}

TEST_CASE("deleting an import keeps a shared or manually created LV [R-IMPORT-3]", "[reconciler]") {
  const std::string id = GENERATE(true, false) ? kImportedId : "by-hand";
  ImportWorld world{id};
  if (id == kImportedId)
    world.store.claimed->push_back({.key = {.name = "first"}, .volume_id = id});
  CHECK(world.remove() == ReconcileResult::kGone);
  CHECK(world.service.volumes.contains(id));
}

TEST_CASE("only the object's own UID confirms a deletion [R-DELETE-6]", "[reconciler]") {
  ImportWorld world;
  StringMap& annotations = world.store.object.annotations;
  SECTION("annotated") { annotations[kProtectedAnnotation] = "true"; }
  SECTION("of an older csi-controller") {
    world.store.object.key.name = "pvc-" + kImportedId;
    annotations["lvmd.io/claim"] = "shop/data";
  }
  annotations[kDestroyAnnotation] = kImportedId;
  CHECK(world.remove() == ReconcileResult::kSettled);
  CHECK(world.condition(kReadyType).reason == "DeletionNotConfirmed");
  CHECK(world.store.object.has_metadata);
  CHECK(world.service.volumes.size() == 1);
  annotations[kDestroyAnnotation] = "new-uid";
  CHECK(world.remove() == ReconcileResult::kGone);
  CHECK(world.service.volumes.empty());
}

TEST_CASE("lvmd decides whether a volume is a spare copy [R-MOVE-7]", "[reconciler]") {
  ImportWorld world{"new-uid"};
  world.store.object.imported_id.clear();
  world.store.object.status.volume_id = "new-uid";
  StringMap& annotations = world.store.object.annotations;
  annotations[kProtectedAnnotation] = "true";
  annotations[kSpareAnnotation] = "move-1";
  world.service.error = Error{.code = Code::kFailedPrecondition, .message = "may have newer data"};
  world.remove();
  CHECK(world.service.calls == std::vector<std::string>{"remove new-uid if spare of move-1"});
  CHECK(world.store.exists);
  CHECK(world.store.object.status.message.contains("may have newer data"));

  world.service.error.reset();
  std::vector<std::string> expected = std::exchange(world.service.calls, {});
  SECTION("it is one") {}
  SECTION("a confirmation needs no check") {
    annotations[kDestroyAnnotation] = "new-uid";
    expected = {"remove new-uid"};
  }
  CHECK(world.remove() == ReconcileResult::kGone);
  CHECK(world.service.calls == expected);
}

TEST_CASE("an imported backup is ready only once the repository has it [R-IMPORT-5]",
          "[reconciler]") {
  ImportWorld world;
  world.be_backup();
  if (const auto operation = GENERATE(as<std::optional<Operation>>{}, std::nullopt,
                                      Operation::kBackup, Operation::kDelete))
    world.store.object.status = {.volume_id = kImportedId,
                                 .snapshot = SnapshotStatus{.operation = *operation,
                                                            .repository = kRepository,
                                                            .storage = kStorage,
                                                            .backup_id = kImportedId,
                                                            .version = "lvmd.v1"}};
  world.transfers.checks = {
      Transfer{.phase = TransferPhase::kSucceeded},
      Transfer{.phase = TransferPhase::kSucceeded,
               .backup = StoredBackup{.snapshot_id = "4bba301e", .size_bytes = 4096}}};
  CHECK(world.reconcile() == ReconcileResult::kRetry);
  CHECK(world.condition(kReadyType).reason == "VolumeNotFound");
  CHECK(world.reconcile() == ReconcileResult::kSettled);
  CHECK(is_restorable_backup(world.snapshot()));
  CHECK(world.snapshot().repository == kRepository);
  CHECK(world.store.object.status.current_size == Quantity{4096});
  CHECK(world.transfers.known.empty());
}

TEST_CASE("a backup that is deleted before its import is not left behind [R-IMPORT-5]",
          "[reconciler]") {
  ImportWorld world;
  world.be_backup();
  CHECK(world.remove() == ReconcileResult::kWaiting);
  CHECK(world.snapshot().operation == Operation::kDelete);
  CHECK(world.transfers.used_backup == kImportedId);
}

TEST_CASE("only an incomplete volume is restored again [R-IMPORT-6]", "[reconciler]") {
  ImportWorld world;
  world.be_restored();
  world.store.object.imported_id = kImportedId;
  world.store.object.restore_from = "uid-s";
  const bool is_incomplete = world.service.details->is_incomplete = GENERATE(false, true);
  world.reconcile();
  CHECK(world.snapshot().phase ==
        (is_incomplete ? SnapshotPhase::kRunning : SnapshotPhase::kSucceeded));
  CHECK(world.transfers.known.contains({Operation::kRestore, kImportedId}) == is_incomplete);
}

TEST_CASE("the record of a PersistentVolume is a valid tag [C-KEEP-2]", "[reconciler]") {
  PersistentVolumeRecord record{.name = "pv", .mount_options = "a=\"b c\",#&name=x"};
  CHECK(to_string(record) == "name=pv&options=a=#22b#20c#22#2c#23#26name=x");
  CHECK(parse_persistent_volume_record(to_string(record)) == record);
  CHECK(parse_persistent_volume_record("&newer=1&class&name=#4").name == "#4");
  record.mount_options.assign(1000, 'o');
  CHECK(to_string(record) == "name=pv");
}

}  // namespace lvmd::reconciler::test
