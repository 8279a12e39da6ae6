// Queries of the host that work while lvmd is down: lvmd.yaml, systemd and kubelet.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/files.hpp"
#include "lib/base/result.hpp"

namespace lvmd::ctl {

inline constexpr const char* kDefaultKubeletRoot = "/var/lib/kubelet";

// The path of the daemon of this installation.
[[nodiscard]] std::string lvmd_program();

// The keys of lvmd.yaml that lvmctl needs. `lvmd check-config` validates the file, this does not.
struct HostConfig {
  struct Csi {
    std::string driver_name = "topolvm.io";
    std::string kubelet_root = kDefaultKubeletRoot;
    std::string node_name;
  };

  struct Class {
    std::string volume_group;
    bool is_thin = false;
    // Its lvcreate-options ask for RAID 1.
    bool is_mirrored = false;
    std::string erase;
  };

  std::string socket_path = "/run/topolvm/lvmd.sock";
  // The volume groups of the device classes, each with its thin pools.
  std::map<std::string, std::vector<std::string>> volume_groups;
  std::optional<Csi> csi;
  // Empty for the default.
  std::string restic;
  std::vector<Class> classes;

  // True if the group has a thick class, and all of those are mirrored.
  [[nodiscard]] bool is_mirrored(const std::string& volume_group) const;
  // The most thorough erasure that a class of the group demands: "zero", "discard" or "".
  [[nodiscard]] std::string erasure(const std::string& volume_group) const;
};

// Returns nullopt if there is no such file.
[[nodiscard]] Result<std::optional<HostConfig>> read_config(const std::string& path);

// Runs a program that changes nothing, and returns its standard output. Kills it at the timeout.
[[nodiscard]] Result<std::string> query(const std::vector<std::string>& command,
                                        std::chrono::minutes timeout = std::chrono::minutes{1});

// Returns a property of a systemd unit, such as ActiveState, or "" if systemd does not respond.
[[nodiscard]] std::string unit_property(const std::string& unit, const std::string& property);

// True if lvmd.service runs another program than that of this package, as TopoLVM's unit does.
[[nodiscard]] bool is_service_foreign();

struct Kubelet {
  // False if kubelet neither runs nor has left a directory. `root` is the default then.
  bool is_found = false;
  std::string root = kDefaultKubeletRoot;
  // Empty unless kubelet's arguments override the host name.
  std::string node_name{};
};

// Reads the arguments of a running kubelet, k3s or MicroK8s, and else looks for known directories.
[[nodiscard]] Kubelet find_kubelet();

// Returns the last value of --NAME=VALUE, --NAME VALUE or k3s's --kubelet-arg NAME=VALUE, or "".
[[nodiscard]] std::string flag_value(const std::vector<std::string>& arguments,
                                     const std::string& name);

// These two return false if a path cannot be examined.
[[nodiscard]] bool exists(const std::string& path);
[[nodiscard]] bool is_same_path(const std::string& one, const std::string& other);

// Creates the file and its directory durably, and never leaves part of it. Fails if it exists.
[[nodiscard]] Status create_file(const std::string& path, const std::string& text);

// Returns the path of the restic that lvmd runs with this configuration.
[[nodiscard]] std::string restic_program(const HostConfig& config);

}  // namespace lvmd::ctl
