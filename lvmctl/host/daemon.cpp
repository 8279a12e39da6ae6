#include "lvmctl/host/daemon.hpp"

#include <fmt/format.h>
#include <grp.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "lib/api/reason.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/reason.hpp"
#include "lib/client/lvmd_client.hpp"
#include "lvmctl/host/host_config.hpp"
#include "lvmd/v1/status.grpc.pb.h"

namespace lvmd::cli {
namespace {

// The rule is P-SOCK-2.
std::string read_only_socket(std::string path) {
  return path.insert(path.ends_with(".sock") ? path.size() - 5 : path.size(), "-ro");
}

std::string group_of(const std::string& path) {
  struct stat status{};
  // NOLINTNEXTLINE(concurrency-mt-unsafe)
  const group* const owner =
      ::stat(path.c_str(), &status) == 0 ? ::getgrgid(status.st_gid) : nullptr;
  return owner == nullptr ? "lvmd" : owner->gr_name;
}

bool is_called(const v1::VolumeStatus& volume, const std::string& volume_group,
               std::string_view name) {
  if (name.starts_with("/dev/")) name.remove_prefix(5);
  return name == volume.name() || name == volume_group + "/" + volume.name() ||
         (!name.empty() && name == volume.claim());
}

}  // namespace

Result<Volume> find_volume(const v1::NodeStatus& node, std::string_view name,
                           std::string_view device_class) {
  std::string only_group;
  if (!device_class.empty()) {
    ASSIGN_OR_RETURN(const auto found, find_class(node, device_class));
    only_group = found.volume_group();
  }
  std::vector<Volume> found;
  std::vector<std::string> paths;
  const v1::VolumeGroupStatus* unreadable = nullptr;
  for (const v1::VolumeGroupStatus& group : node.volume_groups()) {
    if (!only_group.empty() && group.name() != only_group) continue;
    if (group.disks().empty()) unreadable = &group;
    for (const v1::VolumeStatus& volume : group.volumes())
      if (is_called(volume, group.name(), name)) {
        found.push_back({group.name(), volume});
        paths.push_back(found.back().path());
      }
  }
  if (found.size() == 1) return found.front();
  if (!found.empty())
    return fail(Code::kInvalidArgument, "\"{}\" names several volumes: pass one of {}", name,
                fmt::join(paths, ", "));
  if (unreadable != nullptr)
    return fail(Code::kUnavailable, "cannot look for volume \"{}\" in volume group {}: {}", name,
                unreadable->name(), unreadable->message());
  return fail(Code::kNotFound,
              "there is no volume \"{}\": `lvmctl list` shows the volumes, with --removed those "
              "that can be brought back, and a claim is written as NAMESPACE/NAME",
              name);
}

Result<v1::DeviceClassStatus> find_class(const v1::NodeStatus& node, std::string_view name) {
  std::vector<std::string> names;
  for (const v1::DeviceClassStatus& device_class : node.device_classes()) {
    if (name.empty() ? device_class.is_default() : device_class.name() == name) return device_class;
    names.push_back(device_class.name());
  }
  return fail(Code::kInvalidArgument, "there is no {}: pass --class with one of {}",
              name.empty() ? "default device class" : fmt::format("device class \"{}\"", name),
              fmt::join(names, ", "));
}

bool is_working(const v1::VolumeGroupStatus& group) {
  const auto is_healthy = [](const auto& each) { return each.condition().reason().empty(); };
  // The removal of a disk is no fault.
  const auto is_sound = [&is_healthy](const v1::DiskStatus& disk) {
    return is_healthy(disk) || disk.condition().reason() == "DiskBeingRemoved";
  };
  return group.healthy() && std::ranges::all_of(group.disks(), is_sound) &&
         std::ranges::all_of(group.thin_pools(), is_healthy) &&
         std::ranges::all_of(group.volumes(), is_healthy);
}

Result<Daemon> connect(const GlobalOptions& options, Daemon::Access access) {
  if (!options.socket_path.empty()) return Daemon::connect(options.socket_path, access);
  // lvmd may run although its file is broken, or not readable for this user.
  const auto config = read_config(options.config_path).value_or(std::nullopt);
  if (!config && options.config_path != GlobalOptions{}.config_path)
    return fail(Code::kInvalidArgument, "cannot read --config {}: correct it, or pass --socket",
                options.config_path);
  return Daemon::connect(config.value_or(HostConfig{}).socket_path, access);
}

Daemon::Daemon(const std::string& socket_path)
    : connection_(std::make_unique<client::Connection>(socket_path, client::kCallTimeout)) {}

Result<Daemon> Daemon::connect(const std::string& socket_path, Access access) {
  const int error = try_connect(socket_path);
  if (error == 0) return Daemon{socket_path};
  if (error != EACCES)
    return fail(Code::kUnavailable,
                "lvmd does not listen on {}: start it with `systemctl start lvmd`, or run `lvmctl "
                "setup` on a new host",
                socket_path);
  if (access == Access::kRead && try_connect(read_only_socket(socket_path)) == 0)
    return Daemon{read_only_socket(socket_path)};
  return fail(Code::kPermissionDenied,
              "you may not use {}: run lvmctl as root or as a member of the group {}", socket_path,
              group_of(socket_path) + (access == Access::kRead ? " or lvmd-ro" : ""));
}

Result<std::uint64_t> Daemon::create(const client::NewVolume& wanted) {
  auto size = client::create_volume(*connection_, wanted);
  if (size) return static_cast<std::uint64_t>(size->value);
  explain(size.error());
  return std::unexpected(std::move(size.error()));
}

void Daemon::explain(Error& error) const {
  const std::string& socket = connection_->socket_path();
  if (error.code == Code::kUnimplemented)
    error.message = fmt::format(
        "the server on {} does not offer this call, so it is TopoLVM's lvmd, an older lvmd or the "
        "read-only socket: run `lvmctl doctor`",
        socket);
  if (error.reason == reconciler_reason::kLvmdUnreachable)
    error.message =
        fmt::format("lvmd does not respond on {}: `lvmctl doctor` shows the reason", socket);
  // lvmd's messages name the fields of its API, and some have the wording of TopoLVM's.
  const auto value = [&error](std::string_view key) {
    const auto found =
        std::ranges::find(error.metadata, key, [](const auto& each) { return each.first; });
    return found == error.metadata.end() ? std::string{} : found->second;
  };
  if (const auto available = parse_number<std::uint64_t>(value(key::kAvailable));
      available && error.reason == reason::kNotEnoughSpace && value(key::kPool).empty())
    error.message = fmt::format(
        "{} has only {} available: remove volumes, or add space with `lvmctl setup --disk` "
        "and, for a thin pool, `lvextend`",
        value(key::kDeviceClass).empty() ? "the class" : "class " + value(key::kDeviceClass),
        format_size(*available));
  if (error.reason == reason::kMountDiffers)
    error.message = "the volume is mounted there with other options: unmount it first";
  if (error.reason == reason::kMountBusy && value(key::kHolder).starts_with("lvmctl"))
    error.message = "the current directory is on the volume: change to another one first";
  if (error.code == Code::kDeadlineExceeded)
    error.message =
        "lvmd has not responded in time, and may still make the change: check `lvmctl status`";
}

Result<v1::NodeStatus> Daemon::status(bool with_volumes) {
  // systemd accepts connections even while lvmd cannot start. A running lvmd responds at once.
  constexpr std::chrono::seconds kTimeout{20};
  v1::GetStatusRequest request;
  request.set_volumes(with_volumes);
  v1::NodeStatus node;
  Status called = connection_->exchange([&](grpc::ClientContext& context) {
    context.set_deadline(std::chrono::system_clock::now() + kTimeout);
    return connection_->stub<v1::StatusService>()->GetStatus(&context, request, &node);
  });
  if (called) return node;
  Error& error = called.error();
  if (error.code == Code::kDeadlineExceeded)
    error = Error{.code = Code::kUnavailable, .message = {}}.because(
        reconciler_reason::kLvmdUnreachable);
  explain(error);
  return std::unexpected(error);
}

Result<Volume> Daemon::volume(std::string_view name, std::string_view device_class) {
  ASSIGN_OR_RETURN(const auto node, status(/*with_volumes=*/true));
  return find_volume(node, name, device_class);
}

}  // namespace lvmd::cli
