// The suite `node`: lvmd as a user runs it, on a real kernel with real LVM. Needs the test VM
// (`./dev test --suite node`); it makes volume groups on the VM's data disks.
#include "tests/node/support/fixture.hpp"
#include "tests/support/catch_runner/run_cases.hpp"

int main(int argc, char** argv) {
  return lvmd::catch_runner::run_cases(
      argc, argv,
      [] {
        lvmd::system_tests::set_up_fixture();
        return "";
      },
      lvmd::system_tests::wait_for_workers);
}
