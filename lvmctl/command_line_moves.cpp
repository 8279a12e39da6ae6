// The part of command_line.hpp that declares the commands for moves.
#include <CLI/CLI.hpp>

#include "lvmctl/command_line.hpp"

namespace lvmd::ctl {

void CommandLine::add_move_commands() {
  MoveOptions& moves = options_.moves;
  CLI::App& move = command(app_, "move", "move a volume to another device class", &move_volume);
  add_volume(move);
  add_class(move, "the new device class");
  move.add_flag("--cancel", moves.cancels, "remove the copy")->excludes("--class");
  CLI::Option* const force =
      move.add_flag("--force", options_.force, "confirm that the other copy is lost")
          ->excludes("--class");
  move.add_flag("--complete", moves.completes, "make a copy usable whose source is lost")
      ->excludes("--cancel")
      ->needs(force);

  CLI::App& retire = command(app_, "retire-node",
                             "move all claims of a Kubernetes node to other nodes", &retire_node);
  retire.add_option("NODE", moves.node, "the name of the Node")->required();
  retire
      .add_option("--to", moves.targets, "a permitted target; may be repeated; default: all nodes")
      ->type_name("NODE")
      ->allow_extra_args(false);
  add_class(retire, "the device class on the targets; default: that of each volume");
  retire.add_option("--kubeconfig", moves.kubeconfig, "default: that of kubectl")
      ->type_name("FILE");
  add_plan_options(retire);

  for (CLI::App* const app : {&move, &retire})
    app->add_option("--rate-limit", moves.rate_limit,
                    "bytes a second for each volume, or unlimited")
        ->type_name("LIMIT")
        ->capture_default_str();
}

}  // namespace lvmd::ctl
