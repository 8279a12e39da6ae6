// lvmctl's main(). lvmctl(8) is the specification.
#include <unistd.h>

#include <span>

#include "lib/cli/terminal.hpp"
#include "lvmctl/cli/command_line.hpp"
#include "lvmctl/cli/completion.hpp"

int main(int argc, char** argv) {
  using namespace lvmd;
  return cli::run_main([argc, argv]() -> Status {
    cli::CommandLine command_line;
    const std::span arguments{argv, static_cast<std::size_t>(argc)};
    if (argc < 2 || std::string_view{arguments[1]} != "__complete")
      return command_line.run(argc, argv);
    // The shell must not hang with lvmd.
    ::alarm(5);
    cli::complete(command_line.parser(), arguments.subspan(2));
    return {};
  });
}
