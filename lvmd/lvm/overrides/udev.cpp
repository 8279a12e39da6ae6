#include "lvmd/lvm/overrides/udev.hpp"

#include <dlfcn.h>
#include <libdevmapper.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>
#include <sys/sem.h>

#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstddef>
#include <ctime>

namespace lvmd::lvm {
namespace {

// Global, because the semop() override takes no user data.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
std::atomic<unsigned> ended{0};

}  // namespace

unsigned udev_timeout_count() { return ended; }

}  // namespace lvmd::lvm

// The dynamic linker finds this definition before libc's, also for the program's libraries.
// The C library declares it with other parameter names.
// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name)
extern "C" __attribute__((visibility("default"))) int semop(int semaphores, sembuf* operations,
                                                            std::size_t count) noexcept {
  // libdevmapper waits for udev only with "wait until the semaphore is 0".
  const bool waits = count == 1 && operations->sem_op == 0;
  const std::timespec limit{.tv_sec = lvmd::lvm::kUdevTimeout.count(), .tv_nsec = 0};
  const int done = ::semtimedop(semaphores, operations, count, waits ? &limit : nullptr);
  if (done == 0 || !waits || errno != EAGAIN || (operations->sem_flg & IPC_NOWAIT) != 0)
    return done;
  ++lvmd::lvm::ended;
  return 0;
}

namespace lvmd::lvm {
namespace {

// Global, because the ioctl() override takes no user data. Changes only while there is one thread.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
bool suppressed = false;
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
bool skips_flush = false;
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local IoctlCounts counts;

void add_flags(dm_ioctl& request) {
  if ((request.flags & DM_SUSPEND_FLAG) != 0) {
    if (skips_flush) request.flags |= DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG;
  } else if (suppressed) {
    // The kernel passes these bits to udev in the event of a resume, as DM_COOKIE.
    request.event_nr |= DM_SUBSYSTEM_UDEV_FLAG0 << DM_UDEV_FLAGS_SHIFT;
    ++counts.flagged_resumes;
  }
}

}  // namespace

WithoutUdevScan::WithoutUdevScan() { suppressed = true; }
WithoutUdevScan::~WithoutUdevScan() { suppressed = false; }

WithoutFlush::WithoutFlush() { skips_flush = true; }
WithoutFlush::~WithoutFlush() { skips_flush = false; }

IoctlCounts ioctl_counts() { return counts; }

}  // namespace lvmd::lvm

// The dynamic linker finds this definition before libc's, also for the program's libraries.
extern "C" __attribute__((visibility("default"))) int ioctl(int fd, unsigned long request,
                                                            ...) noexcept {
  using Ioctl = int (*)(int, unsigned long, void*);
  static const auto kNext = reinterpret_cast<Ioctl>(::dlsym(RTLD_NEXT, "ioctl"));
  std::va_list arguments;
  va_start(arguments, request);
  void* const argument = va_arg(arguments, void*);
  va_end(arguments);
  if (_IOC_TYPE(request) == DM_IOCTL) ++lvmd::lvm::counts.device_mapper_calls;
  if (request == DM_DEV_SUSPEND) lvmd::lvm::add_flags(*static_cast<dm_ioctl*>(argument));
  return kNext(fd, request, argument);
}
