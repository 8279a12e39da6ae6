// What lvmctl and lvmd-admin need of the host: programs, files, systemd and kubelet. All of it
// works while lvmd is down.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "lib/base/files.hpp"
#include "lib/base/result.hpp"

namespace lvmd::cli {

inline constexpr const char* kDefaultKubeletRoot = "/var/lib/kubelet";

// The path of the daemon of this installation.
[[nodiscard]] std::string lvmd_program();

// The path of a program that only lvmd and lvmctl start, such as "lvmd-admin".
[[nodiscard]] std::string private_program(const std::string& name);

// Returns a random UUID.
[[nodiscard]] std::string new_uuid();

// True if a system directory has the program.
[[nodiscard]] bool is_installed(const std::string& program);

// Runs a program that changes nothing, and returns its standard output. Kills it at the timeout.
[[nodiscard]] Result<std::string> query(const std::vector<std::string>& command,
                                        std::chrono::minutes timeout = std::chrono::minutes{1});

// Returns a property of a systemd unit, such as ActiveState, or "" if systemd does not respond.
[[nodiscard]] std::string unit_property(const std::string& unit, const std::string& property);

// True if lvmd.service runs another program than that of this package, as TopoLVM's unit does.
[[nodiscard]] bool is_service_foreign();

// Returns 0 or the errno of connect(2). gRPC reports all failures to connect alike.
[[nodiscard]] int try_connect(const std::string& path);

struct Kubelet {
  // False if kubelet neither runs nor has left a directory. `root` is the default then.
  bool is_found = false;
  std::string root = kDefaultKubeletRoot;
  // Empty if it is not known, and then probably the host name.
  std::string node_name{};
};

// Reads the arguments of a running kubelet, k3s or MicroK8s, and the configuration of k3s. If these
// name no directory, looks for known ones.
[[nodiscard]] Kubelet find_kubelet();

// Returns the flags that a configuration file of k3s stands for, or none if it is not valid YAML.
[[nodiscard]] std::vector<std::string> flags_of_k3s_config(const std::string& text);

struct Mismatch {
  std::string message;
  std::string remedy;
};

// Returns the reasons why lvmd cannot serve `kubelet` with these values of `csi` in lvmd.yaml.
[[nodiscard]] std::vector<Mismatch> compare_with_kubelet(const Kubelet& kubelet,
                                                         const std::string& root,
                                                         const std::string& node_name);

// Returns the last value of --NAME=VALUE, --NAME VALUE or k3s's --kubelet-arg NAME=VALUE, or "".
[[nodiscard]] std::string flag_value(const std::vector<std::string>& arguments,
                                     const std::string& name);

// These two return false if a path cannot be examined.
[[nodiscard]] bool exists(const std::string& path);
[[nodiscard]] bool is_same_path(const std::string& one, const std::string& other);

// Creates the file and its directory durably, and never leaves part of it. Fails if it exists.
[[nodiscard]] Status create_file(const std::string& path, const std::string& text);

}  // namespace lvmd::cli
