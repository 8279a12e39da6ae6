// The tag that permits a restore to write: set before a mover is requested, replaced before success
// is reported. The cases show a mover's work by its record only.
#include <algorithm>

#include "lib/client/lvmd_client.hpp"
#include "lvmd/model/tags.hpp"
#include "tests/local/rpc/transfer_fixture.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::contract;
using namespace lvmd::rpc;
using namespace std::chrono_literals;

namespace {

const v1::TransferName kRestore = name_of(v1::OPERATION_RESTORE, "r");
constexpr const char* kGroup = "vg_thick";

class RestoreFixture : public TransferFixture {
 public:
  // The volume's restore tags.
  [[nodiscard]] std::vector<std::string> restore_tags(const std::string& name = "source") {
    std::vector<std::string> restore_tags;
    by_hand([&](fakes::FakeGroup& group) {
      for (const std::string& tag : group.group().find(name)->tags)
        if (model::private_key(tag).starts_with("restore")) restore_tags.push_back(tag);
    });
    return restore_tags;
  }
  void set_blank(bool blank) {
    by_hand([blank](fakes::FakeGroup& group) { group.set_blank("source", blank); });
  }
  // Returns when the server has the tag in its model. A caller's tag is set as well, because the
  // server does not show restore tags.
  void add_tag(const std::string& tag) {
    by_hand([&tag](fakes::FakeGroup& group) {
      internal::WorkerRequest request;
      request.mutable_tags()->set_name("source");
      request.mutable_tags()->set_device_class("thin");
      request.mutable_tags()->add_add(tag);
      request.mutable_tags()->add_add("marked");
      REQUIRE(group.apply(request));
    });
    REQUIRE(eventually([this] {
      const auto listed = client.list("thin");
      return listed.ok() && std::ranges::any_of(listed.response.volumes(), [](const auto& volume) {
               return volume.name() == "source" && std::ranges::count(volume.tags(), "marked") == 1;
             });
    }));
  }
  // The restore state in the job of the last start.
  [[nodiscard]] internal::RestoreState job_mark() const {
    const auto requests = node->movers().requests();
    REQUIRE_FALSE(requests.empty());
    return requests.back().start().restore_state();
  }
  [[nodiscard]] v1::Transfer shown() {
    const auto got = client.transfer(kRestore);
    REQUIRE(got.ok());
    return got.response;
  }
  [[nodiscard]] bool succeeds() {
    return eventually([this] { return shown().phase() == v1::PHASE_SUCCEEDED; });
  }

 private:
  template <typename Change>
  void by_hand(Change change) {
    REQUIRE(node->by_hand(kGroup, change));
  }
};

}  // namespace

TEST_CASE("a blank volume is tagged before a mover is requested [P-XFER-21]", "[rpc]") {
  RestoreFixture fixture;
  fixture.node->worker(kGroup).hold();
  auto begun = begin([&] { return fixture.client.start_restore(restore_request()); });
  REQUIRE(fixture.node->worker(kGroup).wait_for_requests(3, kLimit));
  CHECK(fixture.node->movers().requests().empty());
  fixture.node->worker(kGroup).release();
  REQUIRE(begun.get().ok());
  CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restore=r"});
  CHECK(fixture.job_mark() == internal::RESTORE_STATE_BEGUN);
  CHECK(fixture.node->movers().requests().back().start().device().uuid().starts_with("LVM-"));
}

TEST_CASE("a volume is created with the tag of its restore, in one command [P-XFER-25]", "[rpc]") {
  RestoreFixture fixture;
  const auto service = client::make_lvmd_client(fixture.node->socket());
  const auto before = fixture.node->worker(kGroup).requests();
  const client::VolumeName volume{.name = "new", .device_class = "thick"};
  REQUIRE(service->create(
      {.volume = volume, .size = {2 * kExtent}, .owner = "kube/1", .restore = "r"}));
  CHECK(fixture.node->worker(kGroup).requests() == before + 1);
  CHECK(fixture.restore_tags("new") == std::vector<std::string>{"lvmd.v1:restore=r"});
  auto request = restore_request();
  request.set_name("new");
  request.set_device_class("thick");
  REQUIRE(fixture.client.start_restore(request).ok());
  CHECK(fixture.restore_tags("new") == std::vector<std::string>{"lvmd.v1:restore=r"});
  CHECK(fixture.job_mark() == internal::RESTORE_STATE_BEGUN);
  // Repeated, and for another restore: an existing volume is not changed.
  CHECK(service->create(
      {.volume = volume, .size = {2 * kExtent}, .owner = "kube/1", .restore = "other"}));
  CHECK(fixture.restore_tags("new") == std::vector<std::string>{"lvmd.v1:restore=r"});
}

TEST_CASE("CreateLV rejects an invalid restore id [P-XFER-1, P-XFER-25]", "[rpc]") {
  RestoreFixture fixture;
  const auto service = client::make_lvmd_client(fixture.node->socket());
  for (const char* const id : {"two words", "a/b", ".a"}) {
    const auto made =
        service->create({.volume = {"new", "thick"}, .size = {kExtent}, .restore = id});
    REQUIRE_FALSE(made);
    CHECK(made.error().code == Code::kInvalidArgument);
    CHECK(made.error().message.contains("lvmd-restore"));
  }
}

TEST_CASE("success is reported when the tag is replaced, RUNNING until then [P-XFER-23]", "[rpc]") {
  RestoreFixture fixture;
  REQUIRE(fixture.client.start_restore(restore_request()).ok());
  REQUIRE(fixture.node->movers().run(key_of(kRestore)));
  fixture.node->worker(kGroup).hold();
  fixture.end(kRestore, v1::PHASE_SUCCEEDED);
  REQUIRE(fixture.node->worker(kGroup).wait_for_requests(4, kLimit));
  CHECK(fixture.shown().phase() == v1::PHASE_RUNNING);
  CHECK(fixture.shown().step() == "completing");
  CHECK_FALSE(fixture.shown().has_completion_time());
  CHECK(fixture.client.transfers().response.transfers(0).phase() == v1::PHASE_RUNNING);
  // Neither a repetition nor a cancellation changes it.
  CHECK(fixture.client.start_restore(restore_request()).response.phase() == v1::PHASE_RUNNING);
  CHECK(fixture.client.cancel_transfer(kRestore).response.phase() == v1::PHASE_RUNNING);
  CHECK(fixture.node->movers().requests().size() == 1);
  fixture.node->worker(kGroup).release();
  CHECK(fixture.succeeds());
  CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restored=r"});
  CHECK(fixture.shown().has_completion_time());
  CHECK(fixture.shown().step().empty());
}

TEST_CASE(
    "a tag that can't be replaced is retried, and does not count as a running mover [P-XFER-23]",
    "[rpc]") {
  RestoreFixture fixture;
  REQUIRE(fixture.client.start_restore(restore_request()).ok());
  SECTION("LVM refuses") {
    fixture.node->worker(kGroup).fail_next(make_error(Code::kInternal, "no"));
    fixture.end(kRestore, v1::PHASE_SUCCEEDED);
    CHECK(fixture.succeeds());
  }
  SECTION("the group is unavailable") {
    REQUIRE(fixture.node->set_trouble(kGroup, make_error(Code::kUnavailable, "away")));
    REQUIRE(eventually([&] { return !fixture.client.list("thin").ok(); }));
    fixture.end(kRestore, v1::PHASE_SUCCEEDED);
    std::this_thread::sleep_for(1500ms);
    CHECK(fixture.shown().phase() == v1::PHASE_RUNNING);
    CHECK(fixture.client.delete_backup(delete_request("one")).ok());
    CHECK(fixture.client.delete_backup(delete_request("two")).ok());
    REQUIRE(fixture.node->set_trouble(kGroup, std::nullopt));
    CHECK(fixture.succeeds());
  }
  CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restored=r"});
}

TEST_CASE("a volume that was removed meanwhile does not prevent the end of its restore [P-XFER-23]",
          "[rpc]") {
  RestoreFixture fixture;
  REQUIRE(fixture.client.start_restore(restore_request()).ok());
  REQUIRE(fixture.client.remove(remove_request("thin", "source")).ok());
  fixture.end(kRestore, v1::PHASE_SUCCEEDED);
  CHECK(fixture.succeeds());
}

TEST_CASE("a restore that failed or was cancelled is started again on its volume [P-XFER-21]",
          "[rpc]") {
  RestoreFixture fixture;
  REQUIRE(fixture.client.start_restore(restore_request()).ok());
  fixture.set_blank(false);
  fixture.end(kRestore, GENERATE(v1::PHASE_FAILED, v1::PHASE_CANCELLED));
  CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restore=r"});
  const auto again = fixture.client.start_restore(restore_request());
  REQUIRE(again.ok());
  CHECK(again.response.attempt() == 2);
  CHECK(fixture.job_mark() == internal::RESTORE_STATE_BEGUN);
}

TEST_CASE("a volume that is neither blank nor tagged is not tagged [P-XFER-22]", "[rpc]") {
  RestoreFixture fixture;
  fixture.set_blank(false);
  REQUIRE(fixture.client.start_restore(restore_request()).ok());
  CHECK(fixture.job_mark() == internal::RESTORE_STATE_NONE);
  CHECK(fixture.restore_tags().empty());
  fixture.end(kRestore, v1::PHASE_SUCCEEDED);
  CHECK(fixture.succeeds());
  CHECK(fixture.restore_tags().empty());
}

TEST_CASE("the mover learns of a completed restore from the volume's tag [P-XFER-22]", "[rpc]") {
  RestoreFixture fixture;
  fixture.add_tag("lvmd.v1:restored=r");
  SECTION("the volume is no longer blank") {
    fixture.set_blank(false);
    REQUIRE(fixture.client.start_restore(restore_request()).ok());
    CHECK(fixture.job_mark() == internal::RESTORE_STATE_COMPLETED);
    CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restored=r"});
  }
  SECTION("another restore") {
    fixture.set_blank(false);
    REQUIRE(fixture.client.start_restore(restore_request("other")).ok());
    CHECK(fixture.job_mark() == internal::RESTORE_STATE_NONE);
    CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restored=r"});
  }
  SECTION("the volume is blank again") {
    REQUIRE(fixture.client.start_restore(restore_request("other")).ok());
    CHECK(fixture.job_mark() == internal::RESTORE_STATE_BEGUN);
    CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restore=other"});
  }
}

TEST_CASE("the tag of another restore leads to a refusal that names it [P-XFER-21, P-TAG-6]",
          "[rpc]") {
  RestoreFixture fixture;
  fixture.add_tag("lvmd.v1:restore=monday");
  const auto refused = fixture.client.start_restore(restore_request());
  CHECK(refused.code == Code::kFailedPrecondition);
  CHECK(refused.reason == "MARK_DIFFERS");
  INFO(refused.message);
  CHECK(refused.says("restore \"monday\" has begun on volume source"));
  CHECK(fixture.node->movers().requests().empty());
  CHECK(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restore=monday"});
  CHECK(fixture.client.transfer(kRestore).code == Code::kNotFound);
}

TEST_CASE("without a worker no restore starts [P-XFER-21]", "[rpc]") {
  RestoreFixture fixture;
  fixture.node->worker(kGroup).die();
  const auto refused = fixture.client.start_restore(restore_request());
  CHECK(refused.code == Code::kUnavailable);
  CHECK(refused.reason == "WORKER_GONE");
  CHECK(fixture.node->movers().requests().empty());
  REQUIRE(fixture.node->restart_worker(kGroup));
  CHECK(eventually([&] { return fixture.client.start_restore(restore_request()).ok(); }));
}

TEST_CASE(
    "restore tags are in no answer, and a tagged volume still matches its request [P-TAG-3, "
    "P-IDEM-3]",
    "[rpc]") {
  RestoreFixture fixture;
  REQUIRE(fixture.client.start_restore(restore_request()).ok());
  REQUIRE(fixture.restore_tags() == std::vector<std::string>{"lvmd.v1:restore=r"});
  const auto repeated = fixture.client.create(create_request("thin", "source", kExtent));
  REQUIRE(repeated.ok());
  CHECK(repeated.response.volume().tags().empty());
}
