// The command line of lvmd-reconciler. Section 9 of docs/internals/reconciler.md describes the
// flags.
#pragma once

#include <chrono>
#include <expected>
#include <optional>
#include <string>

#include "lib/base/log.hpp"
#include "lib/base/result.hpp"
#include "reconciler/snapshots/online_snapshot.hpp"

namespace lvmd::reconciler {

enum class StoreKind { kDirectory, kKube };

struct Options {
  StoreKind store = StoreKind::kDirectory;
  std::string lvmd_socket = "/run/topolvm/lvmd.sock";
  std::string node_name;
  bool dry_run = false;
  // How long a volume without a LogicalVolume object is kept. If empty, it is never removed.
  std::optional<std::chrono::milliseconds> remove_orphans_after;
  // The address for probes and metrics. If empty, the reconciler does not serve HTTP.
  std::string listen_address;
  log::Priority log_level = log::Priority::kInfo;
  // Enables backups of snapshots to a restic repository, and restores from it [R-ONLINE-1].
  bool online_snapshots = false;
  // When a restored volume gets its status.volumeID.
  RestoreGate restore_gate = RestoreGate::kPhase;
  // For --store=directory.
  std::string manifests = "/etc/lvmd/manifests";
  std::string state_directory = "/var/lib/lvmd-reconciler";
  std::chrono::milliseconds delete_after{60'000};
  // For --store=kube.
  std::string kube_server;
  // Where other nodes reach this reconciler during a move. If empty, it moves nothing.
  std::string move_address;
  // If set, replaces the three other kube options.
  std::string kubeconfig;
  std::string kube_token_file = "/var/run/secrets/kubernetes.io/serviceaccount/token";
  std::string kube_ca_file = "/var/run/secrets/kubernetes.io/serviceaccount/ca.crt";
};

// Parses the arguments, with defaults from the environment. After printing the help, the version or
// an error, returns the exit status instead [R-CLI-20, R-CLI-21].
[[nodiscard]] std::expected<Options, int> parse_options(int argc, char** argv);

}  // namespace lvmd::reconciler
