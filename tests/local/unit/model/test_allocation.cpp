// tests/node/volumes/test_capacity.cpp compares the bounds with lvcreate.
#include <cstdint>
#include <utility>
#include <vector>

#include "lvmd/model/capacity/available.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::model;

namespace {

constexpr Bytes kExtent{std::uint64_t{4} << 20U};

using Pvs = std::vector<std::vector<std::uint64_t>>;

std::vector<FreeAreas> areas(const Pvs& pvs) {
  std::vector<FreeAreas> result;
  for (const auto& pv : pvs) {
    FreeAreas& free = result.emplace_back();
    for (const std::uint64_t length : pv) free.push_back({length});
  }
  return result;
}

// The certain and the possible number of rows.
using Rows = std::pair<std::uint64_t, std::uint64_t>;

Rows rows(const Pvs& pvs, const Layout& layout, Bytes extent = kExtent) {
  return {guaranteed_extents_per_area(areas(pvs), layout, extent),
          max_extents_per_area(areas(pvs), layout, extent)};
}

}  // namespace

TEST_CASE("a linear volume uses every free area [P-AVAIL-2]", "[model]") {
  CHECK(rows({{5, 1, 5}, {8}, {7}}, {}) == Rows{26, 26});
  CHECK(rows({}, {}) == Rows{0, 0});
}

TEST_CASE("stripes use fragmented PVs in parallel [P-AVAIL-2]", "[model]") {
  CHECK(rows({{5, 5}, {8}, {7}}, {.stripes = 2}) == Rows{8, 12});
  CHECK(rows({{5, 5}, {10}}, {.stripes = 2}) == Rows{10, 10});
  CHECK(rows({{9}, {}}, {.stripes = 2}) == Rows{0, 0});
}

TEST_CASE("RAID metadata takes extents of each image [P-AVAIL-20]", "[model]") {
  Layout raid1{.copies = 2, .raid_metadata = true};
  CHECK(rows({{10}, {10}}, raid1) == Rows{9, 9});
  CHECK(rows({{10}, {6}, {4}}, raid1) == Rows{5, 9});
  CHECK(rows({{1}, {1}}, raid1) == Rows{0, 0});
  // A bit for each of 500,000 regions: 62,500 bytes, two extents of 64 KiB with the superblocks.
  raid1.region_size = {65'536};
  CHECK(rows({{500'000}, {500'000}}, raid1, {65'536}).first == 499'998);
}

TEST_CASE("a mirror leaves space for its log [P-AVAIL-20]", "[model]") {
  const Layout mirror{.copies = 2, .logs = 1};
  CHECK(rows({{10}, {10}}, mirror) == Rows{9, 9});
  CHECK(rows({{10}, {10}, {1}}, mirror) == Rows{9, 10});
  CHECK(rows({{10}, {10}, {10}}, mirror) == Rows{10, 14});
}

TEST_CASE("the allocation policy changes the bounds [P-AVAIL-2]", "[model]") {
  CHECK(rows({{5, 3}, {7}}, {.policy = "contiguous"}) == Rows{7, 15});
  CHECK(rows({{5, 3}, {7}}, {.stripes = 2, .policy = "cling"}) == Rows{5, 7});
  CHECK(rows({{10}, {2}}, {.stripes = 2, .policy = "anywhere"}) == Rows{2, 6});
}
