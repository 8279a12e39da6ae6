// lvmd-admin: changes the disks of a host, also while lvmd is down. Started by lvmctl and by LVM.
#include "lib/cli/terminal.hpp"
#include "lvmd/admin/commands.hpp"

int main(int argc, char** argv) {
  return lvmd::cli::run_main([argc, argv] { return lvmd::admin::run_command(argc, argv); });
}
