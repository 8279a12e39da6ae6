// lvmd-admin: changes the disks of a host, also while lvmd is down. Started by lvmctl and by LVM.
#include <sys/prctl.h>

#include "lib/cli/terminal.hpp"
#include "lvmd/admin/commands.hpp"

int main(int argc, char** argv) {
  // Otherwise SELinux moves lvm and mdadm into their own domains, which may use neither the files
  // for their output nor lvmd's settings for LVM. lvmd.service does the same for the daemon.
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  return lvmd::cli::run_main([argc, argv] { return lvmd::admin::run_command(argc, argv); });
}
