#include <signal.h>
#include <sys/types.h>
#include <sys/wait.h>

#include <algorithm>
#include <fstream>
#include <utility>
#include <vector>

#include "lvmd/mounts/launcher/mounters.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::mounts;
using namespace lvmd::supervisor;

namespace {

Mounters mounters_of(const char* path) {
  auto program = ProgramFile::open(path);
  REQUIRE(program);
  return Mounters{std::move(*program)};
}

// The children of this thread that were not reaped.
std::vector<pid_t> children() {
  std::ifstream file{"/proc/thread-self/children"};
  std::vector<pid_t> pids;
  for (pid_t pid = 0; file >> pid;) pids.push_back(pid);
  return pids;
}

}  // namespace

TEST_CASE("at most 16 new mounters run until one is reaped [P-MOUNT-14]", "[supervisor]") {
  // Each ends at once, and counts until it is collected.
  Mounters mounters = mounters_of("/bin/true");
  internal::MountJob job;
  job.mutable_list();
  const auto is_full = [&] {
    const auto started = mounters.start(job, {});
    return !started && started.error().reason == "TOO_MANY_MOUNTERS";
  };
  for (std::size_t i = 0; i < kMaxNewMounters; ++i) CHECK_FALSE(is_full());
  REQUIRE(is_full());
  while (is_full()) mounters.reap();
  while (!children().empty()) mounters.reap();
}

TEST_CASE("slow mounters have a per-volume limit and a total limit [P-MOUNT-14]", "[supervisor]") {
  Mounters mounters = mounters_of("/bin/true");
  Mounters::Clock::time_point now;
  const auto is_refused = [&](const std::string& volume) {
    internal::MountJob job;
    job.mutable_grow()->set_name(volume);
    now += kMounterIsNewFor;
    const auto started = mounters.start(job, now);
    return !started && started.error().reason == "TOO_MANY_MOUNTERS";
  };
  for (std::size_t i = 0; i < kMaxSlowMountersPerVolume; ++i) CHECK_FALSE(is_refused("slow"));
  CHECK(is_refused("slow"));
  for (std::size_t i = kMaxSlowMountersPerVolume; i < kMaxMounters; ++i)
    CHECK_FALSE(is_refused(std::to_string(i)));
  CHECK(is_refused("another"));
  while (!children().empty()) mounters.reap();
}

TEST_CASE("an idle mounter gets the next job", "[supervisor]") {
  // It reads its standard input to the end before it writes.
  Mounters mounters = mounters_of("/usr/bin/sort");
  internal::MountJob job;
  job.mutable_list();
  mounters.refill();
  mounters.refill();
  const auto waiting = children();
  REQUIRE(waiting.size() == 3);
  SECTION("and needs no new one") {
    const auto first = mounters.start(job);
    const auto second = mounters.start(job);
    const auto third = mounters.start(job);
    REQUIRE(first);
    REQUIRE(second);
    REQUIRE(third);
    CHECK(children() == waiting);
    mounters.refill();
    CHECK(children().size() == 6);
  }
  SECTION("or to a new one if they were killed, before or after they are reaped") {
    const bool reaped = GENERATE(false, true);
    for (const pid_t child : waiting) {
      REQUIRE(::kill(child, SIGKILL) == 0);
      siginfo_t ended{};
      REQUIRE(::waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOWAIT) == 0);
    }
    if (reaped) mounters.reap();
    // The mounter ends when this socket is closed.
    const auto control = mounters.start(job);
    CHECK(control);
    mounters.reap();
    const auto now = children();
    REQUIRE(now.size() == 1);
    CHECK(!std::ranges::contains(waiting, now.front()));
  }
  SECTION("until lvmd stops") {
    mounters.stop_idle();
    while (!children().empty()) mounters.reap();
  }
  for (const pid_t child : children()) CHECK(::kill(child, SIGKILL) == 0);
  mounters.stop_idle();
  while (!children().empty()) mounters.reap();
}
