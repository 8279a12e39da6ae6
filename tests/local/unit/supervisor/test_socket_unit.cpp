#include "lvmd/supervisor/socket_unit.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::supervisor;

TEST_CASE("a socket unit with the needed paths in any order is right [P-CLI-10]", "[supervisor]") {
  CHECK_FALSE(compare_with_socket_unit("lvmd.socket", {"/a", "/b"}, {"/b", "/a"}));
}

TEST_CASE("a unit with other paths is reported with its drop-in [P-CLI-10]", "[supervisor]") {
  const auto problem = compare_with_socket_unit("lvmd.socket", {"/a", "/b"}, {"/a", "/c"});
  REQUIRE(problem);
  CHECK(problem->starts_with("lvmd.socket listens on /a and /c."));
  CHECK(problem->contains("/etc/systemd/system/lvmd.socket.d/paths.conf"));
  CHECK(problem->ends_with("\n[Socket]\nListenStream=\nListenStream=/a\nListenStream=/b"));
}
