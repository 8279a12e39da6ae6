#include "lvmd/transfers/mover/move_stream.hpp"
#include "memory_stream.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::transfers::mover {
namespace {

// A full copy onto a volume that has the data of an earlier tenant.
struct RoundCase {
  static constexpr std::uint64_t kUnit = 64U << 10U;
  static constexpr std::uint64_t kSize = 40 * kUnit + 512;
  static constexpr std::size_t kHeader = 40;

  std::string source = std::string(kSize, '\0');
  std::string target = std::string(kSize, 'x');
  allocation::Changes changes{.changed = {{0, kSize}}, .holes = {{3 * kUnit, 9 * kUnit}}};
  v1::Stream stream;

  RoundCase() {
    source.replace(10 * kUnit, 20 * kUnit, 20 * kUnit, 'a');
    source.front() = source.back() = 'b';
    stream.set_size_bytes(kSize);
    stream.set_alignment(2 * kUnit);
    stream.set_check(v1::Stream::CHECK_ALL);
  }
  [[nodiscard]] std::string send() const {
    MemoryStream end;
    end.volume = source;
    REQUIRE(send_stream(stream, changes, end));
    return end.wire;
  }
  [[nodiscard]] Status receive(const std::string& wire) {
    MemoryStream end;
    end.volume = target;
    end.wire = wire;
    Status received = receive_stream(stream, end);
    target = end.volume;
    stream.set_position(end.position);
    return received;
  }
  [[nodiscard]] bool is_equal() const { return source == target; }
};

}  // namespace

TEST_CASE("an interrupted round resumes where it stopped [P-MOVE-5]", "[mover]") {
  const std::string wire = RoundCase{}.send();
  for (const std::size_t cut :
       {std::size_t{1}, wire.size() / 8, wire.size() - 100, wire.size() - 1}) {
    RoundCase given;
    REQUIRE(given.receive(wire.substr(0, cut)).error().code == Code::kUnavailable);
    const std::string rest = given.send();
    if (cut > wire.size() / 2) CHECK(rest.size() < 2 * RoundCase::kUnit);
    REQUIRE(given.receive(rest));
    CHECK(given.is_equal());
  }
}

TEST_CASE("a later round carries only changes and new holes [P-MOVE-5]", "[mover]") {
  constexpr std::uint64_t kUnit = RoundCase::kUnit;
  RoundCase given;
  given.target = given.source;
  given.source[11 * kUnit] = 'c';
  given.source.replace(20 * kUnit, 4 * kUnit, 4 * kUnit, '\0');
  given.stream.set_base("base");
  given.changes = {.changed = {{11 * kUnit, 12 * kUnit}, {20 * kUnit, 24 * kUnit}},
                   .holes = {{20 * kUnit, 24 * kUnit}}};
  SECTION("the copy is equal afterwards") {
    const std::string wire = given.send();
    CHECK(wire.size() < 3 * kUnit);
    REQUIRE(given.receive(wire));
    CHECK(given.is_equal());
  }
  SECTION("the check finds a difference outside the changes") {
    given.target[5 * kUnit] = 'd';
    CHECK(given.receive(given.send()).error().code == Code::kOutOfRange);
  }
}

TEST_CASE("the receiver refuses a forged stream [P-MOVE-5]", "[mover]") {
  RoundCase given;
  std::string wire = given.send();
  const std::size_t first = RoundCase::kHeader + RoundCase::kUnit;
  Code expected = Code::kInvalidArgument;
  SECTION("a missing record") { wire.erase(0, first); }
  SECTION("a repeated record") { wire.insert(0, wire.substr(0, first)); }
  SECTION("an early end") { wire.erase(0, wire.size() - RoundCase::kHeader); }
  SECTION("an unknown kind") { wire[0] = 9; }
  SECTION("an offset beyond the end") { wire[15] = '\xff'; }
  SECTION("a length beyond the end") { wire[23] = '\xff'; }
  SECTION("changed data") {
    wire[RoundCase::kHeader] = 'z';
    expected = Code::kOutOfRange;
  }
  const Status received = given.receive(wire);
  REQUIRE_FALSE(received);
  CHECK(received.error().code == expected);
}

TEST_CASE("a copy that cannot fit writes nothing [P-MOVE-7]", "[mover]") {
  RoundCase given;
  const std::string before = given.target;
  given.stream.set_max_data_bytes(20 * RoundCase::kUnit);
  CHECK(given.receive(given.send()).error().code == Code::kFailedPrecondition);
  CHECK(given.target == before);
  given.stream.set_max_data_bytes(RoundCase::kSize);
  CHECK(given.receive(given.send()));
}

}  // namespace lvmd::transfers::mover
