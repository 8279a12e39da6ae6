// How transfers start, join, are refused and end. The cases show a mover's work by its record only.
#include <algorithm>
#include <fstream>
#include <sstream>

#include "lvmd/transfers/record/record_files.hpp"
#include "tests/local/rpc/transfer_fixture.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::contract;
using namespace lvmd::rpc;
using namespace std::chrono_literals;

namespace {

template <typename Answer>
void check_refused(const Answer& answer, Code code, std::string_view reason,
                   std::string_view text) {
  INFO(answer.message);
  CHECK(answer.code == code);
  CHECK(answer.reason == reason);
  CHECK(answer.says(text));
}

}  // namespace

TEST_CASE("a backup is answered when its mover has been started [P-XFER-1]", "[rpc]") {
  const TransferFixture fixture;
  Client client{fixture.node->socket()};
  const auto begun = client.start_backup(backup_request());
  REQUIRE(begun.ok());
  CHECK(begun.response.phase() == v1::PHASE_PENDING);
  CHECK(begun.response.volume_group() == "vg_thick");
  CHECK(begun.response.name() == "snap");
  CHECK(begun.response.repository() == "s3:https://storage.example/bucket");
  CHECK(begun.response.attempt() == 1);
  const auto requests = fixture.node->movers().requests();
  REQUIRE(requests.size() == 1);
  const internal::MoverJob& job = requests[0].start();
  CHECK(job.operation() == v1::OPERATION_BACKUP);
  CHECK(job.device().major() == 253);
  CHECK(job.device().minor() != 0);
  CHECK(job.device().snapshot());
  CHECK_FALSE(job.device().writable());
  CHECK(job.credentials().secret_access_key() == kSecret);
  CHECK_FALSE(job.has_settings());
}

TEST_CASE("restores and deletions are started in the same way [P-XFER-1]", "[rpc]") {
  TransferFixture fixture;
  const auto restore = fixture.client.start_restore(restore_request());
  REQUIRE(restore.ok());
  CHECK(restore.response.operation() == v1::OPERATION_RESTORE);
  const auto deletion = fixture.client.delete_backup(delete_request());
  REQUIRE(deletion.ok());
  CHECK(deletion.response.operation() == v1::OPERATION_DELETE);
  const auto listed = fixture.client.transfers();
  REQUIRE(listed.ok());
  REQUIRE(listed.response.transfers_size() == 2);
  CHECK(listed.response.transfers(0).id() == "r");
  CHECK(listed.response.transfers(1).id() == "d");
}

TEST_CASE(
    "invalid arguments are refused with field and reason, before anything runs [P-XFER-1, "
    "P-XFER-18]",
    "[rpc]") {
  TransferFixture fixture;
  auto request = backup_request(".b");
  check_refused(fixture.client.start_backup(request), Code::kInvalidArgument, "INVALID_NAME", "id");
  request = backup_request("b", "a/b");
  check_refused(fixture.client.start_backup(request), Code::kInvalidArgument, "INVALID_NAME",
                "a/b");
  request = backup_request();
  request.set_device_class("none");
  check_refused(fixture.client.start_backup(request), Code::kNotFound, "UNKNOWN_DEVICE_CLASS",
                "none");
  request = backup_request();
  request.mutable_repository()->set_location("rest:https://user:word@storage.example/");
  check_refused(fixture.client.start_backup(request), Code::kInvalidArgument, "INVALID_TRANSFER",
                "repository.location");
  request.mutable_repository()->set_location("/etc");
  check_refused(fixture.client.start_backup(request), Code::kInvalidArgument, "INVALID_TRANSFER",
                "/srv/repositories");
  request = backup_request();
  request.clear_credentials();
  check_refused(fixture.client.start_backup(request), Code::kInvalidArgument, "INVALID_TRANSFER",
                "credentials.password");
  request = backup_request();
  request.set_mode(static_cast<v1::Mode>(9));
  check_refused(fixture.client.start_backup(request), Code::kInvalidArgument, "INVALID_TRANSFER",
                "mode");
  auto restore = restore_request();
  restore.clear_backup_id();
  check_refused(fixture.client.start_restore(restore), Code::kInvalidArgument, "INVALID_TRANSFER",
                "snapshot_id");
  check_refused(fixture.client.transfer(name_of(v1::OPERATION_UNSPECIFIED, "b")),
                Code::kInvalidArgument, "INVALID_NAME", "operation");
  const auto watched =
      fixture.client.watch_transfer(name_of(v1::OPERATION_BACKUP, ".b"))->end(kLimit);
  REQUIRE(watched);
  check_refused(*watched, Code::kInvalidArgument, "INVALID_NAME", ".b");
  CHECK(fixture.node->movers().requests().empty());
}

TEST_CASE("a volume that can't be backed up or restored to is refused [P-XFER-7]", "[rpc]") {
  TransferFixture fixture;
  check_refused(fixture.client.start_backup(backup_request("b", "missing")), Code::kNotFound,
                "VOLUME_NOT_FOUND", "missing");
  check_refused(fixture.client.start_backup(backup_request("b", "source")),
                Code::kFailedPrecondition, "VOLUME_WRITABLE", "create a read-only snapshot");
  check_refused(fixture.client.start_restore(restore_request("r", "snap")),
                Code::kFailedPrecondition, "VOLUME_READ_ONLY", "read-only");
  CHECK(fixture.node->movers().requests().empty());
}

TEST_CASE("a repeated request gets the same transfer, running or succeeded [P-XFER-1]", "[rpc]") {
  TransferFixture fixture;
  fixture.run_backup();
  const auto running = fixture.client.start_backup(backup_request());
  REQUIRE(running.ok());
  CHECK(running.response.phase() == v1::PHASE_RUNNING);
  fixture.end(kBackup, v1::PHASE_SUCCEEDED);
  // The snapshot may have been removed by then, and credentials may differ.
  REQUIRE(fixture.client.remove(remove_request("thin", "snap")).ok());
  auto request = backup_request();
  request.mutable_credentials()->set_password("another");
  const auto succeeded = fixture.client.start_backup(request);
  REQUIRE(succeeded.ok());
  CHECK(succeeded.response.phase() == v1::PHASE_SUCCEEDED);
  CHECK(fixture.node->movers().requests().size() == 1);
}

TEST_CASE(
    "another request under the same name is ALREADY_EXISTS while it runs or after it "
    "succeeded [P-XFER-1]",
    "[rpc]") {
  TransferFixture fixture;
  REQUIRE(fixture.client.start_backup(backup_request()).ok());
  auto other = backup_request();
  other.set_verify(true);
  check_refused(fixture.client.start_backup(other), Code::kAlreadyExists, "TRANSFER_DIFFERS",
                "\"b\"");
  fixture.end(kBackup, v1::PHASE_SUCCEEDED);
  check_refused(fixture.client.start_backup(other), Code::kAlreadyExists, "TRANSFER_DIFFERS",
                "use another id");
  // The same id of another operation is another transfer.
  CHECK(fixture.client.start_restore(restore_request("b")).ok());
}

TEST_CASE("after FAILED or CANCELLED a transfer starts again as another attempt [P-XFER-1]",
          "[rpc]") {
  TransferFixture fixture;
  REQUIRE(fixture.client.start_backup(backup_request()).ok());
  fixture.end(kBackup, v1::PHASE_FAILED);
  auto other = backup_request();
  other.set_verify(true);
  const auto again = fixture.client.start_backup(other);
  REQUIRE(again.ok());
  CHECK(again.response.phase() == v1::PHASE_PENDING);
  CHECK(again.response.attempt() == 2);
  CHECK_FALSE(again.response.has_error());
}

TEST_CASE("identical concurrent requests are one transfer, a different one is refused [P-XFER-1]",
          "[rpc]") {
  TransferFixture fixture;
  Client second{fixture.node->socket()};
  auto one = fixture.hold_backup();
  auto other = begin([&] { return second.start_backup(backup_request()); });
  auto different = backup_request();
  different.set_verify(true);
  check_refused(Client{fixture.node->socket()}.start_backup(different), Code::kAlreadyExists,
                "TRANSFER_DIFFERS", "\"b\"");
  fixture.node->movers().release();
  CHECK(one.get().ok());
  CHECK(other.get().ok());
  CHECK(fixture.node->movers().requests().size() == 1);
}

TEST_CASE("a check has no volume, and its arguments are checked [P-XFER-20]", "[rpc]") {
  TransferFixture fixture;
  const auto begun = fixture.client.start_check(check_request());
  REQUIRE(begun.ok());
  CHECK(begun.response.operation() == v1::OPERATION_CHECK);
  CHECK(begun.response.repository() == "/srv/repositories/a");
  CHECK(begun.response.name().empty());
  const auto requests = fixture.node->movers().requests();
  REQUIRE(requests.size() == 1);
  CHECK_FALSE(requests[0].start().has_device());
  auto wrong = check_request("wrong");
  wrong.mutable_repository()->set_location("/etc");
  check_refused(fixture.client.start_check(wrong), Code::kInvalidArgument, "INVALID_TRANSFER",
                "/srv/repositories");
  wrong = check_request("-c");
  check_refused(fixture.client.start_check(wrong), Code::kInvalidArgument, "INVALID_NAME", "id");
  CHECK(fixture.node->movers().requests().size() == 1);
}

TEST_CASE("a check that has succeeded is started again, one that runs is joined [P-XFER-20]",
          "[rpc]") {
  TransferFixture fixture;
  const v1::TransferName check = name_of(v1::OPERATION_CHECK, "c");
  REQUIRE(fixture.client.start_check(check_request()).ok());
  REQUIRE(fixture.node->movers().run(key_of(check)));
  CHECK(fixture.client.start_check(check_request()).response.phase() == v1::PHASE_RUNNING);
  auto other = check_request();
  other.mutable_repository()->set_location("/srv/repositories/b");
  check_refused(fixture.client.start_check(other), Code::kAlreadyExists, "TRANSFER_DIFFERS",
                "\"c\"");
  CHECK(fixture.node->movers().requests().size() == 1);
  fixture.end(check, v1::PHASE_SUCCEEDED);
  const auto again = fixture.client.start_check(other);
  REQUIRE(again.ok());
  CHECK(again.response.phase() == v1::PHASE_PENDING);
  CHECK(again.response.attempt() == 2);
  CHECK(again.response.repository() == "/srv/repositories/b");
}

TEST_CASE("a transfer above max-running is refused, and starts nothing [P-XFER-16]", "[rpc]") {
  TransferFixture fixture;
  REQUIRE(fixture.client.start_backup(backup_request("one")).ok());
  REQUIRE(fixture.client.start_backup(backup_request("two")).ok());
  check_refused(fixture.client.start_backup(backup_request("three")), Code::kResourceExhausted,
                "TOO_MANY_TRANSFERS", "max-running");
  CHECK(fixture.client.transfer(name_of(v1::OPERATION_BACKUP, "three")).code == Code::kNotFound);
  fixture.end(name_of(v1::OPERATION_BACKUP, "one"), v1::PHASE_SUCCEEDED);
  CHECK(eventually([&] { return fixture.client.start_backup(backup_request("three")).ok(); }));
}

TEST_CASE("a start returns the supervisor's error if the mover cannot start [P-XFER-1]", "[rpc]") {
  TransferFixture fixture;
  fixture.node->movers().refuse_with(
      make_error(Code::kUnavailable, "the mover was not started").because("MOVER_NOT_STARTED"));
  check_refused(fixture.client.start_backup(backup_request()), Code::kUnavailable,
                "MOVER_NOT_STARTED", "was not started");
  fixture.node->movers().refuse_with(std::nullopt);
  CHECK(fixture.client.start_backup(backup_request()).ok());
}

TEST_CASE(
    "without a suitable restic nothing is started, and the message says what to do [P-XFER-17]",
    "[rpc]") {
  TransferFixture fixture{start_node_with_restic("/usr/bin/restic is restic 0.14.0, get one")};
  check_refused(fixture.client.start_backup(backup_request()), Code::kFailedPrecondition,
                "RESTIC_UNUSABLE", "restic 0.14.0, get one");
  check_refused(fixture.client.delete_backup(delete_request()), Code::kFailedPrecondition,
                "RESTIC_UNUSABLE", "restic 0.14.0");
  CHECK(fixture.node->movers().requests().empty());
}

TEST_CASE("until restic's version is known, a start is UNAVAILABLE [P-XFER-17]", "[rpc]") {
  TransferFixture fixture{start_node_with_restic(std::nullopt)};
  check_refused(fixture.client.start_backup(backup_request()), Code::kUnavailable,
                "RESTIC_UNUSABLE", "try again");
  REQUIRE(fixture.node->send_restic(""));
  CHECK(eventually([&] { return fixture.client.start_backup(backup_request()).ok(); }));
}

TEST_CASE("a cancelled transfer is CANCELLED; an ended one does not change [P-XFER-15]", "[rpc]") {
  TransferFixture fixture;
  fixture.run_backup();
  const auto cancelled = fixture.client.cancel_transfer(kBackup);
  REQUIRE(cancelled.ok());
  CHECK(cancelled.response.phase() == v1::PHASE_CANCELLED);
  CHECK(fixture.node->movers().requests().size() == 2);
  CHECK(fixture.client.cancel_transfer(kBackup).response.phase() == v1::PHASE_CANCELLED);
  CHECK(fixture.node->movers().requests().size() == 2);
}

TEST_CASE("an unknown transfer is NOT_FOUND, and the error names it [P-XFER-2]", "[rpc]") {
  TransferFixture fixture;
  check_refused(fixture.client.transfer(kBackup), Code::kNotFound, "TRANSFER_NOT_FOUND", "\"b\"");
  check_refused(fixture.client.cancel_transfer(kBackup), Code::kNotFound, "TRANSFER_NOT_FOUND",
                "\"b\"");
  const auto end = fixture.client.watch_transfer(kBackup)->end(kLimit);
  REQUIRE(end);
  check_refused(*end, Code::kNotFound, "TRANSFER_NOT_FOUND", "\"b\"");
}

TEST_CASE("TransferService is on the full socket only, and reflection describes it", "[rpc]") {
  const TransferFixture fixture;
  Client reader{fixture.node->read_only_socket()};
  CHECK(reader.transfers().code == Code::kUnimplemented);
  CHECK(reader.start_backup(backup_request()).code == Code::kUnimplemented);
  Client client{fixture.node->socket()};
  CHECK(client.reflection_describes("lvmd.v1.TransferService"));
  const std::string name = "lvmd.v1.TransferService";
  CHECK(std::ranges::count(client.reflected_services().response, name) == 1);
  CHECK(!std::ranges::contains(reader.reflected_services().response, name));
}

TEST_CASE("no credential is in the log, an answer or a file [P-XFER-5]", "[rpc]") {
  TransferFixture fixture;
  std::string answers;
  const auto keep = [&answers](const auto& answer) {
    answers += answer.message + answer.response.SerializeAsString();
  };
  keep(fixture.client.start_backup(backup_request()));
  keep(fixture.client.start_backup(backup_request("b", "source")));
  auto wrong = backup_request("wrong");
  wrong.mutable_repository()->set_location("rest:https://u:" + std::string{kSecret} + "@host/");
  keep(fixture.client.start_backup(wrong));
  wrong = backup_request("wrong");
  wrong.mutable_credentials()->set_rest_password(std::string{kSecret} + "\n");
  keep(fixture.client.start_backup(wrong));
  fixture.node->movers().refuse_with(make_error(Code::kUnavailable, "no"));
  keep(fixture.client.start_restore(restore_request()));
  keep(fixture.client.transfers());
  CHECK(answers.contains("storage.example"));
  CHECK_FALSE(answers.contains(kSecret));
  const std::string log = fixture.node->log();
  CHECK(log.contains("StartBackup vg_thick/snap (backup b)"));
  CHECK_FALSE(log.contains(kSecret));
  std::ostringstream records;
  records << std::ifstream{fixture.node->movers().directory() + "/backup-b"}.rdbuf();
  CHECK(records.str().contains("snap"));
  CHECK_FALSE(records.str().contains(kSecret));
}
