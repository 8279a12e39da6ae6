#include "lvmctl/doctor/bundle.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>
#include <yaml-cpp/yaml.h>

#include <cstdlib>
#include <filesystem>

#include "lib/base/process.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmctl/host/host_config.hpp"

namespace lvmd::cli {
namespace {

// lvm-command-prefix is missing on purpose: it may be any command line.
constexpr std::string_view kPublicKeys =
    " socket-name socket-group metrics-address mount-roots strict transfers csi device-classes"
    " lvcreate-option-classes name volume-group default spare-gb erase erase-rate-mib type stripe"
    " keep-removed"
    " stripe-size lvcreate-options thin-pool overprovision-ratio data-high-water-percent"
    " metadata-high-water-percent options restic local-roots memory-mib cpu-percent io-weight"
    " max-running driver-name node-name kubelet-root max-volumes extra-mount-options << "
    "autoextend threshold-percent step max-size reserve mkfs-option-classes ext4 xfs btrfs "
    "io-limit-cgroups ";

YAML::Node redacted(const YAML::Node& node, int depth) {
  // An alias can make a node contain itself.
  constexpr int kMaxDepth = 6;
  if (depth > kMaxDepth) return YAML::Node{"REDACTED"};
  if (!node.IsMap() && !node.IsSequence()) return YAML::Clone(node);
  YAML::Node copy{node.Type()};
  for (const auto& entry : node)
    if (node.IsSequence())
      copy.push_back(redacted(entry, depth + 1));
    else if (const std::string& key = entry.first.Scalar(); kPublicKeys.contains(" " + key + " "))
      copy[key] = redacted(entry.second, depth + 1);
    else
      copy[key] = "REDACTED";
  return copy;
}

// Writes the output of a command, or the reason why there is none.
Status collect(const std::string& path, const std::vector<std::string>& command) {
  const UniqueFd file{::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
  if (!file) return fail_errno(errno, path);
  std::vector<std::string> limited{"timeout", "--signal=KILL", "60"};
  limited.insert(limited.end(), command.begin(), command.end());
  ASSIGN_OR_RETURN(
      auto process,
      Process::start({.arguments = limited, .output = file.get(), .errors = file.get()}));
  RETURN_IF_ERROR(process.wait());
  return {};
}

Status fill(const std::string& directory, const GlobalOptions& global,
            const std::string& findings) {
  RETURN_IF_ERROR(create_file(directory + "/doctor.yaml", findings));
  RETURN_IF_ERROR(
      create_file(directory + "/lvmd.yaml", redact_config(read_text(global.config_path))));
  std::error_code ignored;
  const std::string self = std::filesystem::read_symlink("/proc/self/exe", ignored);
  const auto lvmctl = [&](const char* command) {
    return std::vector<std::string>{self,       command,           "--output",
                                    "yaml",     "--config",        global.config_path,
                                    "--socket", global.socket_path};
  };
  const std::string admin = private_program(kAdminProgram);
  // No `dmsetup table`, mount options or command lines: those of other software can have secrets.
  const std::vector<std::pair<std::string, std::vector<std::string>>> commands{
      {"status.yaml", lvmctl("status")},
      {"volumes.yaml", lvmctl("list")},
      {"os-release", {"cat", "/etc/os-release", "/proc/version"}},
      {"units", {"systemctl", "list-units", "--all", "--no-pager", "lvmd*"}},
      {"journal", {"journalctl", "--no-pager", "--lines=5000", "--unit=lvmd*"}},
      {"kernel", {"journalctl", "--no-pager", "--lines=1000", "--dmesg", "--priority=warning"}},
      {"lsblk", {"lsblk", "--output=NAME,MAJ:MIN,SIZE,TYPE,RO,MOUNTPOINT"}},
      {"dmsetup", {"dmsetup", "status", "--noflush"}},
      {"lvm-version", {"lvm", "version"}},
      {"lvmconfig", {"lvm", "lvmconfig", "--type=diff"}},
      {"mdstat", {"cat", "/proc/mdstat"}},
      {"pvs", {admin, "query-lvm", "pvs"}},
      {"lvs", {admin, "query-lvm", "lvs", "--all", "--options=+segtype,devices"}}};
  for (const auto& [name, command] : commands)
    RETURN_IF_ERROR(collect(fmt::format("{}/{}", directory, name), command));
  return {};
}

Status pack(const std::string& parent, const UniqueFd& archive) {
  ASSIGN_OR_RETURN(auto tar, Process::start({.arguments = {"tar", "-czC", parent, "lvmd-bundle"},
                                             .output = archive.get()}));
  ASSIGN_OR_RETURN(const auto ended, tar.wait());
  if (ended.succeeded()) return {};
  return fail(Code::kInternal, "tar {}", describe(ended));
}

}  // namespace

std::string redact_config(const std::string& text) {
  try {
    return YAML::Dump(redacted(YAML::Load(text), 0)) + "\n";
  } catch (const YAML::Exception&) {
    return "# The file is not valid YAML.\n";
  }
}

Status write_bundle(const GlobalOptions& global, const std::string& path,
                    const std::string& findings) {
  const UniqueFd archive{::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
  if (!archive && errno == EEXIST)
    return fail(Code::kAlreadyExists, "{} exists already: pass another file to --bundle", path);
  if (!archive) return fail_errno(errno, "cannot create " + path);
  std::string parent = "/tmp/lvmctl-XXXXXX";
  Status written = ::mkdtemp(parent.data()) != nullptr ? Status{} : fail_errno(errno, parent);
  if (written) written = fill(parent + "/lvmd-bundle", global, findings);
  if (written) written = pack(parent, archive);
  std::error_code ignored;
  std::filesystem::remove_all(parent, ignored);
  if (!written) std::filesystem::remove(path, ignored);
  return written;
}

}  // namespace lvmd::cli
