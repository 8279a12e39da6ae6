// lvmd-mover runs one transfer, which is a backup or a restore of a volume. lvmd starts it.
#include "lvmd/transfers/mover/mover.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "lib/base/unique_fd.hpp"
#include "lvmd/ipc/program.hpp"
#include "lvmd/transfers/mover/sandbox.hpp"

namespace lvmd::transfers::mover {
namespace {

// Closes the job file. /dev/null replaces it, so that no other file gets descriptor 0.
Status close_input() {
  const UniqueFd nothing{::open("/dev/null", O_RDONLY | O_CLOEXEC)};
  if (!nothing || ::dup2(nothing.get(), STDIN_FILENO) < 0) return fail_errno(errno, "/dev/null");
  return {};
}

Status serve() {
  RETURN_IF_ERROR(harden_process());
  ASSIGN_OR_RETURN(const auto job, read_job(STDIN_FILENO));
  RETURN_IF_ERROR(close_input());
  // run_transfer() writes the result to the transfer's status file, even if the transfer fails.
  return run_transfer(job);
}

}  // namespace
}  // namespace lvmd::transfers::mover

int main(int argc, char** argv) {
  return lvmd::ipc::run_main(
      argc, argv,
      {.name = "lvmd-mover",
       .help = "lvmd starts one lvmd-mover for each transfer, with the job as its standard input. "
               "Do not start it yourself. See lvmd(8).\n"},
      &lvmd::transfers::mover::serve);
}
