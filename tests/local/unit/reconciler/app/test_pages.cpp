#include <string>

#include "reconciler/app/metrics.hpp"
#include "reconciler/app/object_tracker.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::reconciler;

TEST_CASE("readyz needs the objects and lvmd's capacity, healthz needs nothing [R-SERVE-3]",
          "[reconciler][serve]") {
  bool store = false;
  bool daemon = false;
  const http::Pages made = make_pages({.is_store_ready = [&] { return store; },
                                       .is_lvmd_connected = [&] { return daemon; },
                                       .metrics = [] { return std::string{"x 1\n"}; },
                                       .orphans = [] { return std::string{"y\n"}; }});
  const auto page = [&](const char* path) { return made.at(path)(); };
  CHECK(page("/healthz").is_ok);
  CHECK_FALSE(page("/readyz").is_ok);
  CHECK(page("/readyz").text.contains("lvmd does not report its capacity"));
  store = true;
  CHECK_FALSE(page("/readyz").is_ok);
  daemon = true;
  CHECK(page("/readyz").is_ok);
  CHECK(page("/metrics").text == "x 1\n");
  CHECK(page("/orphans").text == "y\n");
  CHECK(page("/ledger").text == "y\n");
}

TEST_CASE("metrics have controller-runtime's names, and objects by phase [R-SERVE-4]",
          "[reconciler][serve]") {
  using namespace lvmd::reconciler;
  lvmd::reconciler::Metrics metrics;
  metrics.reconciled(true, std::chrono::milliseconds{7});
  metrics.reconciled(false, std::chrono::milliseconds{7});
  metrics.reconciled(false, std::chrono::milliseconds{7});
  metrics.volume_provisioned(std::chrono::milliseconds{70});
  const std::string text =
      metrics.text({.phases = {{Phase::kReady, 3}, {Phase::kFailed, 0}},
                    .comparison = OrphanDetector::Counts{.orphans = 2, .missing = 1},
                    .capacity = Capacity{},
                    .is_store_ready = true});
  CHECK(
      text.contains("controller_runtime_reconcile_total{controller=\"logicalvolume\","
                    "result=\"error\"} 2"));
  CHECK(
      text.contains("controller_runtime_reconcile_time_seconds_count"
                    "{controller=\"logicalvolume\"} 3"));
  CHECK(text.contains("lvmd_reconciler_volumes{phase=\"Ready\"} 3\n"));
  CHECK(text.contains("lvmd_reconciler_volumes{phase=\"Failed\"} 0\n"));
  CHECK(text.contains("lvmd_reconciler_provisioning_seconds_bucket{le=\"0.1\"} 1\n"));
  CHECK(text.contains("lvmd_reconciler_orphaned_volumes 2\n"));
  CHECK(text.contains("lvmd_reconciler_missing_volumes 1\n"));
  CHECK_FALSE(metrics.text({.capacity = Capacity{}}).contains("orphaned"));
  CHECK(text.contains("lvmd_reconciler_store_ready 1\n"));
  CHECK(text.contains("lvmd_reconciler_lvmd_connected 1\n"));
}

TEST_CASE("classes and groups have metrics only while lvmd is reachable [R-SERVE-5..7]",
          "[reconciler][serve]") {
  Readings now{.node = "n1", .comparison = OrphanDetector::Counts{}, .capacity = Capacity{}};
  now.capacity->space["ssd"] = {.size_bytes = 100, .free_bytes = 30};
  now.capacity->space["thin"] = {.size_bytes = 100,
                                 .free_bytes = 40,
                                 .pool = PoolSpace{.size_bytes = 50,
                                                   .overprovision_bytes = 200,
                                                   .data_percent = 12.5,
                                                   .metadata_percent = 3}};
  now.comparison->groups = {{"vg0", {.is_serving = true, .degraded_volumes = 2}}, {"vg1", {}}};
  const lvmd::reconciler::Metrics metrics;
  const std::string text = metrics.text(now);
  for (const std::string line : {
           R"(topolvm_volumegroup_size_bytes{device_class="ssd",node="n1"} 100)",
           R"(topolvm_volumegroup_available_bytes{device_class="ssd",node="n1"} 30)",
           R"(topolvm_volumegroup_available_bytes{device_class="thin",node="n1"} 40)",
           R"(topolvm_thinpool_size_bytes{device_class="thin",node="n1"} 50)",
           R"(topolvm_thinpool_overprovisioned_available{device_class="thin",node="n1"} 200)",
           R"(topolvm_thinpool_data_percent{device_class="thin",node="n1"} 12.5)",
           R"(topolvm_thinpool_metadata_percent{device_class="thin",node="n1"} 3)",
           R"(lvmd_reconciler_volume_group_healthy{volume_group="vg0"} 1)",
           R"(lvmd_reconciler_volume_group_healthy{volume_group="vg1"} 0)",
           R"(lvmd_reconciler_degraded_volumes{volume_group="vg0"} 2)",
       })
    CHECK(text.contains(line + "\n"));
  CHECK_FALSE(text.contains(R"(percent{device_class="ssd")"));
  // Prometheus rejects a page that describes a metric twice.
  const std::string type = "# TYPE topolvm_volumegroup_size_bytes gauge";
  CHECK(text.find(type) == text.rfind(type));

  now.capacity.reset();
  const std::string without = metrics.text(now);
  CHECK(without.contains("lvmd_reconciler_lvmd_connected 0\n"));
  for (const char* const stale : {"topolvm_", "volume_group", "orphaned"})
    CHECK_FALSE(without.contains(stale));
}

TEST_CASE("objects are counted by the phase of their backup or restore [R-SERVE-8]",
          "[reconciler][serve]") {
  ObjectTracker tracker;
  LogicalVolume object{.key = {.name = "a"}};
  object.status.snapshot =
      SnapshotStatus{.phase = SnapshotPhase::kFailed, .version = std::string{kBackupFormatVersion}};
  tracker.save({.seen = object});
  object.key.name = "b";
  object.status.snapshot->version = "of another operator";
  tracker.save({.seen = object});
  tracker.save({.seen = {.key = {.name = "c"}}});
  const std::string text = lvmd::reconciler::Metrics{}.text({.transfers = tracker.transfers()});
  CHECK(text.contains("lvmd_reconciler_transfers{operation=\"Backup\",phase=\"Failed\"} 1\n"));
  CHECK(text.contains("lvmd_reconciler_transfers{operation=\"Backup\",phase=\"Pending\"} 0\n"));
  CHECK(text.contains("lvmd_reconciler_transfers{operation=\"Restore\",phase=\"Failed\"} 0\n"));
}

TEST_CASE("objects are counted by csiStatus while lvmd has a CSI driver [R-CSI-8]",
          "[reconciler][serve]") {
  using namespace lvmd::reconciler;
  ObjectTracker tracker;
  LogicalVolume object{.key = {.name = "a"}};
  object.status.csi = CsiStatus{.state = "Published"};
  tracker.save({.seen = object});
  object.key.name = "b";
  tracker.save({.seen = object});
  object.key.name = "c";
  object.status.csi = CsiStatus{.state = "of another writer"};
  tracker.save({.seen = object});
  const lvmd::reconciler::Metrics metrics;
  const std::string text = metrics.text({.csi_states = tracker.csi_states()});
  CHECK(text.contains("lvmd_reconciler_csi_volumes{state=\"Published\"} 2\n"));
  CHECK(text.contains("lvmd_reconciler_csi_volumes{state=\"Resized\"} 0\n"));
  CHECK_FALSE(text.contains("another writer"));
  CHECK_FALSE(metrics.text({}).contains("csi"));
}

TEST_CASE("an object's phase follows from its status [R-SERVE-4]", "[reconciler][plan]") {
  using namespace lvmd::reconciler;
  LogicalVolume volume;
  CHECK(phase_of(volume) == Phase::kPending);
  volume.status.message = "no space";
  CHECK(phase_of(volume) == Phase::kFailed);
  volume.status = {.volume_id = "uid"};
  CHECK(phase_of(volume) == Phase::kReady);
  volume.removal_wanted = true;
  CHECK(phase_of(volume) == Phase::kDeleting);
}
