#include "csi_controller/app/options.hpp"

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstddef>
#include <map>
#include <ostream>

#include "lib/api/names.hpp"
#include "lib/base/duration.hpp"
#include "lib/kube/kubeconfig.hpp"

namespace lvmd::controller {
namespace {

const std::map<std::string, log::Priority> kLogLevels{{"error", log::Priority::kError},
                                                      {"warning", log::Priority::kWarning},
                                                      {"notice", log::Priority::kNotice},
                                                      {"info", log::Priority::kInfo},
                                                      {"debug", log::Priority::kDebug}};

// Maximum length, from the CSI specification.
constexpr std::size_t kMaxDriverName = 63;
// The size of sockaddr_un::sun_path, without the terminating null byte.
constexpr std::size_t kMaxSocketPath = 107;

std::chrono::milliseconds parse_grace_period(const std::string& text) {
  const auto period = parse_duration(text);
  if (period && *period >= std::chrono::seconds{1}) return *period;
  throw CLI::ValidationError("--deleted-node-grace-period",
                             period ? "must be at least 1s" : period.error().message);
}

Schedule schedule_in(const char* option, const std::string& text) {
  auto schedule = parse_schedule(text);
  if (!schedule) throw CLI::ValidationError(option, schedule.error().message);
  return *std::move(schedule);
}

void declare_schedules(CLI::App& app, Options& options) {
  app.add_option_function<std::vector<std::string>>(
         "--backup-schedule",
         [&options](const std::vector<std::string>& texts) {
           for (const std::string& text : texts)
             options.schedules.push_back(schedule_in("--backup-schedule", text));
         },
         "report the ages of this schedule's backups in the metrics; may be repeated")
      ->type_name("JSON");
  app.add_option_function<std::string>(
         "--run-backup-schedule",
         [&options](const std::string& text) {
           options.schedule_to_run = schedule_in("--run-backup-schedule", text);
         },
         "serve no calls, but create and delete the snapshots of this schedule once")
      ->type_name("JSON");
}

void declare(CLI::App& app, Options& options, std::string& log_level) {
  app.set_version_flag("--version", "csi-controller " LVMD_VERSION);
  app.add_option("--csi-socket", options.csi_socket, "the socket for the sidecars")
      ->type_name("FILE")
      ->capture_default_str();
  app.add_option("--driver-name", options.controller.driver.name, "the name of the CSI driver")
      ->type_name("NAME")
      ->capture_default_str();
  app.add_option("--extra-mount-option", options.controller.driver.extra_mount_options,
                 "accept this mount option, which csi.extra-mount-options permits on the nodes; "
                 "may be repeated")
      ->type_name("NAME[=VALUE]");
  app.add_flag(
      "--attach-required", options.controller.attach_required,
      "serve the csi-attacher sidecar; the CSIDriver object must have attachRequired: true");
  app.add_option_function<std::string>(
         "--deleted-node-grace-period",
         [&options](const std::string& text) {
           options.cleanup.grace_period = parse_grace_period(text);
         },
         "how long a Node must be absent before deletions no longer wait for it; default: 1h")
      // The chart sets it, and its extraArgs may set it again.
      ->take_last()
      ->type_name("DURATION");
  app.add_flag("--delete-claims-of-deleted-nodes", options.cleanup.deletes_claims,
               "after that time, also delete the node's claims, unless their volumes have the "
               "reclaim policy Retain");
  app.add_flag("--moves", options.runs_moves, "carry out VolumeMove objects");
  app.add_option("--listen-address", options.listen_address,
                 "the address for probes and metrics; default: none")
      ->type_name("[HOST]:PORT");
  app.add_option("--log-level", log_level, "the lowest priority that is logged")
      ->check(CLI::IsMember(kLogLevels))
      ->type_name("LEVEL")
      ->capture_default_str();
  CLI::Option* const server =
      app.add_option("--kube-server", options.kube_server,
                     "the API server's URL, https://...; default: the pod's own cluster")
          ->type_name("URL");
  CLI::Option* const token =
      app.add_option("--kube-token-file", options.kube_token_file, "the file with the bearer token")
          ->type_name("FILE")
          ->capture_default_str();
  CLI::Option* const ca =
      app.add_option("--kube-ca-file", options.kube_ca_file, "the file with the API server's CA")
          ->type_name("FILE")
          ->capture_default_str();
  app.add_option("--kubeconfig", options.kubeconfig,
                 "a kubeconfig, whose current context replaces the three options above")
      ->type_name("FILE")
      ->excludes(server)
      ->excludes(token)
      ->excludes(ca);
}

void check(Options& options) {
  const std::string& driver = options.controller.driver.name;
  if (!api::is_object_name(driver) || driver.size() > kMaxDriverName)
    throw CLI::ValidationError(
        "--driver-name",
        fmt::format("\"{}\" must be at most {} of the characters a-z, 0-9, \"-\" and \".\", with a "
                    "letter or digit at both ends of each part",
                    driver, kMaxDriverName));
  const std::string& socket = options.csi_socket;
  if (!socket.starts_with('/') || socket.size() > kMaxSocketPath)
    throw CLI::ValidationError(
        "--csi-socket",
        fmt::format("\"{}\" must be an absolute path of at most {} bytes", socket, kMaxSocketPath));
  if (!options.kubeconfig.empty()) return;
  if (options.kube_server.empty()) options.kube_server = kube::in_cluster_server();
  if (options.kube_server.empty())
    throw CLI::ValidationError("--kube-server",
                               "is required unless --kubeconfig, or $KUBERNETES_SERVICE_HOST and "
                               "$KUBERNETES_SERVICE_PORT, are set");
  if (!options.kube_server.starts_with("https://"))
    throw CLI::ValidationError(
        "--kube-server", fmt::format("\"{}\" does not begin with https://", options.kube_server));
}

}  // namespace

std::expected<Options, int> parse_options(int argc, const char* const* argv, std::ostream& out,
                                          std::ostream& err) {
  Options options;
  std::string log_level = "info";
  CLI::App app{
      "The controller of lvmd's CSI driver: creates, expands and deletes volumes and snapshots "
      "through LogicalVolume objects.",
      "csi-controller"};
  try {
    declare(app, options, log_level);
    declare_schedules(app, options);
    app.parse(argc, argv);
    options.log_level = kLogLevels.at(log_level);
    check(options);
    return options;
  } catch (const CLI::Error& error) {
    return std::unexpected(app.exit(error, out, err));
  }
}

}  // namespace lvmd::controller
