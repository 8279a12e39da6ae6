// The client of lvmd-reconciler: calls to lvmd, and waiting for it.
#include <future>
#include <mutex>
#include <thread>

#include "lib/api/reason.hpp"
#include "lib/base/reason.hpp"
#include "lib/client/lvmd_client.hpp"
#include "tests/local/rpc/rig.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd;
using namespace lvmd::contract;
using namespace lvmd::rpc;
using namespace std::chrono_literals;

TEST_CASE("lvmd finishes a call that timed out, and the next attempt finds the result [R-FAIL-8]",
          "[rpc]") {
  STATIC_REQUIRE(client::kCallTimeout == 120s);
  const auto node = start_node();
  fakes::FakeWorker& worker = node->worker("vg_thick");
  const auto service = client::make_lvmd_client(node->socket(), 500ms);
  const client::VolumeName volume{.name = "one", .device_class = "thick"};
  worker.hold();
  // On a busy host a call can expire before the server has it.
  const auto expires_in_worker = [&] {
    const auto late =
        service->create({.volume = volume, .size = {static_cast<std::uint64_t>(kExtent)}});
    REQUIRE_FALSE(late);
    CHECK(late.error().code == Code::kDeadlineExceeded);
    return worker.wait_for_requests(1, 2s);
  };
  REQUIRE(eventually(expires_in_worker));
  worker.release();
  CHECK(eventually([&] {
    const auto found = service->find(volume);
    return found && found->has_value();
  }));
}

TEST_CASE("lvmd reports the volume group of every usable class [R-OBJ-17]", "[rpc]") {
  const auto node = start_node();
  const auto service = client::make_lvmd_client(node->socket());
  const auto groups = [&] {
    const auto classes = service->classes("one");
    REQUIRE(classes.has_value());
    std::vector<std::string> found;
    for (const auto& entry : *classes)
      found.push_back(entry.device_class + " " + entry.volume_group +
                      (entry.has_volume ? " has it" : ""));
    return found;
  };
  using Groups = std::vector<std::string>;
  CHECK(groups() == Groups{"thick vg_thick", "thin vg_thick", "striped vg_striped"});
  REQUIRE(service->create({.volume = {"one", "thin"}, .size = {kExtent}}));
  REQUIRE(service->create({.volume = {"two", "striped"}, .size = {kExtent}}));
  CHECK(groups() == Groups{"thick vg_thick", "thin vg_thick has it", "striped vg_striped"});
}

TEST_CASE("a snapshot is requested with source, access type and size [R-SRC-3]", "[rpc]") {
  const auto node = start_node();
  const auto service = client::make_lvmd_client(node->socket());
  REQUIRE(service->create({.volume = {"origin", "thin"}, .size = {kExtent}}));
  const client::VolumeName clone{.name = "clone", .device_class = "thin"};
  CHECK(service->create_snapshot(clone, "origin", client::AccessType{"rw"}, {2 * kExtent}, {}) ==
        api::Quantity{2 * kExtent});
  const auto found = service->find(clone);
  REQUIRE(found.has_value());
  CHECK(*found == api::Quantity{2 * kExtent});
  const auto wrong = service->create_snapshot({.name = "other", .device_class = "thin"}, "nobody",
                                              client::AccessType{"ro"}, {kExtent}, {});
  REQUIRE_FALSE(wrong);
  CHECK(wrong.error().reason == reason::kSourceNotFound);
}

TEST_CASE("the use of volumes is reported at once, until a stop [R-CSI-2]", "[rpc]") {
  const auto node = start_node();
  const auto service = client::make_volume_use_client(node->socket());
  std::promise<client::VolumeUses> first;
  Status ended;
  std::jthread watching{[&] {
    ended = service->watch([&](const client::VolumeUses& uses) { first.set_value(uses); });
  }};
  auto seen = first.get_future();
  REQUIRE(seen.wait_for(kLimit) == std::future_status::ready);
  CHECK(seen.get() == client::VolumeUses{});
  service->stop();
  watching.join();
  REQUIRE_FALSE(ended);
  CHECK(ended.error().code == Code::kCancelled);
}

TEST_CASE("the client distinguishes UNIMPLEMENTED from an unreachable lvmd [R-CSI-2]", "[rpc]") {
  const auto node = start_node();
  // The read-only socket has no MountService.
  const auto without = client::make_volume_use_client(node->read_only_socket());
  const auto refused = without->watch([](const client::VolumeUses& /*uses*/) {});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kUnimplemented);
  const auto nowhere = client::make_volume_use_client(node->socket() + ".none");
  const auto away = nowhere->watch([](const client::VolumeUses& /*uses*/) {});
  REQUIRE_FALSE(away);
  CHECK(away.error().reason == api::reconciler_reason::kLvmdUnreachable);
}

TEST_CASE("capacity is reported at once and after each change, until a stop [R-CAP-1]", "[rpc]") {
  const auto node = start_node();
  const auto service = client::make_lvmd_client(node->socket());
  std::mutex mutex;
  std::vector<api::Capacity> seen;
  Status ended;
  std::jthread watching{[&] {
    ended = service->watch([&](const api::Capacity& capacity) {
      const std::lock_guard lock{mutex};
      seen.push_back(capacity);
    });
  }};
  const auto newest = [&]() -> std::optional<api::Capacity> {
    const std::lock_guard lock{mutex};
    if (seen.empty()) return std::nullopt;
    return seen.back();
  };
  REQUIRE(eventually([&] { return newest().has_value(); }));
  const api::Capacity before = *newest();
  CHECK(before.classes.size() == 3);
  CHECK(before.classes.at("thick") == before.default_class);
  CHECK(before.space.at("thick").free_bytes == before.default_class);
  CHECK_FALSE(before.space.at("thick").pool.has_value());
  CHECK(before.space.at("thin").pool.value().overprovision_bytes == before.classes.at("thin"));
  REQUIRE(service->create({.volume = {"one", "thick"}, .size = {kExtent}}));
  CHECK(eventually([&] { return newest()->default_class == before.default_class - kExtent; }));
  service->cancel();
  watching.join();
  REQUIRE_FALSE(ended);
  CHECK(ended.error().code == Code::kCancelled);
}

TEST_CASE("an unreachable lvmd is distinguished from a refusal [R-FAIL-9]", "[rpc]") {
  const auto node = start_node();
  const auto service = client::make_lvmd_client(node->socket());
  const auto refused = service->find({.name = "one", .device_class = "absent"});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kUnavailable);
  CHECK(refused.error().reason == reason::kVolumeGroupUnavailable);
  const auto unreachable = client::make_lvmd_client("/nonexistent/lvmd.sock");
  const auto away = unreachable->find({.name = "one", .device_class = "thick"});
  REQUIRE_FALSE(away);
  CHECK(away.error().code == Code::kUnavailable);
  CHECK(away.error().reason == api::reconciler_reason::kLvmdUnreachable);
  CHECK(away.error().message.contains("/nonexistent/lvmd.sock"));
}
