#include "lvmd/admin/plan/placement.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmd::admin {

TEST_CASE("extents go to the preferred disk, and never to that of another leg [P-DISK-2]",
          "[admin]") {
  Placement placement{{{"old", 0, 8, "v_rimage_0"},
                       {"b", 0, 1, "v_rmeta_1"},
                       {"b", 1, 50},
                       {"new", 0, 5},
                       {"c", 7, 4}},
                      {"new", "b", "c"}};
  CHECK(placement.take("v_rimage_0", 10).empty());
  CHECK(placement.take("v_rimage_0", 8) ==
        std::vector<Segment>{{"new", 0, 5, "v_rimage_0"}, {"c", 7, 3, "v_rimage_0"}});
  CHECK(placement.take("plain", 50) == std::vector<Segment>{{"b", 1, 50, "plain"}});
  CHECK(placement.take("v_rimage_1", 1).empty());
  CHECK(placement.take("v_rmeta_0", 1) == std::vector<Segment>{{"c", 10, 1, "v_rmeta_0"}});
}

}  // namespace lvmd::admin
