#include "lib/base/this_process.hpp"

#include <malloc.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/utsname.h>

#include <cerrno>
#include <csignal>

namespace lvmd {

namespace {

// More than a process needs for a volume group with a thousand volumes.
constexpr int kMostFreeBytes = 64 << 20;

}  // namespace

// Only glibc's allocator has the options of mallopt(). Others reject them, without harm.
void limit_heap() {
  static_cast<void>(::mallopt(M_ARENA_MAX, 1));
  // A kernel without huge pages rejects it.
  static_cast<void>(::prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0));
}

void keep_free_memory() { static_cast<void>(::mallopt(M_TRIM_THRESHOLD, kMostFreeBytes)); }

void trim_heap() {
  // A sanitizer replaces malloc(3), so that this call would initialize glibc's heap. That crashes
  // when two threads do it at the same time.
#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
  static_cast<void>(::malloc_trim(0));
#endif
}

namespace {

sigset_t set_of(std::initializer_list<int> signals) {
  sigset_t set;
  sigemptyset(&set);
  for (const int number : signals) sigaddset(&set, number);
  return set;
}

}  // namespace

void name_process(const char* name) {
  // Cannot fail: the kernel truncates a long name.
  ::prctl(PR_SET_NAME, name, 0, 0, 0);
}

std::string host_name() {
  utsname names{};
  return ::uname(&names) == 0 ? static_cast<const char*>(names.nodename) : "";
}

std::string node_name_or_host(std::string name) {
  if (name.empty()) name = host_name();
  for (char& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return name;
}

Status block_signals(std::initializer_list<int> signals) {
  const sigset_t set = set_of(signals);
  if (::sigprocmask(SIG_BLOCK, &set, nullptr) != 0) return fail_errno(errno, "sigprocmask");
  return {};
}

Result<UniqueFd> watch_signals(std::initializer_list<int> signals) {
  RETURN_IF_ERROR(block_signals(signals));
  const sigset_t set = set_of(signals);
  UniqueFd fd{::signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK)};
  if (!fd) return fail_errno(errno, "signalfd");
  return fd;
}

}  // namespace lvmd
