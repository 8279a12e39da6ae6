#include "csi_controller/service/waiter.hpp"
#include "tests/local/unit/csi_controller/service/sample_objects.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::controller;
using namespace lvmd::controller::test;
using api::LogicalVolume;
using api::make_condition;
using api::Quantity;

namespace {

// An object without a volume.
LogicalVolume requested() {
  LogicalVolume object = sample_volume();
  object.status = {};
  return object;
}

LogicalVolume failed(LogicalVolume object, Code code, const char* reason) {
  object.status.code = static_cast<std::uint32_t>(code);
  object.status.message = "it did not work";
  object.status.observed_generation = object.generation;
  api::set_condition(object.status.conditions,
                     make_condition("Ready", "False", reason, "it did not work"));
  return object;
}

// "pending", "OK" or the name of the code.
std::string text_of(const RequestOutcome& verdict) {
  if (!verdict) return "pending";
  return *verdict ? "OK" : std::string{to_string(verdict->error().code)};
}

std::string creation(const LogicalVolume& object) { return text_of(creation_outcome(object)); }

}  // namespace

TEST_CASE("a volume is created once its object has volumeID [C-WAIT-1]", "[csi][controller]") {
  CHECK(creation(requested()) == "pending");
  CHECK(creation(sample_volume()) == "OK");
  const LogicalVolume later_failure =
      failed(sample_volume(), Code::kResourceExhausted, "NotEnoughSpace");
  CHECK(creation(later_failure) == "OK");
}

TEST_CASE("a creation has failed once the status has a code [C-WAIT-3]", "[csi][controller]") {
  LogicalVolume object = failed(requested(), Code::kResourceExhausted, "NotEnoughSpace");
  CHECK(creation(object) == "RESOURCE_EXHAUSTED");
  CHECK(creation_outcome(object)->error().message ==
        "LogicalVolume pvc-1 on node n1: it did not work");
  CHECK(creation(failed(requested(), Code::kInvalidArgument, "Any")) == "INVALID_ARGUMENT");
  CHECK(creation(failed(requested(), Code::kUnimplemented, "ThickSnapshot")) ==
        "FAILED_PRECONDITION");
  object.status.code = 99;
  CHECK(creation(object) == "INTERNAL");
  // TopoLVM's node controller writes no generation.
  object.status.observed_generation = 0;
  CHECK(creation(object) == "INTERNAL");
}

TEST_CASE("a class that the node lacks is RESOURCE_EXHAUSTED [C-WAIT-3]", "[csi][controller]") {
  LogicalVolume object = failed(requested(), Code::kNotFound, "UnknownDeviceClass");
  CHECK(creation(object) == "RESOURCE_EXHAUSTED");
  object.spec.source = "snapshot-1";
  CHECK(creation(object) == "RESOURCE_EXHAUSTED");
  CHECK(creation(failed(object, Code::kNotFound, "NoSourceObject")) == "NOT_FOUND");
}

TEST_CASE("a request ignores a failure of an earlier generation [C-WAIT-4]", "[csi][controller]") {
  LogicalVolume object = failed(requested(), Code::kInternal, "LvmFailed");
  object.generation = 2;
  CHECK(creation(object) == "pending");
}

TEST_CASE("a volume has grown once currentSize reaches the request [C-WAIT-1]",
          "[csi][controller]") {
  const LogicalVolume before = sample_volume();
  CHECK(text_of(expansion_outcome(before, Quantity{kGi}, before)) == "OK");
  CHECK(text_of(expansion_outcome(before, Quantity{kGi + 1}, before)) == "pending");
  LogicalVolume unknown = before;
  unknown.status.current_size.reset();
  CHECK(text_of(expansion_outcome(unknown, Quantity{kGi}, before)) == "pending");
}

TEST_CASE("the failure of an earlier expansion or removal does not count [C-WAIT-4]",
          "[csi][controller]") {
  const LogicalVolume before = failed(sample_volume(), Code::kResourceExhausted, "NotEnoughSpace");
  const Quantity size{2 * kGi};
  CHECK(text_of(expansion_outcome(before, size, before)) == "pending");
  CHECK(text_of(removal_outcome(before, before)) == "pending");
  LogicalVolume again = before;
  again.status.message = "still too large";
  CHECK(text_of(expansion_outcome(again, size, before)) == "OUT_OF_RANGE");
  again = before;
  again.status.conditions[0].last_transition_time = "2026-02-01T00:00:00Z";
  CHECK(text_of(expansion_outcome(again, size, before)) == "OUT_OF_RANGE");
  again.generation = 2;
  CHECK(text_of(expansion_outcome(again, size, before)) == "pending");
  const LogicalVolume in_use = failed(sample_volume(), Code::kFailedPrecondition, "VolumeInUse");
  CHECK(text_of(removal_outcome(in_use, before)) == "FAILED_PRECONDITION");
}

TEST_CASE("a request that waits reports the condition that is not True [C-WAIT-2]",
          "[csi][controller]") {
  LogicalVolume object = requested();
  CHECK(describe_pending_condition(object) == "the reconciler of node n1 has reported nothing");
  object.status.conditions = {make_condition("Other", "False", "Unrelated", "not ours"),
                              make_condition("Ready", "False", "Unavailable", "vg0 is missing")};
  CHECK(describe_pending_condition(object) == "Ready is False (Unavailable): vg0 is missing");
}

TEST_CASE("a snapshot that a restore needs is in use [C-DELETE-2]", "[csi][controller]") {
  LogicalVolume object = stored_snapshot();
  object.status.conditions = {make_condition("SnapshotDeleteEnsured", "False", "RestoreUnderWay")};
  CHECK(text_of(removal_outcome(object, object)) == "FAILED_PRECONDITION");
}
