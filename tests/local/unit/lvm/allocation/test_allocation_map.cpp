#include "lvmd/lvm/allocation/allocation_map.hpp"
#include "tests/support/catch_runner/catch.hpp"

TEST_CASE("an allocation map joins ranges that touch [P-XFER-28]", "[allocation]") {
  using lvmd::allocation::Map;
  Map map;
  for (const auto& range : Map{{0, 4}, {4, 8}, {9, 9}, {12, 16}}) append(map, range);
  CHECK(map == Map{{0, 8}, {12, 16}});
  CHECK(bytes_in(map) == 12);
}

TEST_CASE("a selection has each byte in bounds that is not excluded [P-XFER-28]", "[allocation]") {
  using lvmd::allocation::Map;
  constexpr unsigned kBytes = 6;
  const auto map_of = [](unsigned bits) {
    Map map;
    for (unsigned at = 0; at < kBytes; ++at)
      if (((bits >> at) & 1U) != 0) append(map, {at, at + 1});
    return map;
  };
  constexpr unsigned kBounds = 0b011110;
  for (unsigned bits = 0; bits < 1U << kBytes; ++bits)
    for (unsigned excluded = 0; excluded < 1U << kBytes; ++excluded) {
      CAPTURE(bits, excluded);
      REQUIRE(select(map_of(bits), {1, 5}, map_of(excluded)) == map_of(bits & kBounds & ~excluded));
    }
}
