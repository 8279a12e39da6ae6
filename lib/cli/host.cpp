#include "lib/cli/host.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>
#include <span>

#include "lib/base/run_program.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::cli {
namespace {

namespace fs = std::filesystem;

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

std::string lvmd_program() { return LVMD_SBINDIR "/lvmd"; }

bool exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

bool is_same_path(const std::string& one, const std::string& other) {
  std::error_code ignored;
  return fs::equivalent(one, other, ignored);
}

std::string private_program(const std::string& name) { return LVMD_LIBEXECDIR "/" + name; }

std::string new_uuid() { return first_line("/proc/sys/kernel/random/uuid"); }

bool is_installed(const std::string& program) {
  constexpr std::array kDirectories{"/usr/sbin/", "/sbin/", "/usr/bin/", "/bin/",
                                    "/usr/local/sbin/"};
  return std::ranges::any_of(kDirectories,
                             [&program](const char* each) { return exists(each + program); });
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

int try_connect(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (path.size() >= sizeof address.sun_path) return ENAMETOOLONG;
  path.copy(address.sun_path, path.size());
  const UniqueFd fd{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  if (!fd) return errno;
  return ::connect(fd.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) == 0 ? 0
                                                                                         : errno;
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

}  // namespace lvmd::cli
