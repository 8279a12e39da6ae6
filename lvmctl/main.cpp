// lvmctl's main() and exit codes. lvmctl(8) is the specification.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <span>

#include "lvmctl/command_line.hpp"
#include "lvmctl/completion.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

// The section "EXIT STATUS" of lvmctl(8).
int exit_code_of(Code code) {
  if (code == Code::kInvalidArgument) return 2;
  if (code == Code::kNotFound) return 3;
  if (code == Code::kPermissionDenied) return 4;
  if (code == Code::kUnavailable || code == Code::kDeadlineExceeded || code == Code::kAborted)
    return 5;
  return code == Code::kCancelled ? 6 : 1;
}

}  // namespace
}  // namespace lvmd::ctl

int main(int argc, char** argv) try {
  using namespace lvmd;
  // cron, and `su` without a login shell, leave these out. LVM and wipefs are there.
  const std::string path = ctl::environment("PATH");
  const std::string wider = (path.empty() ? "/usr/bin:/bin" : path) + ":/usr/sbin:/sbin";
  ::setenv("PATH", wider.c_str(), 1);  // NOLINT(concurrency-mt-unsafe)
  ctl::CommandLine command_line;
  const std::span arguments{argv, static_cast<std::size_t>(argc)};
  if (argc > 1 && std::string_view{arguments[1]} == "__complete") {
    // The shell must not hang with lvmd.
    ::alarm(5);
    ctl::complete(command_line.parser(), arguments.subspan(2));
    return 0;
  }
  Status done = command_line.run(argc, argv);
  if (done && std::ferror(stdout) != 0) done = fail(Code::kInternal, "cannot write the output");
  if (done) return 0;
  if (!done.error().message.empty()) ctl::note("lvmctl: " + describe(done.error()));
  return ctl::exit_code_of(done.error().code);
} catch (const std::exception& error) {
  static_cast<void>(std::fprintf(stderr, "lvmctl: %s\n", error.what()));
  return 1;
}
