#include "csi_controller/service/responses.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using namespace lvmd::controller::test;
using api::LogicalVolume;
using api::SnapshotPhase;

TEST_CASE("a volume has its handle, its real size and its node [C-VOL-1]", "[csi][controller]") {
  LogicalVolume object = sample_volume();
  object.status.current_size = api::Quantity{kGi + 4096};
  const csi_v1::Volume volume = to_volume(summarize(object), {});
  CHECK(volume.volume_id() == "uid-of-pvc-1");
  CHECK(volume.capacity_bytes() == kGi + 4096);
  REQUIRE(volume.accessible_topology_size() == 1);
  CHECK(volume.accessible_topology(0).segments().at("topology.topolvm.io/node") == "n1");
  object.status.current_size.reset();
  CHECK(to_volume(summarize(object), {}).capacity_bytes() == kGi);
}

TEST_CASE("the condition of a volume follows from the condition Ready [C-VOL-3]",
          "[csi][controller]") {
  LogicalVolume object = sample_volume();
  CHECK_FALSE(condition_of(summarize(object)).abnormal());
  object.status.conditions = {
      api::make_condition("Ready", "False", "VolumeNotFound", "the volume is missing")};
  CHECK(condition_of(summarize(object)).abnormal());
  CHECK(condition_of(summarize(object)).message() == "the volume is missing");
}

TEST_CASE("a volume that cannot be removed is degraded, a lost one is inaccessible [C-VOL-4]",
          "[csi][controller]") {
  LogicalVolume object = sample_volume();
  CHECK(health_of(summarize(object)).health_statuses().empty());
  object.status.conditions = {
      api::make_condition("Ready", "False", "NotFound", "the volume is missing")};
  REQUIRE(health_of(summarize(object)).health_statuses_size() == 1);
  CHECK(health_of(summarize(object)).health_statuses(0).status() == csi_v1::INACCESSIBLE);
  object.removal_wanted = true;
  CHECK(health_of(summarize(object)).health_statuses(0).status() == csi_v1::DEGRADED);
}

TEST_CASE("a snapshot has its handle, size, source and the time of its object [C-SNAP-2]",
          "[csi][controller]") {
  const csi_v1::Snapshot snapshot = to_snapshot(summarize(sample_snapshot()), "source-handle");
  CHECK(snapshot.snapshot_id() == "uid-of-snapshot-1");
  CHECK(snapshot.source_volume_id() == "source-handle");
  CHECK(snapshot.size_bytes() == kGi);
  CHECK(snapshot.creation_time().seconds() == 1769860800);
  CHECK(snapshot.ready_to_use());
}

TEST_CASE("the source of a snapshot is known after its object is gone [C-SNAP-2]",
          "[csi][controller]") {
  LogicalVolume snapshot = sample_snapshot();
  ObjectFeed cache;
  CHECK(source_volume(*summarize(snapshot).snapshot, cache) == "pvc-1");
  cache.put(sample_volume());
  CHECK(source_volume(*summarize(snapshot).snapshot, cache) == "uid-of-pvc-1");
  snapshot.annotations["lvmd.io/source-volume"] = "recorded";
  CHECK(source_volume(*summarize(snapshot).snapshot, cache) == "recorded");
}

TEST_CASE("an online snapshot is ready once it is stored [C-SNAP-3]", "[csi][controller]") {
  LogicalVolume snapshot = sample_snapshot();
  CHECK(summarize(snapshot).snapshot->is_ready);
  // The reconciler has not begun the backup.
  snapshot.annotations["lvmd.io/snapshot-mode"] = "online";
  CHECK_FALSE(summarize(snapshot).snapshot->is_ready);
  snapshot = stored_snapshot();
  CHECK(summarize(snapshot).snapshot->is_ready);
  for (const auto phase :
       {SnapshotPhase::kPending, SnapshotPhase::kRunning, SnapshotPhase::kFailed}) {
    snapshot.status.snapshot->phase = phase;
    CHECK_FALSE(summarize(snapshot).snapshot->is_ready);
  }
  snapshot = stored_snapshot();
  snapshot.status.snapshot->operation = api::Operation::kDelete;
  CHECK_FALSE(summarize(snapshot).snapshot->is_ready);
  snapshot = sample_snapshot();
  snapshot.status.volume_id.clear();
  CHECK_FALSE(summarize(snapshot).snapshot->is_ready);
}

TEST_CASE("a permanently failed backup is an error that names the remedy [C-SNAP-4]",
          "[csi][controller]") {
  LogicalVolume snapshot = stored_snapshot();
  CHECK(check_backup(snapshot));
  snapshot.status.snapshot->phase = SnapshotPhase::kFailed;
  snapshot.status.snapshot->error = {.message = "wrong password"};
  const Status failed = check_backup(snapshot);
  REQUIRE_FALSE(failed);
  CHECK(failed.error().message.contains("wrong password"));
  CHECK(failed.error().message.contains("lvmd.io/retry-requested-at"));
  snapshot.status.snapshot->error->transient = true;
  CHECK(check_backup(snapshot));
}
