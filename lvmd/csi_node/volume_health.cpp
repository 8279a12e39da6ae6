#include "lvmd/csi_node/volume_health.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/files.hpp"
#include "lvmd/cgroup/io_max.hpp"
#include "lvmd/volumes/service/conditions.hpp"

namespace lvmd::csi_node {
namespace {

using ::csi::v1::NodeGetStorageHealthResponse;

// CSI forbids two entries with the same status and reason.
void add(NodeGetStorageHealthResponse& response, ::csi::v1::StorageHealthErrorType status,
         std::string_view reason, const std::string& message) {
  for (auto& entry : *response.mutable_backend_health())
    if (entry.status() == status && entry.reason() == reason)
      return entry.set_message(entry.message() + "; " + message);
  auto& entry = *response.add_backend_health();
  entry.set_status(status);
  entry.set_reason(std::string{reason});
  entry.set_message(message);
}

}  // namespace

NodeGetStorageHealthResponse storage_health(const model::ClassCatalog& catalog,
                                            const volumes::ReadModel& read_model,
                                            const server::HealthSource& health) {
  std::set<std::string_view> names;
  for (const model::DeviceClass& device_class : catalog.device_classes)
    names.insert(device_class.volume_group);
  NodeGetStorageHealthResponse response;
  for (const std::string_view name : names) {
    if (const auto group = read_model.group(name); !group) {
      add(response, ::csi::v1::STORAGE_UNREACHABLE, "VolumeGroupUnavailable",
          group.error().message);
      continue;
    }
    const auto report = health.check(fmt::format("vg/{}", name));
    // There is no report if a reload has just removed the volume group.
    if (!report || report->reason.empty()) continue;
    add(response, ::csi::v1::STORAGE_DEGRADED,
        report->serves ? "VolumeGroupWarning" : "VolumeGroupNotServing", report->reason);
  }
  return response;
}

namespace {

using ::csi::v1::VolumeHealth;

void add(VolumeHealth& health, ::csi::v1::VolumeHealthErrorType status, std::string_view reason,
         std::string message) {
  for (auto& entry : *health.mutable_health_statuses())
    if (entry.reason() == reason) return entry.set_message(entry.message() + "; " + message);
  auto& entry = *health.add_health_statuses();
  entry.set_status(status);
  entry.set_reason(std::string{reason});
  entry.set_message(std::move(message));
}

void add_problem_of_device(VolumeHealth& health, const internal::VolumeDevice& device,
                           const std::string& block_devices) {
  const std::filesystem::path lv =
      fmt::format("{}/{}:{}", block_devices, device.major(), device.minor());
  bool is_suspended = first_line(lv / "dm/suspended") == "1";
  std::error_code error;
  if (const std::filesystem::directory_iterator mapping{lv / "holders", error};
      device.encrypted() && mapping != std::filesystem::directory_iterator{})
    is_suspended = is_suspended || first_line(mapping->path() / "dm/suspended") == "1";
  if (is_suspended)
    add(health, ::csi::v1::INACCESSIBLE, "DeviceSuspended",
        "the device of the volume is suspended");
}

void add_problem_of_file_system(VolumeHealth& health, const v1::GetUsageResponse& usage) {
  std::vector<std::string> counts;
  for (const v1::FileSystemError& error : usage.errors())
    if (error.kind() != "lost_writes")
      counts.push_back(fmt::format("{} is {}", error.kind(), error.count()));
  if (!counts.empty())
    add(health, ::csi::v1::DEGRADED, "FileSystemErrors",
        fmt::format("the file system counts these errors: {}", fmt::join(counts, ", ")));
}

}  // namespace

VolumeHealth health_of(const volumes::ResolvedVolume& volume, const v1::GetUsageResponse& usage,
                       std::span<const std::string> io_cgroups, const std::string& block_devices) {
  VolumeHealth health;
  health.set_volume_id(volume.volume->name);
  if (const auto condition = volumes::current_condition(*volume.group, *volume.volume);
      !condition.is_healthy())
    add(health, condition.is_unusable() ? ::csi::v1::INACCESSIBLE : ::csi::v1::DEGRADED,
        condition.reason, condition.message);
  add_problem_of_device(health, volume.device, block_devices);
  add_problem_of_file_system(health, usage);
  if (std::string problem = cgroup::IoMax{io_cgroups}.problem_of(*volume.volume); !problem.empty())
    add(health, ::csi::v1::DEGRADED, "IoLimitsNotEnforced", std::move(problem));
  return health;
}

::csi::v1::VolumeCondition condition_of(const VolumeHealth& health) {
  std::vector<std::string_view> problems;
  for (const auto& entry : health.health_statuses()) problems.push_back(entry.message());
  ::csi::v1::VolumeCondition condition;
  condition.set_abnormal(!problems.empty());
  condition.set_message(problems.empty() ? "no problem is known"
                                         : fmt::format("{}", fmt::join(problems, "; ")));
  return condition;
}

VolumeHealth health_without_group(const std::string& volume, const Error& error) {
  VolumeHealth health;
  health.set_volume_id(volume);
  add(health, ::csi::v1::INACCESSIBLE, "VolumeGroupUnavailable", error.message);
  return health;
}

}  // namespace lvmd::csi_node
