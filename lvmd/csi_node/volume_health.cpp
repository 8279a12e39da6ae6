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
#include "lvmd/model/health.hpp"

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
using model::PoolHealth;

void add(VolumeHealth& health, ::csi::v1::VolumeHealthErrorType status, std::string_view reason,
         std::string message) {
  auto& entry = *health.add_health_statuses();
  entry.set_status(status);
  entry.set_reason(std::string{reason});
  entry.set_message(std::move(message));
}

void add_problems_of_volume(VolumeHealth& health, const model::LogicalVolume& lv) {
  const bool is_degraded = lv.redundancy == model::Redundancy::kDegraded;
  if (lv.partial)
    add(health, is_degraded ? ::csi::v1::DEGRADED : ::csi::v1::INACCESSIBLE,
        "PhysicalVolumeMissing", "a physical volume of the volume is missing");
  if (is_degraded)
    add(health, ::csi::v1::DEGRADED, "LegFailed", "a RAID or mirror leg of the volume has failed");
}

void add_problem_of_pool(VolumeHealth& health, const volumes::ResolvedVolume& volume) {
  const std::string& name = volume.volume->pool;
  const model::LogicalVolume* const pool = name.empty() ? nullptr : volume.group->find(name);
  if (pool == nullptr || !pool->pool_condition) return;
  const PoolHealth state = pool->pool_condition->health();
  if (state == PoolHealth::kOk) return;
  const bool has_failed = state == PoolHealth::kFailed || state == PoolHealth::kError;
  add(health, has_failed ? ::csi::v1::INACCESSIBLE : ::csi::v1::DEGRADED,
      has_failed ? "ThinPoolFailed" : "ThinPoolDegraded",
      fmt::format("the state of thin pool {}/{} is {}", volume.group->name, name,
                  model::to_string(state)));
}

void add_problem_of_device(VolumeHealth& health, const internal::VolumeDevice& device,
                           const std::string& block_devices) {
  if (device.major() == 0)
    return add(health, ::csi::v1::INACCESSIBLE, "VolumeInactive",
               "the volume is inactive, so it has no device");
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
    if (error.kind() == "lost_writes")
      add(health, ::csi::v1::DEGRADED, "WritesLost",
          "the kernel could not write cached data of the volume: make room in its thin pool, "
          "restart the pod, and check its data");
    else
      counts.push_back(fmt::format("{} is {}", error.kind(), error.count()));
  if (!counts.empty())
    add(health, ::csi::v1::DEGRADED, "FileSystemErrors",
        fmt::format("the kernel has recorded errors of the file system: {}",
                    fmt::join(counts, ", ")));
}

}  // namespace

VolumeHealth health_of(const volumes::ResolvedVolume& volume, const v1::GetUsageResponse& usage,
                       std::span<const std::string> io_cgroups, const std::string& block_devices) {
  VolumeHealth health;
  health.set_volume_id(volume.volume->name);
  add_problems_of_volume(health, *volume.volume);
  add_problem_of_pool(health, volume);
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

}  // namespace lvmd::csi_node
