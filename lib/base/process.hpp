// Starts and reaps child processes. All of lvmd's programs start their children with this API.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd {

// Returns PATH with the system directories, LC_ALL=C, and the LVM_SYSTEM_DIR of this process.
[[nodiscard]] std::vector<std::string> minimal_environment();

// By default, the child has /dev/null as stdin, the caller's stdout and stderr, no other
// descriptor, a minimal environment, and the host's setting for transparent huge pages. The
// caller's own standard streams must be open, so that no new descriptor gets the number 0, 1 or 2.
struct ProcessSpec {
  // `input`, `output` and `errors` are one of these values or a descriptor above 2.
  static constexpr int kNull = -1;     // /dev/null
  static constexpr int kPipe = -2;     // a new pipe, whose other end is a member of Process
  static constexpr int kInherit = -3;  // the caller's own standard stream

  enum class Group {
    kShared,      // the caller's process group
    kOwn,         // a process group of its own
    kOwnSession,  // a session of its own
  };

  // argv. The first argument is the program: a path, or a name to search in the caller's PATH.
  std::vector<std::string> arguments;
  // An open file (O_PATH) to execute instead of the first argument, which then is only argv[0].
  int executable = -1;
  // "NAME=value" for each variable. With nullopt, the child inherits the caller's environment.
  std::optional<std::vector<std::string>> environment = minimal_environment();
  int input = kNull;
  int output = kInherit;
  int errors = kInherit;
  // Additional descriptors that the child inherits under the same numbers. It inherits no others.
  std::vector<int> inherited{};
  // If true, the child inherits the caller's signal mask. Otherwise it blocks no signal.
  bool keep_signal_mask = false;
  Group group = Group::kShared;
  // If true, the kernel kills the child when the thread that started it exits.
  bool killed_with_caller = false;
  // Runs in the child just before exec, for example to enter a sandbox. An Error makes start()
  // fail. A caller that sets this hook must be single-threaded, because the child could inherit a
  // lock that another thread holds.
  std::function<Status()> before_exec{};
};

struct ExitStatus {
  // The exit code, or 0 if a signal killed the process.
  int code = 0;
  // The signal that killed the process, or 0.
  int signal = 0;

  [[nodiscard]] bool succeeded() const { return code == 0 && signal == 0; }
  friend bool operator==(const ExitStatus&, const ExitStatus&) = default;
};

// "failed with exit code 5" or "was killed by signal 9", for messages.
[[nodiscard]] std::string describe(const ExitStatus& status);

// A child process. Not thread-safe.
class Process {
 public:
  // Starts a child and waits until its exec has succeeded. Any failure leaves no process and
  // returns Internal with the program's name. That includes a missing program, because a client
  // would take NotFound to mean that its volume does not exist.
  [[nodiscard]] static Result<Process> start(const ProcessSpec& spec);

  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;
  Process(Process&& other) noexcept;
  Process& operator=(Process&&) = delete;
  // Kills and reaps the child if necessary. Waits at most 1 s: the child may hang in the kernel.
  ~Process();

  // The caller's ends of the pipes, non-blocking and close-on-exec. The caller may close them.
  UniqueFd input;
  UniqueFd output;
  UniqueFd errors;

  [[nodiscard]] pid_t pid() const { return pid_; }
  // Gives up ownership: this object no longer kills or reaps the child. The caller must reap it.
  [[nodiscard]] pid_t release() { return std::exchange(pid_, -1); }
  // Becomes readable when the child exits, and stays readable after the child is reaped.
  [[nodiscard]] int pidfd() const { return pidfd_.get(); }
  // Does nothing after the child was reaped.
  void kill(int signal) const;
  // Waits for the child to exit and reaps it. Call it only once. An Error means that other code has
  // already reaped the child. The destructor then kills nothing.
  [[nodiscard]] Result<ExitStatus> wait();
  // Like wait(), but returns nullopt at once if the child is still running.
  [[nodiscard]] Result<std::optional<ExitStatus>> try_wait();

 private:
  Process() = default;
  [[nodiscard]] Result<std::optional<ExitStatus>> reap(int options);

  pid_t pid_ = -1;
  UniqueFd pidfd_;
  bool reaped_ = false;
};

}  // namespace lvmd
