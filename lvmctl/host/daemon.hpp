// lvmctl's connection to lvmd, and the lookup of volumes by the names that people use.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lib/cli/options.hpp"
#include "lib/client/connection.hpp"
#include "lvmd/v1/status.pb.h"

namespace lvmd::cli {

// A volume, and the name of its volume group.
struct Volume {
  std::string volume_group;
  v1::VolumeStatus status;

  [[nodiscard]] const std::string& name() const { return status.name(); }
  [[nodiscard]] std::string path() const { return "/dev/" + volume_group + "/" + name(); }
  [[nodiscard]] client::VolumeName key() const { return {name(), status.device_class()}; }
};

// Finds the volume NAME, VG/NAME or NAMESPACE/CLAIM, in `device_class` if that is not empty.
// Returns NotFound, InvalidArgument if several match, or Unavailable if none matches and a volume
// group cannot be read.
[[nodiscard]] Result<Volume> find_volume(const v1::NodeStatus& node, std::string_view name,
                                         std::string_view device_class);

// Returns the class, or the default class for an empty name. An error lists the classes.
[[nodiscard]] Result<v1::DeviceClassStatus> find_class(const v1::NodeStatus& node,
                                                       std::string_view name);

// False also while a disk, a thin pool or a volume is not healthy, which lvmd only warns of.
[[nodiscard]] bool is_working(const v1::VolumeGroupStatus& group);

// Not thread-safe. Errors say what a person can do about them.
class Daemon {
 public:
  enum class Access : std::uint8_t { kRead, kWrite };

  // Returns PermissionDenied if this user may not use the socket, and Unavailable if nothing
  // listens on it. For kRead, tries the read-only socket too.
  [[nodiscard]] static Result<Daemon> connect(const std::string& socket_path, Access access);

  // Makes a unary call, for example call<proto::LVService>(&Stub::CreateLV, request).
  template <typename Service, typename Request, typename Response>
  [[nodiscard]] Result<Response> call(
      grpc::Status (Service::Stub::*method)(grpc::ClientContext*, const Request&, Response*),
      const Request& request, const client::Connection::Metadata& metadata = {}) {
    auto response = connection_->call(*connection_->stub<Service>(), method, request, metadata);
    if (!response) explain(response.error());
    return response;
  }

  [[nodiscard]] client::Connection& connection() { return *connection_; }

  [[nodiscard]] Result<v1::NodeStatus> status(bool with_volumes);

  // Returns the actual size in bytes.
  [[nodiscard]] Result<std::uint64_t> create(const client::NewVolume& wanted);

  // Calls status() and find_volume().
  [[nodiscard]] Result<Volume> volume(std::string_view name, std::string_view device_class);

 private:
  explicit Daemon(const std::string& socket_path);
  void explain(Error& error) const;

  std::unique_ptr<client::Connection> connection_;
};

// Connects to the socket that the options select.
[[nodiscard]] Result<Daemon> connect(const GlobalOptions& options, Daemon::Access access);

}  // namespace lvmd::cli
