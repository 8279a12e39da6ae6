#include "lvmctl/doctor/doctor.hpp"

#include <fmt/format.h>
#include <grp.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>
#include <set>

#include "lib/base/run_program.hpp"
#include "lib/base/split.hpp"
#include "lib/cli/terminal.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmctl/doctor/bundle.hpp"
#include "lvmctl/doctor/objects.hpp"
#include "lvmctl/host/host_config.hpp"
#include "lvmctl/volumes/features.hpp"
#include "lvmctl/volumes/usage.hpp"
#include "lvmctl/volumes/volumes.hpp"

namespace lvmd::cli {
namespace {

enum class Level : std::uint8_t { kOk, kWarning, kError };

struct Finding {
  Level level;
  std::string subject;
  std::string message;
  std::string remedy;
};

// Collects the findings of one subject after another.
class Report {
 public:
  // Runs `check`, which calls warn() and error(), and returns what to say if it calls neither.
  template <typename Check>
  void examine(std::string subject, const Check& check) {
    subject_ = std::move(subject);
    const std::size_t before = findings_.size();
    std::string summary = check(*this);
    if (findings_.size() == before) add(Level::kOk, std::move(summary), "");
  }
  void inform(std::string message) { add(Level::kOk, std::move(message), ""); }
  void warn(std::string message, std::string remedy) {
    add(Level::kWarning, std::move(message), std::move(remedy));
  }
  void error(std::string message, std::string remedy) {
    add(Level::kError, std::move(message), std::move(remedy));
  }
  [[nodiscard]] const std::vector<Finding>& findings() const { return findings_; }

 private:
  void add(Level level, std::string message, std::string remedy) {
    findings_.push_back({level, subject_, std::move(message), std::move(remedy)});
  }

  std::string subject_;
  std::vector<Finding> findings_;
};

bool is_in_any(std::initializer_list<const char*> directories, const std::string& file) {
  return std::ranges::any_of(directories,
                             [&file](const char* each) { return exists(each + ("/" + file)); });
}

// Returns the first version number in the text, such as "2.03.16", or "".
std::string version_in(const std::string& text) {
  const std::size_t begin = std::min(text.find_first_of("0123456789"), text.size());
  return text.substr(begin, text.find_first_not_of("0123456789.", begin) - begin);
}

std::string check_lvm(Report& report) {
  // The range of P-EXT-2.
  constexpr std::string_view kOldest = "2.03.11";
  constexpr std::string_view kNewest = "2.03.31";
  const std::string version = version_in(query({"lvm", "version"}).value_or(""));
  if (!is_installed("lvm"))
    report.error("LVM is not installed", "install the package lvm2");
  else if (version < kOldest || version > kNewest)
    report.warn(fmt::format("lvmd was tested with LVM {} to {}, and runs the slower program lvm "
                            "with this version ({})",
                            kOldest, kNewest, version.empty() ? "unknown" : version),
                "try your workload on a test node first");
  if (!is_installed("thin_check"))
    report.error("thin_check is missing, so LVM cannot check a thin pool",
                 "install thin-provisioning-tools, or device-mapper-persistent-data on RHEL");
  if (!is_installed("dmeventd"))
    report.warn("dmeventd is missing, so nothing monitors thin pools",
                "install the package dmeventd");
  for (const auto& [program, package] :
       {std::pair{"mkfs.ext4", "e2fsprogs"}, std::pair{"mkfs.xfs", "xfsprogs"}})
    if (!is_installed(program))
      report.error(fmt::format("{} is missing", program),
                   fmt::format("install the package {}", package));
  return "version " + version;
}

std::string check_modules(Report& report) {
  // The last line is about the module itself. "install" means that a command replaces it.
  const auto can_load = [](const std::string& name) {
    std::string lines = query({"modprobe", "--show-depends", name}).value_or("");
    if (lines.ends_with('\n')) lines.pop_back();
    const std::string last = lines.substr(lines.rfind('\n') + 1);
    return last.starts_with("insmod") || last.starts_with("builtin");
  };
  for (const std::string name : {"dm_mod", "dm_thin_pool"})
    if (!exists("/sys/module/" + name) && !can_load(name))
      report.error(fmt::format("the kernel cannot load the module {}", name),
                   "install the modules of the running kernel or boot the installed one, and check "
                   "/etc/modprobe.d");
  if (!exists("/sys/module/dm_crypt") && !can_load("dm_crypt"))
    report.warn("the kernel cannot load the module dm_crypt, so encrypted volumes cannot be used",
                "install the modules of the running kernel, and check /etc/modprobe.d");
  return "dm_mod and dm_thin_pool are available";
}

std::string check_udev(Report& report) {
  for (const std::string name : {"12-lvmd.rules", "59-lvmd.rules", "99-z-lvmd.rules"})
    if (const std::string own = "/etc/udev/rules.d/" + name; exists(own) && read_text(own).empty())
      report.error(own + " disables a rule of lvmd, so the host reads what pods write to volumes",
                   "remove that file, and run `udevadm control --reload`");
    else if (!is_in_any({"/usr/lib/udev/rules.d", "/lib/udev/rules.d", "/etc/udev/rules.d"}, name))
      report.error(name + " is missing, so the host reads what pods write to volumes",
                   "install the package lvmd again");
  if (!exists("/run/udev/control"))
    report.warn("udev is not running", "run `systemctl start systemd-udevd`");
  return "lvmd's rules are installed";
}

std::string check_group(Report& report) {
  const group* const entry = ::getgrnam("lvmd");  // NOLINT(concurrency-mt-unsafe)
  if (entry == nullptr)
    report.error("there is no group lvmd, so only root can use the socket",
                 "run `systemd-sysusers`");
  else if (entry->gr_gid != LVMD_GID)
    report.warn(
        fmt::format("the group lvmd has the GID {}, but the reconciler's pod has {} by "
                    "default, and cannot use the socket then",
                    entry->gr_gid, LVMD_GID),
        fmt::format("install the Helm chart with --set reconciler.groupID={}", entry->gr_gid));
  return fmt::format("lvmd has the GID {}", LVMD_GID);
}

std::string check_restic(Report& report, const HostConfig& config) {
  const std::string program = restic_program(config);
  const std::string version = version_in(query({program, "version"}).value_or(""));
  if (version.empty() || ::strverscmp(version.c_str(), "0.17") < 0)
    report.warn(fmt::format("backups need restic 0.17 or newer, but {} {}", program,
                            version.empty() ? "does not run" : "has version " + version),
                "install a newer restic, set transfers.restic in lvmd.yaml, and restart lvmd");
  return fmt::format("version {} in {}", version, program);
}

std::string check_config(Report& report, const std::string& path) {
  if (!exists(path)) {
    report.error(
        path + " does not exist",
        fmt::format(
            "run `lvmctl setup{}`, or copy lvmd.yaml from TopoLVM's ConfigMap for a migration",
            find_kubelet().is_found ? " --kubernetes" : ""));
    return {};
  }
  const std::array<std::string, 2> arguments{"check-config", path};
  const auto checked = run_program(lvmd_program(), arguments, std::chrono::minutes{1});
  const std::string remedy = "edit the file as lvmd.yaml(5) describes";
  if (!checked) {
    report.error(checked.error().message, remedy);
    return {};
  }
  constexpr std::string_view kPrefix = "warning: ";
  for (const std::string& line : split(checked->errors))
    report.warn(line.starts_with(kPrefix) ? line.substr(kPrefix.size()) : line, remedy);
  return path + " is valid";
}

// Adds the findings of one of lvmd-admin's checks.
void run_check(Report& report, std::vector<std::string> command) {
  // The program runs several LVM commands, each with its own timeout and a more precise error.
  constexpr std::chrono::minutes kTimeout{5};
  command.insert(command.begin(), private_program(kAdminProgram));
  const auto printed = query(command, kTimeout);
  if (!printed) return report.error(printed.error().message, "check the kernel's log");
  for (const Json& finding : Json::parse(*printed))
    if (finding.at("isError"))
      report.error(finding.at("message"), finding.at("remedy"));
    else
      report.warn(finding.at("message"), finding.at("remedy"));
}

std::string check_storage(Report& report, const HostConfig& config) {
  for (const auto& [name, pools] : config.volume_groups) {
    std::vector<std::string> command{"check-group", name};
    command.insert(command.end(), pools.begin(), pools.end());
    run_check(report, command);
  }
  return "all volume groups and thin pools exist";
}

std::string check_device_filter(Report& report) {
  run_check(report, {"check-filter"});
  return "LVM commands that you run do not read the content of volumes";
}

// kubelet records the driver of each mounted volume in a file beside the mount point.
void check_existing_volumes(Report& report, const HostConfig::Csi& csi) {
  std::set<std::string> drivers;
  std::set<std::string> types;
  const auto mount_table = read_mounts();
  if (!mount_table) return report.warn(mount_table.error().message, "");
  for (const auto& [device, mounts] : *mount_table)
    for (const Mount& mount : mounts) {
      if (!mount.target.contains("/kubernetes.io~csi/")) continue;
      const auto file = std::filesystem::path{mount.target}.parent_path() / "vol_data.json";
      const Json data = Json::parse(read_text(file), nullptr, /*allow_exceptions=*/false);
      const std::string driver = data.is_object() ? data.value("driverName", "") : "";
      if (!driver.starts_with("topolvm.")) continue;
      if (driver != csi.driver_name) drivers.insert(driver);
      if (fs_types::find(mount.fs_type) == nullptr) types.insert(mount.fs_type);
    }
  for (const std::string& driver : drivers)
    report.error(fmt::format("pods use volumes of the driver {}, but lvmd would serve {}", driver,
                             csi.driver_name),
                 fmt::format("set csi.driver-name in lvmd.yaml to {}", driver));
  for (const std::string& type : types)
    report.error(fmt::format("a pod uses a volume with {}, which lvmd does not mount", type),
                 fmt::format("copy its data to a claim with one of {}", fs_types::names()));
}

// kubelet tells the reconciler's pod the name of its Node, wherever that name has come from.
std::string node_name_of_reconciler(const HostConfig& config) {
  std::error_code error;
  for (const auto& process : std::filesystem::directory_iterator{"/proc", error}) {
    const std::string path = process.path();
    if (first_line(path + "/comm") == "lvmd-reconciler" &&
        is_same_path(path + "/root" + config.socket_path, config.socket_path))
      return flag_value(split(read_text(path + "/environ"), '\0'), "NODE_NAME");
  }
  return {};
}

std::string check_kubelet(Report& report, const HostConfig& config) {
  Kubelet kubelet = find_kubelet();
  if (std::string name = node_name_of_reconciler(config); !name.empty())
    kubelet.node_name = std::move(name);
  if (!kubelet.is_found && !config.csi) return "this host is not a Kubernetes node";
  const HostConfig::Csi csi = config.csi.value_or(HostConfig::Csi{});
  if (!config.csi)
    report.warn(
        "lvmd does not serve the kubelet of this host",
        fmt::format(
            "add `csi: {{kubelet-root: {}}}` to lvmd.yaml, and run `systemctl restart lvmd`",
            kubelet.root));
  else if (!kubelet.is_found && !exists(csi.kubelet_root + "/pods"))
    report.warn("no kubelet has used " + csi.kubelet_root,
                "start kubelet, or correct csi.kubelet-root in lvmd.yaml");
  else if (unit_property("lvmd.service", "ActiveState") == "active" && !is_service_foreign() &&
           !exists(fmt::format("{}/plugins_registry/lvmd-{}-reg.sock", csi.kubelet_root,
                               csi.driver_name)))
    report.error(fmt::format("lvmd's socket is missing from {}/plugins_registry: it was deleted, a "
                             "later mount hides it, or lvmd.yaml has changed",
                             csi.kubelet_root),
                 "run `systemctl restart lvmd`");
  if (config.csi)
    for (const auto& [message, remedy] :
         compare_with_kubelet(kubelet, csi.kubelet_root, csi.node_name))
      report.error(message, remedy);
  check_existing_volumes(report, csi);
  return "its directory is " + csi.kubelet_root;
}

void check_volume(Report& report, const v1::VolumeStatus& volume) {
  const std::string& name = volume.name();
  if (is_temporary(volume))
    report.warn(
        name + " is a temporary snapshot of a backup or a move",
        fmt::format("if lvmd does not remove it when that has ended, run `lvmctl remove {}`",
                    name));
  if (!volume.thin_pool().empty() && is_ext4_in_fstab(volume))
    report.warn(
        fmt::format("/etc/fstab mounts the thin volume {} without lvmd, so a boot after a "
                    "full pool can discard the journal of an ext4",
                    name),
        "write `/dev/VG/NAME PATH lvmd nofail,x-systemd.after=lvmd.service 0 0`, and no UUID or "
        "label, which a volume shares with its snapshots");
}

std::string check_daemon(Report& report, const GlobalOptions& global) {
  const std::string migrate = "stop it when you switch, as the migration guide describes";
  if (is_service_foreign()) {
    report.warn(
        "lvmd.service is another program's unit, probably TopoLVM's, and hides that of lvmd",
        fmt::format("remove {} when you switch, as the migration guide describes",
                    unit_property("lvmd.service", "FragmentPath")));
    return {};
  }
  auto daemon = connect(global, Daemon::Access::kRead);
  const auto node = daemon ? examined_status(*daemon) : std::unexpected(daemon.error());
  if (!node) {
    if (node.error().code == Code::kUnimplemented)
      report.warn("TopoLVM's lvmd, or an older lvmd, listens on the socket", migrate);
    else if (node.error().code == Code::kPermissionDenied)
      report.warn("you may not use lvmd's socket", "run this command as root");
    else if (node.error().code == Code::kInvalidArgument)
      report.error(node.error().message, "");
    else if (unit_property("lvmd.service", "UnitFileState") == "disabled")
      report.warn("lvmd is not enabled yet",
                  "run `lvmctl setup`, or follow the migration guide if TopoLVM is installed");
    else
      report.error("lvmd is not running",
                   "run `systemctl start lvmd`; `journalctl -u lvmd` shows why it stopped");
    return {};
  }
  if (node->version() != LVMD_VERSION)
    report.warn(fmt::format("lvmd {} runs, but {} is installed", node->version(), LVMD_VERSION),
                "run `systemctl restart lvmd`");
  for (const v1::VolumeGroupStatus& each : node->volume_groups())
    if (!is_working(each) && !each.message().empty())
      report.error(each.message(), "see the page on troubleshooting in lvmd's manual");
    else if (!each.message().empty())
      report.warn(each.message(), "");
  for (const v1::VolumeGroupStatus& each : node->volume_groups()) {
    for (const auto& [condition, names] : problems_of(each))
      report.error(fmt::format("{}: {}", fmt::join(names, ", "), condition.second), "");
    for (const v1::VolumeStatus& volume : each.volumes()) check_volume(report, volume);
  }
  if (const std::string users = describe_feature_users(*node); !users.empty())
    report.inform(
        "these volumes prevent a return to TopoLVM, or to an lvmd without their features: " +
        users);
  return fmt::format("version {} is running and healthy", node->version());
}

std::string check_objects(Report& report, const HostConfig& config, const std::string& file) {
  const Json list = Json::parse(read_text(file), nullptr, /*allow_exceptions=*/false);
  const auto problems = problems_of_objects(list, config);
  if (!problems) {
    report.error(fmt::format("{} {}", file, problems.error().message),
                 "write it with `kubectl get storageclasses,persistentvolumes -o json`");
    return {};
  }
  for (const auto& [message, remedy] : *problems) report.error(message, remedy);
  return "lvmd can serve TopoLVM's StorageClasses and PersistentVolumes in " + file;
}

Report examine_host(const GlobalOptions& global, const std::string& objects) {
  const HostConfig config =
      read_config(global.config_path).value_or(std::nullopt).value_or(HostConfig{});
  Report report;
  report.examine("LVM", check_lvm);
  report.examine("kernel modules", check_modules);
  report.examine("udev", check_udev);
  report.examine("group", check_group);
  report.examine("restic", [&](Report& r) { return check_restic(r, config); });
  report.examine("configuration", [&](Report& r) { return check_config(r, global.config_path); });
  if (::geteuid() != 0) {
    report.examine("permissions", [](Report& r) {
      r.warn("only root can check the volume groups and kubelet", "run this command with sudo");
      return "";
    });
  } else {
    report.examine("device filter", check_device_filter);
    if (!config.volume_groups.empty())
      report.examine("storage", [&](Report& r) { return check_storage(r, config); });
    if (exists(global.config_path))
      report.examine("kubelet", [&](Report& r) { return check_kubelet(r, config); });
  }
  if (!objects.empty())
    report.examine("cluster", [&](Report& r) { return check_objects(r, config, objects); });
  report.examine("lvmd", [&](Report& r) { return check_daemon(r, global); });
  return report;
}

}  // namespace

Status doctor(const GlobalOptions& global, const std::string& bundle, const std::string& objects) {
  constexpr std::array kLevels{std::pair{"ok", Color::kGreen}, std::pair{"warning", Color::kYellow},
                               std::pair{"error", Color::kRed}};
  const Report report = examine_host(global, objects);
  Json findings = Json::array();
  std::string text;
  for (const Finding& finding : report.findings()) {
    const auto [level, color] = kLevels[static_cast<std::size_t>(finding.level)];
    findings.push_back({{"level", level},
                        {"subject", finding.subject},
                        {"message", finding.message},
                        {"remedy", finding.remedy}});
    text += fmt::format("{} {}: {}\n", colored(color, fmt::format("{:7}", level)), finding.subject,
                        printable(finding.message));
    if (!finding.remedy.empty())
      text += fmt::format("        Remedy: {}\n", printable(finding.remedy));
  }
  print(is_structured(global.format) ? serialize(findings, global.format) : text);
  if (!bundle.empty()) {
    RETURN_IF_ERROR(write_bundle(global, bundle, serialize(findings, Format::kYaml)));
    note(fmt::format("Wrote {}. It has no passwords, but the names of volumes, claims and hosts.",
                     bundle));
  }
  if (!std::ranges::contains(report.findings(), Level::kError, &Finding::level)) return {};
  return fail(Code::kFailedPrecondition, "");
}

}  // namespace lvmd::cli
