#include "lvmd/volumes/observer/group_search.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <thread>

#include "lvmd/lvm/metadata/reading.hpp"
#include "lvmd/lvm/state/device_stack.hpp"

namespace lvmd::volumes::observer {
namespace {

using std::chrono_literals::operator""ms;

constexpr int kNotThere = 1;
constexpr auto kPause = 2ms;

[[noreturn]] void search_and_exit(const std::string& path, const std::string& volume_group) {
  using Owner = state::DeviceStack::Owner;
  const Owner owner =
      state::DeviceStack{}.owner_of(state::directory_of(state::device_number_of(path)));
  if (owner != Owner::kHost) ::_exit(owner == Owner::kTenant ? kNotThere : 0);
  const std::array paths{path};
  const metadata::MetadataTexts reading =
      metadata::read_texts(metadata::scan_devices(paths), volume_group);
  // A device that cannot be read may belong to the group.
  ::_exit(reading.texts.empty() && reading.problems.empty() ? kNotThere : 0);
}

}  // namespace

void GroupSearch::reap() {
  std::erase_if(hanging_, [](pid_t pid) {
    int status = 0;
    return ::waitpid(pid, &status, WNOHANG) != 0;
  });
}

bool GroupSearch::may_have_metadata(const std::string& path) {
  reap();
  const pid_t pid = ::fork();
  if (pid < 0) return true;
  if (pid == 0) search_and_exit(path, volume_group_);
  const auto deadline = std::chrono::steady_clock::now() + kTimeout;
  for (;;) {
    int status = 0;
    if (::waitpid(pid, &status, WNOHANG) == pid)
      return !WIFEXITED(status) || WEXITSTATUS(status) != kNotThere;
    if (std::chrono::steady_clock::now() >= deadline) break;
    std::this_thread::sleep_for(kPause);
  }
  ::kill(pid, SIGKILL);
  hanging_.push_back(pid);
  return true;
}

}  // namespace lvmd::volumes::observer
