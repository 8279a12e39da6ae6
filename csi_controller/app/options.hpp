// Parses the command line of csi-controller. docs/internals/csi.md, section 11, lists the flags.
#pragma once

#include <expected>
#include <iosfwd>
#include <optional>
#include <string>
#include <vector>

#include "csi_controller/controllers/node_cleanup.hpp"
#include "csi_controller/controllers/schedule/schedule.hpp"
#include "csi_controller/service/controller_service.hpp"
#include "lib/base/log.hpp"

namespace lvmd::controller {

struct Options {
  std::string csi_socket = "/csi/csi.sock";
  ControllerOptions controller{};
  CleanupOptions cleanup{};
  bool runs_moves = false;
  // The schedules whose backups the metrics describe.
  std::vector<Schedule> schedules{};
  // If set, the program runs this schedule once, and does nothing else.
  std::optional<Schedule> schedule_to_run{};
  // The HTTP address for probes and metrics. If empty, they are not served.
  std::string listen_address{};
  log::Priority log_level = log::Priority::kInfo;
  std::string kube_server{};
  std::string kube_token_file = "/var/run/secrets/kubernetes.io/serviceaccount/token";
  std::string kube_ca_file = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";
  // If set, overrides the three options above.
  std::string kubeconfig{};
};

// Returns the options, with defaults from the environment. After printing the help, the version or
// an error, returns the exit status instead [C-CLI-10, C-CLI-11].
[[nodiscard]] std::expected<Options, int> parse_options(int argc, const char* const* argv,
                                                        std::ostream& out, std::ostream& err);

}  // namespace lvmd::controller
