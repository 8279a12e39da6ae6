// lvmd-mounter runs one mount operation in the host's mount namespace and exits. lvmd starts it.
#include <fcntl.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <string_view>

#include "lib/base/disks.hpp"
#include "lib/base/this_process.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/program.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/mounts/mounter/fsck.hpp"
#include "lvmd/mounts/mounter/job.hpp"

namespace lvmd::mounts::mounter {
namespace {

constexpr std::string_view kHelp =
    R"(Usage: lvmd-mounter [--help | --version]

Mounts and unmounts volumes for lvmd, expands mounted file systems and reports
their usage. lvmd starts one process for each job, with a control channel as
its standard input. Do not start this program yourself. See lvmd(8).
)";

constexpr const char* kOwnMounts = "/proc/self/ns/mnt";
constexpr const char* kHostMounts = "/proc/1/ns/mnt";

// Enters the mount namespace of PID 1, unless the process is already in it. This also changes the
// root and the working directory to the host's [P-MOUNT-1]. The process must be single-threaded.
Status enter_host_mounts() {
  const UniqueFd host{::open(kHostMounts, O_RDONLY | O_CLOEXEC)};
  if (!host) return fail_errno(errno, kHostMounts);
  struct stat theirs{};
  struct stat ours{};
  if (::fstat(host.get(), &theirs) != 0) return fail_errno(errno, kHostMounts);
  if (::stat(kOwnMounts, &ours) != 0) return fail_errno(errno, kOwnMounts);
  if (ours.st_dev == theirs.st_dev && ours.st_ino == theirs.st_ino) return {};
  if (::setns(host.get(), CLONE_NEWNS) != 0)
    return fail_errno(errno, "enter the host's mount namespace");
  return {};
}

Status serve() {
  // No core file may contain a passphrase.
  ::prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
  // Finish the running job even if lvmd stops.
  RETURN_IF_ERROR(block_signals({SIGTERM, SIGINT, SIGHUP}));
  ipc::Channel control{UniqueFd{STDIN_FILENO}};
  ASSIGN_OR_RETURN(const auto received, control.receive<internal::MountJob>());
  // The supervisor has no job for this mounter, or has ended.
  if (!received) return {};
  ipc::require_version(received->message.version());
  internal::MountReply reply;
  if (const auto entered = enter_host_mounts(); !entered)
    *reply.mutable_error() = ipc::to_proto(entered.error());
  else
    reply = run_job(received->message);
  // The server may have ended in the meantime. The result is in the kernel's mount table.
  if (const auto sent = control.send(reply); !sent && sent.error().code != Code::kUnavailable)
    return sent;
  return {};
}

}  // namespace
}  // namespace lvmd::mounts::mounter

int main(int argc, char** argv) {
  using namespace lvmd;
  if (argc > 0 && std::string_view{argv[0]} == kFsckName)
    return mounts::mounter::run_fsck({argv, static_cast<std::size_t>(argc)});
  return ipc::run_main(
      argc, argv,
      {.name = "lvmd-mounter", .help = mounts::mounter::kHelp, .started_by = "only lvmd"},
      &mounts::mounter::serve);
}
