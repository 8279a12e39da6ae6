#include "lvmd/transfers/mover/volume.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::transfers::mover;

TEST_CASE("a mover mounts xfs read-only with norecovery and nouuid [P-MOUNT-6]", "[mover]") {
  CHECK(read_only_spec("xfs").read_only);
  CHECK(filesystem::mount_arguments(read_only_spec("xfs")).data == "norecovery,nouuid");
}
