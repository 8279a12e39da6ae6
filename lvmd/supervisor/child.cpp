#include "lvmd/supervisor/child.hpp"

#include <fcntl.h>
#include <grp.h>
#include <pwd.h>

#include <cerrno>
#include <csignal>
#include <utility>

#include "lib/base/process.hpp"

namespace lvmd::supervisor {

Result<Account> find_user(const std::string& name) {
  // The process has one thread, so getpwnam() and getgrnam() may return static buffers.
  const passwd* const found = ::getpwnam(name.c_str());  // NOLINT(concurrency-mt-unsafe)
  if (found == nullptr)
    return fail(
        Code::kNotFound,
        "user {} does not exist: run systemd-sysusers, or create a system user of that name", name);
  return Account{.uid = found->pw_uid, .gid = found->pw_gid};
}

std::optional<gid_t> find_group(const std::string& name) {
  const group* const found = ::getgrnam(name.c_str());  // NOLINT(concurrency-mt-unsafe)
  if (found == nullptr) return std::nullopt;
  return found->gr_gid;
}

Result<ProgramFile> ProgramFile::open(const std::string& path) {
  UniqueFd file{::open(path.c_str(), O_PATH | O_CLOEXEC)};
  if (!file) return fail_errno(errno, path);
  return ProgramFile{path, std::move(file)};
}

Result<Child> spawn(const Program& program) {
  ASSIGN_OR_RETURN(auto pair, ipc::make_pair());
  auto& [ours, theirs] = pair;
  std::vector<std::string> arguments{program.file.path()};
  arguments.insert(arguments.end(), program.arguments.begin(), program.arguments.end());
  ASSIGN_OR_RETURN(auto process, Process::start({.arguments = std::move(arguments),
                                                 .executable = program.file.fd(),
                                                 .environment = std::nullopt,
                                                 .input = theirs.fd(),
                                                 .before_exec = [&program] {
                                                   // A closed log stream must not kill a child.
                                                   static_cast<void>(::signal(SIGPIPE, SIG_IGN));
                                                   return program.confine ? program.confine()
                                                                          : Status{};
                                                 }}));
  return Child{.pid = process.release(),
               .started = std::chrono::steady_clock::now(),
               .control = std::move(ours)};
}

}  // namespace lvmd::supervisor
