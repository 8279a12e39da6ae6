// Starts the supervisor's child processes, and looks up the users and groups that they need.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/ipc/channel.hpp"

namespace lvmd::supervisor {

struct Account {
  uid_t uid = 0;
  gid_t gid = 0;
};

// Returns NotFound if the user does not exist. The message says how to create it.
[[nodiscard]] Result<Account> find_user(const std::string& name);

[[nodiscard]] std::optional<gid_t> find_group(const std::string& name);

// An open executable file. The supervisor opens all executables at startup and runs children from
// the descriptors, so that a package upgrade cannot mix two versions of lvmd.
class ProgramFile {
 public:
  [[nodiscard]] static Result<ProgramFile> open(const std::string& path);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] int fd() const { return file_.get(); }

 private:
  ProgramFile(std::string path, UniqueFd file) : path_(std::move(path)), file_(std::move(file)) {}

  std::string path_;
  UniqueFd file_;
};

struct Program {
  const ProgramFile& file;
  // The command-line arguments, without argv[0].
  std::vector<std::string> arguments;
  // Drops privileges in the child between fork and exec. If it fails, the program is not executed.
  std::function<Status()> confine;
};

struct Child {
  pid_t pid = 0;
  std::chrono::steady_clock::time_point started;
  ipc::Channel control;
  bool ready = false;
};

// Starts `program` with an empty signal mask. Its stdin is one end of a new socket pair, the
// control channel. It also inherits stdout and stderr, but no other descriptor. The caller must be
// single-threaded, because the child runs code that is not async-signal-safe before exec.
[[nodiscard]] Result<Child> spawn(const Program& program);

}  // namespace lvmd::supervisor
