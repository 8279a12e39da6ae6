// lvmd-worker: changes one volume group. Started by lvmd, never by hand.
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/disks.hpp"
#include "lib/base/log.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/ipc/convert.hpp"
#include "lvmd/ipc/program.hpp"
#include "lvmd/ipc/version.hpp"
#include "lvmd/lvm/overrides/aio_context.hpp"
#include "lvmd/lvm/state/vg_discovery.hpp"
#include "lvmd/volumes/worker/disks/pvmove.hpp"
#include "lvmd/volumes/worker/erasure/eraser.hpp"
#include "lvmd/volumes/worker/service_loop.hpp"
#include "lvmd/volumes/worker/snapshot/flusher.hpp"

namespace lvmd::volumes::worker {
namespace {

// The interval of attempts to take the lock file, in milliseconds.
constexpr int kLockInterval = 200;
constexpr std::uint32_t kLockLimitSeconds = 5;

// Tells the server and the supervisor that this worker is waiting for the lock.
void announce(ipc::Channel& control, ipc::Channel& server, const std::string& what) {
  internal::WorkerEvent event;
  event.mutable_busy()->set_command(what);
  event.mutable_busy()->set_since(monotonic_now().nanoseconds);
  event.mutable_busy()->set_limit_seconds(kLockLimitSeconds);
  internal::ChildEvent busy;
  *busy.mutable_busy() = event.busy();
  // await_lock() detects a closed channel.
  static_cast<void>(server.send(event));
  static_cast<void>(control.send(busy));
}

// Takes the volume group's lock file. Waits while a worker of an earlier lvmd still runs an LVM
// command (P-RUN-10). Returns nullopt if the supervisor or the server has exited.
Result<std::optional<UniqueFd>> await_lock(const internal::WorkerSetup& setup,
                                           ipc::Channel& control, ipc::Channel& server) {
  bool reported = false;
  for (;;) {
    auto lock = acquire_worker_lock(setup.runtime_directory(), setup.volume_group());
    if (!lock && lock.error().code != Code::kFailedPrecondition)
      return std::unexpected(lock.error());
    if (lock) {
      internal::WorkerEvent event;
      event.mutable_idle();
      internal::ChildEvent idle;
      idle.mutable_idle();
      if (reported && (!server.send(event) || !control.send(idle))) return std::nullopt;
      return std::optional{std::move(*lock)};
    }
    if (!std::exchange(reported, true)) {
      log::warning(fmt::format("{}: changes to the volume group wait until that worker exits",
                               lock.error().message),
                   {{log::kVg, setup.volume_group()}});
      announce(control, server, fmt::format("wait: {}", lock.error().message));
    }
    std::array<pollfd, 2> ends{{{.fd = control.fd(), .events = POLLRDHUP, .revents = 0},
                                {.fd = server.fd(), .events = POLLRDHUP, .revents = 0}}};
    if (::poll(ends.data(), ends.size(), kLockInterval) > 0) return std::nullopt;
  }
}

Status serve() {
  // A signal must not interrupt an LVM command. The worker stops when a channel closes.
  RETURN_IF_ERROR(block_signals({SIGTERM, SIGINT, SIGHUP}));
  ASSIGN_OR_RETURN(auto signals, watch_signals({kErasureSignal}));
  ipc::Channel control{UniqueFd{STDIN_FILENO}};
  ASSIGN_OR_RETURN(auto frame, control.receive<internal::ControlFrame>());
  if (!frame) return {};
  auto& [message, fds] = *frame;
  if (!message.has_worker() || fds.size() != 1)
    return fail(Code::kInternal, "the first control message is not a worker setup");
  ipc::require_version(message.worker().version());
  const internal::WorkerSetup& setup = message.worker();
  ASSIGN_OR_RETURN(auto catalog, ipc::from_proto(setup.catalog()));
  ipc::Channel server{std::move(fds[0])};
  ASSIGN_OR_RETURN(const auto lock, await_lock(setup, control, server));
  if (!lock) return {};
  lvm::keep_aio_context();
  // Before LVM suspends a device, it allocates 10 MB, writes to each page, and locks the memory.
  keep_free_memory();
  const std::filesystem::path runtime_directory{setup.runtime_directory()};
  ASSIGN_OR_RETURN(const auto lvm, lvm::open_runner({setup.lvm_command_prefix().begin(),
                                                     setup.lvm_command_prefix().end()}));
  ASSIGN_OR_RETURN(auto intents, IntentLog::open(setup.state_directory(), setup.volume_group()));
  ASSIGN_OR_RETURN(auto uevents,
                   devmapper::UeventListener::open(devmapper::EventSource::kKernelAndUdev));
  ServiceLoop loop{
      {.volume_group = setup.volume_group(),
       .catalog = std::move(catalog),
       .lvm = state::lvm_program(setup),
       .lvm_path = setup.lvm_path(),
       .intents = std::move(intents),
       .activated = {runtime_directory / fmt::format("{}.activated", setup.volume_group()),
                     read_boot_id()},
       .flushes = runtime_directory / fmt::format("{}.flushes", setup.volume_group()),
       .uevents = std::move(uevents)},
      *lvm,
      {.control = std::move(control), .server = std::move(server), .signals = std::move(signals)}};
  return loop.run();
}

}  // namespace
}  // namespace lvmd::volumes::worker

int main(int argc, char** argv) {
  if (argc > 0 && std::string_view{argv[0]} == lvmd::volumes::worker::kEraserName)
    return lvmd::volumes::worker::run_eraser({argv, static_cast<std::size_t>(argc)});
  if (argc > 0 && std::string_view{argv[0]} == lvmd::volumes::worker::kFlusherName)
    return lvmd::volumes::worker::run_flusher({argv, static_cast<std::size_t>(argc)});
  if (argc > 0 && std::string_view{argv[0]} == lvmd::kPvmoveName)
    return lvmd::volumes::worker::run_pvmove({argv, static_cast<std::size_t>(argc)});
  return lvmd::ipc::run_main(
      argc, argv,
      {.name = "lvmd-worker",
       .help = "lvmd-worker is started by lvmd, one for each volume group. See lvmd(8).\n"},
      &lvmd::volumes::worker::serve);
}
