// `lvmctl move` between two classes of one host, and the person who runs it.
#pragma once

#include "lvmctl/volumes/move_plan.hpp"
#include "tests/support/simulation/explorer.hpp"
#include "tests/support/simulation/volumes.hpp"

namespace lvmd::simulation {

struct Host {
  Volume source{};
  Volume copy{};
  bool is_mounted = true;
  std::uint8_t writes = 0;
  bool is_source_renamed = false;
  bool is_copy_renamed = false;

  // The command, and its memory.
  bool is_running = true;
  cli::MoveCommand command = cli::MoveCommand::kMove;
  Round round{};
  bool is_without_rounds = false;
  // How the last command has ended. kRound stands for an error or a kill.
  cli::LocalStep outcome = cli::LocalStep::kRound;
  bool is_forced = false;
};

[[nodiscard]] Host new_host(bool is_source_thin, bool is_copy_thin);

struct HostWorld {
  using State = Host;

  static void events(const Host& state, Events<Host>& events);
  static void faults(const Host& state, Events<Host>& events);
};

}  // namespace lvmd::simulation
