#include "lvmctl/host.hpp"

#include <fcntl.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <ranges>
#include <span>

#include "lib/base/run_program.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::ctl {
namespace {

namespace fs = std::filesystem;

// Keys are case-insensitive, as in TopoLVM, and a mapping may merge others.
std::optional<YAML::Node> member(const std::optional<YAML::Node>& mapping, const char* key,
                                 int depth = 0) {
  constexpr int kMaxDepth = 8;
  if (!mapping || depth > kMaxDepth) return std::nullopt;
  if (mapping->IsSequence()) {
    for (const auto& merged : *mapping)
      if (auto found = member(YAML::Node{merged}, key, depth + 1)) return found;
    return std::nullopt;
  }
  if (!mapping->IsMap()) return std::nullopt;
  for (const auto& entry : *mapping)
    if (::strcasecmp(entry.first.Scalar().c_str(), key) == 0)
      return entry.second.IsNull() ? std::nullopt : std::optional{entry.second};
  const YAML::Node merged = (*mapping)["<<"];
  return merged ? member(merged, key, depth + 1) : std::nullopt;
}

std::string text_of(const std::optional<YAML::Node>& mapping, const char* key,
                    const std::string& otherwise = "") {
  const auto value = member(mapping, key);
  return value && !value->Scalar().empty() ? value->Scalar() : otherwise;
}

HostConfig config_of(const YAML::Node& document) {
  HostConfig config;
  config.socket_path = text_of(document, "socket-name", config.socket_path);
  config.restic = text_of(member(document, "transfers"), "restic");
  if (const auto csi = member(document, "csi")) {
    const HostConfig::Csi defaults;
    config.csi = {.driver_name = text_of(csi, "driver-name", defaults.driver_name),
                  .kubelet_root = text_of(csi, "kubelet-root", defaults.kubelet_root),
                  .node_name = text_of(csi, "node-name")};
  }
  const auto classes = member(document, "device-classes");
  if (!classes || !classes->IsSequence()) return config;
  for (const auto& item : *classes) {
    const std::optional<YAML::Node> device_class{YAML::Node{item}};
    auto& pools = config.volume_groups[text_of(device_class, "volume-group")];
    const std::string pool = text_of(member(device_class, "thin-pool"), "name");
    if (text_of(device_class, "type") == "thin" && std::ranges::count(pools, pool) == 0)
      pools.push_back(pool);
    const auto options = member(device_class, "lvcreate-options");
    config.classes.push_back({.volume_group = text_of(device_class, "volume-group"),
                              .is_thin = text_of(device_class, "type") == "thin",
                              .is_mirrored = options && YAML::Dump(*options).contains("raid1"),
                              .erase = text_of(device_class, "erase", "none")});
  }
  return config;
}

// Returns no arguments unless the process is a kubelet of this host, and not that of a container.
std::vector<std::string> kubelet_arguments(const fs::path& process) {
  const std::string name = first_line(process / "comm");
  const bool is_kubelet = name == "kubelet" || name == "kubelite" || name.starts_with("k3s-");
  if (!is_kubelet || !is_same_path(process / "root", "/")) return {};
  auto arguments = split(read_text(process / "cmdline"), '\0');
  if (const std::string file = flag_value(arguments, "kubelet-args-file"); !file.empty())
    return split(read_text(file), '\n');
  return arguments;
}

}  // namespace

bool HostConfig::is_mirrored(const std::string& volume_group) const {
  auto thick = classes | std::views::filter([&](const Class& each) {
                 return each.volume_group == volume_group && !each.is_thin;
               });
  return !thick.empty() && std::ranges::all_of(thick, &Class::is_mirrored);
}

std::string HostConfig::erasure(const std::string& volume_group) const {
  for (const char* const method : {"zero", "discard"})
    for (const Class& each : classes)
      if (each.volume_group == volume_group && each.erase == method) return method;
  return {};
}

std::string lvmd_program() { return LVMD_SBINDIR "/lvmd"; }

bool exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

bool is_same_path(const std::string& one, const std::string& other) {
  std::error_code ignored;
  return fs::equivalent(one, other, ignored);
}

// Unlike write_durably(), this cannot leave a temporary file in /etc.
Status create_file(const std::string& path, const std::string& text) {
  std::error_code error;
  const fs::path directory = fs::absolute(path, error).parent_path();
  fs::create_directories(directory, error);
  const UniqueFd fd{::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0644)};
  if (!fd) return fail_errno(errno, path);
  RETURN_IF_ERROR(write_all(fd.get(), text, path));
  const std::string unnamed = "/proc/self/fd/" + std::to_string(fd.get());
  if (::fsync(fd.get()) != 0 ||
      ::linkat(AT_FDCWD, unnamed.c_str(), AT_FDCWD, path.c_str(), AT_SYMLINK_FOLLOW) != 0 ||
      ::syncfs(fd.get()) != 0)
    return fail_errno(errno, path);
  return {};
}

Result<std::optional<HostConfig>> read_config(const std::string& path) {
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!fd && errno == ENOENT) return std::nullopt;
  if (!fd) return fail_errno(errno, path);
  ASSIGN_OR_RETURN(const auto text, read_all(fd.get(), path));
  try {
    return config_of(YAML::Load(text));
  } catch (const YAML::Exception&) {
    return fail(Code::kFailedPrecondition,
                "{0} is not valid YAML: `lvmd check-config {0}` shows the place", path);
  }
}

Result<std::string> query(const std::vector<std::string>& command, std::chrono::minutes timeout) {
  ASSIGN_OR_RETURN(auto output,
                   run_program(command.front(), std::span{command}.subspan(1), timeout));
  return std::move(output.out);
}

std::string unit_property(const std::string& unit, const std::string& property) {
  const auto lines =
      split(query({"systemctl", "show", "--value", "--property", property, unit}).value_or(""));
  return lines.empty() ? "" : lines.front();
}

bool is_service_foreign() {
  // "{ path=/usr/sbin/lvmd ; argv[]=…"
  const auto words = split(unit_property("lvmd.service", "ExecStart"), ' ');
  return words.size() > 1 && words[1].starts_with("path=") &&
         !is_same_path(words[1].substr(5), lvmd_program());
}

std::string flag_value(const std::vector<std::string>& arguments, const std::string& name) {
  std::string value;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    std::string_view argument = arguments[i];
    if (argument == "--" + name && i + 1 < arguments.size()) value = arguments[i + 1];
    for (const std::string_view prefix : {"--kubelet-arg=", "--"})
      if (argument.starts_with(prefix)) argument.remove_prefix(prefix.size());
    if (argument.starts_with(name + "=")) value = argument.substr(name.size() + 1);
  }
  return value;
}

Kubelet find_kubelet() {
  Kubelet kubelet;
  bool is_running = false;
  std::error_code error;
  for (fs::directory_iterator process{"/proc", error}, end; !error && process != end;
       process.increment(error)) {
    const auto arguments = kubelet_arguments(process->path());
    if (arguments.empty()) continue;
    is_running = true;
    kubelet.node_name = flag_value(arguments, "hostname-override");
    if (kubelet.node_name.empty()) kubelet.node_name = flag_value(arguments, "node-name");
    for (char& c : kubelet.node_name) c = static_cast<char>(std::tolower(c));
    if (const std::string root = flag_value(arguments, "root-dir"); root.starts_with('/')) {
      kubelet.root = (fs::path{root} / "").lexically_normal().parent_path();
      kubelet.is_found = true;
      return kubelet;
    }
    // Unlike the others, kubelet itself has no further source of its arguments.
    if (first_line(process->path() / "comm") == "kubelet") {
      kubelet.is_found = true;
      return kubelet;
    }
  }
  // MicroK8s links the default directory to its own, so the default is last.
  for (const std::string root :
       {"/var/snap/microk8s/common/var/lib/kubelet", "/var/lib/k0s/kubelet", kDefaultKubeletRoot})
    if (exists(root + "/pods"))
      return {.is_found = true, .root = root, .node_name = kubelet.node_name};
  kubelet.is_found = is_running;
  return kubelet;
}

std::string restic_program(const HostConfig& config) {
  if (!config.restic.empty()) return config.restic;
  return exists(LVMD_LIBEXECDIR "/restic") ? LVMD_LIBEXECDIR "/restic" : "/usr/bin/restic";
}

}  // namespace lvmd::ctl
