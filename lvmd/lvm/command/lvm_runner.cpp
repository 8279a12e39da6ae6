#include "lvmd/lvm/command/lvm_runner.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/process.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/command/lvm_session.hpp"
#include "lvmd/model/lvm_messages.hpp"

namespace lvmd::lvm {

bool has_dbus_daemon(std::span<const std::string_view> policies) {
  return std::ranges::any_of(policies, [](std::string_view directory) {
    std::error_code error;
    const bool found = std::filesystem::exists(
        std::filesystem::path{directory} / "com.redhat.lvmdbus1.conf", error);
    // If the directory is unreadable, assume that the file exists.
    return found || error;
  });
}

std::string LvmOutcome::explanation() const {
  if (errors.empty()) return fmt::format("exit code {} and no message", exit_code);
  return fmt::format("{}", fmt::join(errors, " "));
}

Result<std::unique_ptr<LvmRunner>> open_runner(std::vector<std::string> command_prefix) {
  if (!command_prefix.empty()) return std::make_unique<LvmProgram>(std::move(command_prefix));
  ASSIGN_OR_RETURN(auto session, LvmSession::open());
  return session;
}

LvmCommand with_settings(const LvmCommand& command) {
  return command.with_udev_option().config(command.settings());
}

void log_warnings(const LvmCommand& command, const LvmOutcome& outcome) {
  for (const std::string& line : outcome.printed)
    if (model::is_warning(line)) log::debug(fmt::format("{}: {}", command.summary(), line));
}

namespace {

Result<UniqueFd> make_output(const char* name) {
  UniqueFd fd{::memfd_create(name, MFD_CLOEXEC)};
  if (!fd) return fail_errno(errno, "memfd_create");
  return fd;
}

Result<std::string> printed_to(const UniqueFd& file) {
  constexpr std::string_view kWhat = "read the output of the lvm program";
  if (::lseek(file.get(), 0, SEEK_SET) != 0) return fail_errno(errno, kWhat);
  return read_all(file.get(), kWhat);
}

std::vector<std::string> lines_of(std::string_view text) {
  std::vector<std::string> lines;
  for (const std::string& line : split(text))
    if (const auto begin = line.find_first_not_of(' '); begin != std::string::npos)
      lines.push_back(line.substr(begin));
  return lines;
}

LvmOutcome outcome_of(const ExitStatus& status, std::string_view out, std::string_view err) {
  LvmOutcome outcome{.printed = lines_of(out)};
  for (std::string& line : lines_of(err))
    (model::is_warning(line) ? outcome.printed : outcome.errors).push_back(std::move(line));
  outcome.exit_code = status.signal != 0 ? 128 + status.signal : status.code;
  if (status.signal != 0)
    outcome.errors.push_back(fmt::format("killed by signal {}", status.signal));
  return outcome;
}

}  // namespace

Result<LvmOutcome> LvmProgram::run(const LvmCommand& command) {
  // lvmd cannot set udev flags in another process, so there LVM wipes new volumes itself.
  const LvmCommand whole = with_settings(LvmCommand{command}.wiped_by_lvm());
  ASSIGN_OR_RETURN(const auto arguments, whole.arguments());
  ASSIGN_OR_RETURN(const auto out, make_output("lvm stdout"));
  ASSIGN_OR_RETURN(const auto err, make_output("lvm stderr"));

  std::vector<std::string> argv = prefix_;
  argv.insert(argv.end(), arguments.begin(), arguments.end());
  std::vector<std::string> environment = minimal_environment();
  if (!command.contacts_dmeventd()) environment.emplace_back("LVM_RUN_BY_DMEVENTD=1");  // lvm(8)
  // A signal that stops lvmd must not stop an LVM command.
  ASSIGN_OR_RETURN(auto process, Process::start({.arguments = std::move(argv),
                                                 .environment = std::move(environment),
                                                 .output = out.get(),
                                                 .errors = err.get(),
                                                 .keep_signal_mask = true}));
  ASSIGN_OR_RETURN(const auto status, process.wait());
  ASSIGN_OR_RETURN(const auto printed, printed_to(out));
  ASSIGN_OR_RETURN(const auto errors, printed_to(err));
  LvmOutcome outcome = outcome_of(status, printed, errors);
  log_warnings(command, outcome);
  return outcome;
}

}  // namespace lvmd::lvm
