#include "lvmd/lvm/devmapper/device_mapper.hpp"

#include <libdevmapper.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdarg>
#include <cstdint>
#include <cstdio>
#include <new>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/unique_c.hpp"
#include "lvmd/lvm/devmapper/device_name.hpp"
#include "lvmd/lvm/devmapper/target_status.hpp"
#include "lvmd/model/health.hpp"
#include "lvmd/model/logical_volume.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::devmapper {
namespace {

using DmTask = UniqueC<dm_task, &dm_task_destroy>;

struct ByUuid {
  std::string uuid;
};

DmTask create(int type) {
  DmTask task{dm_task_create(type)};
  // The function only allocates memory.
  if (!task) throw std::bad_alloc{};
  return task;
}

Result<DmTask> run(DmTask task, const std::string& what) {
  // Without this flag, a status call makes the kernel commit a thin pool's metadata and wait for
  // the disk.
  dm_task_no_flush(task.get());
  if (dm_task_run(task.get()) != 0) return task;
  if (const int error = dm_task_get_errno(task.get()); error != 0)
    return fail_errno(error, fmt::format("device-mapper: {}", what));
  return fail(Code::kInternal,
              "device-mapper: {}: /dev/mapper/control cannot be used: is the dm_mod module loaded, "
              "and does the caller have CAP_SYS_ADMIN?",
              what);
}

// For DM_DEVICE_INFO and DM_DEVICE_STATUS, a device that does not exist is not an error.
Result<DmTask> run_task(int type, const ByUuid& device) {
  DmTask task = create(type);
  if (dm_task_set_uuid(task.get(), device.uuid.c_str()) == 0)
    return fail(Code::kInternal, "device-mapper rejects the UUID \"{}\"", device.uuid);
  return run(std::move(task), device.uuid);
}

// Returns nullopt if the device does not exist.
Result<std::optional<model::DeviceState>> device_state(dm_task* task) {
  dm_info info{};
  if (dm_task_get_info(task, &info) == 0)
    return fail(Code::kInternal, "device-mapper returns no information about a device");
  if (info.exists == 0) return std::nullopt;
  return model::DeviceState{.major = info.major,
                            .minor = info.minor,
                            .open_count = info.open_count,
                            .suspended = info.suspended != 0,
                            .read_only = info.read_only != 0,
                            .live_table = info.live_table != 0,
                            .inactive_table = info.inactive_table != 0};
}

// Calls `visit` for each target in the result of a DM_DEVICE_STATUS task, until the first error.
Status for_each_target(
    dm_task* task,
    const std::function<Status(std::string_view type, const std::string& status)>& visit) {
  void* next = nullptr;
  do {
    std::uint64_t start = 0;
    std::uint64_t length = 0;
    char* type = nullptr;
    char* status = nullptr;
    next = dm_get_next_target(task, next, &start, &length, &type, &status);
    if (type == nullptr || status == nullptr) continue;
    RETURN_IF_ERROR(visit(type, status));
  } while (next != nullptr);
  return {};
}

// The lowest three bits of libdevmapper's levels are syslog's levels. The other bits are flags.
constexpr int kLevelMask = 7;
constexpr int kWarning = 4;

// Passes errors and warnings to lvmd's log, both as warnings: the caller decides whether an
// operation has failed. libdevmapper requires a variadic function.
// NOLINTNEXTLINE(cert-dcl50-cpp)
__attribute__((format(printf, 5, 6))) void to_log(int level, const char* /*file*/, int /*line*/,
                                                  int /*errno_or_class*/, const char* format, ...) {
  if ((level & kLevelMask) > kWarning) return;
  std::array<char, 1024> text{};
  va_list arguments;
  va_start(arguments, format);
  const int length = std::vsnprintf(text.data(), text.size(), format, arguments);
  va_end(arguments);
  if (length < 0) return;
  log::warning(fmt::format("libdevmapper: {}", text.data()));
}

// Returns nullopt if the device is gone or has another target, as it can during an LVM command.
Result<std::optional<model::ThinPoolState>> pool_state(dm_task* task) {
  ASSIGN_OR_RETURN(const auto device, device_state(task));
  if (!device) return std::nullopt;
  std::optional<std::string> line;
  auto visited = for_each_target(task, [&](std::string_view target, const std::string& status) {
    if (target == "thin-pool") line = status;
    return Status{};
  });
  RETURN_IF_ERROR(visited);
  if (!line) return std::nullopt;
  ASSIGN_OR_RETURN(auto state, parse_thin_pool_status(*line));
  state.device = *device;
  return std::optional{state};
}

// Returns nullopt if the device is gone.
Result<std::optional<model::VolumeDevice>> with_targets(const std::string& uuid) {
  ASSIGN_OR_RETURN(const auto task, run_task(DM_DEVICE_STATUS, ByUuid{uuid}));
  ASSIGN_OR_RETURN(const auto state, device_state(task.get()));
  if (!state) return std::nullopt;
  model::VolumeDevice device{.state = *state, .target = {}};
  auto visited =
      for_each_target(task.get(), [&](std::string_view target, const std::string& line) -> Status {
        ASSIGN_OR_RETURN(device.target, parse_target_status(target, line, device.target));
        return {};
      });
  RETURN_IF_ERROR(visited);
  return device;
}

void add_device(const LvLayer& device, const model::VolumeDevice& found,
                model::VgDevices& devices) {
  if (device.layer == DeviceLayer::kReal) {
    devices.real.insert_or_assign(device.lv_id, found);
  } else if (device.layer == DeviceLayer::kCachePart) {
    // The top-level device of a cache volume takes precedence.
    devices.volumes.try_emplace(device.lv_id, found);
  } else {
    devices.volumes.insert_or_assign(device.lv_id, found);
  }
}

}  // namespace

DeviceMapper::DeviceMapper() { dm_log_with_errno_init(&to_log); }

Status DeviceMapper::check_table(std::uint64_t number, const std::string& uuid,
                                 const std::string& lv_id, model::VgDevices& devices) {
  ASSIGN_OR_RETURN(const auto below, control_->dependencies(number));
  const auto is_present = [this](std::uint64_t each) {
    return present_.contains(each) || (!has_left(each) && present_.insert(each).second);
  };
  if (!below.empty() && std::ranges::all_of(below, is_present)) return {};
  // LVM may have removed the device or replaced its table in the meantime.
  ASSIGN_OR_RETURN(const auto again, control_->dependencies(number));
  ASSIGN_OR_RETURN(const auto info, control_->info(number));
  if (again != below || !info || info->uuid != uuid || !info->state.live_table) return {};
  // LVM puts such a device in place of a disk that is absent at the activation, and may leave it
  // behind.
  const bool is_placeholder = uuid.contains("-missing_") && info->state.open_count > 0;
  (below.empty() && !is_placeholder ? devices.disconnected : devices.stale).insert(lv_id);
  return {};
}

Status DeviceMapper::add_listed(const ListedDevice& listed, std::string_view vg_id,
                                const Ids& with_status, model::VgDevices& devices) {
  ASSIGN_OR_RETURN(const auto info, control_->info(listed.number));
  const auto device = info ? parse_device_uuid(info->uuid, vg_id) : std::nullopt;
  if (!device) return {};
  if (info->state.live_table)
    RETURN_IF_ERROR(check_table(listed.number, info->uuid, device->lv_id, devices));
  if (device->layer == DeviceLayer::kInner) return {};
  if (device->layer == DeviceLayer::kThinPool) {
    ASSIGN_OR_RETURN(const auto pool, thin_pool(vg_id, device->lv_id));
    if (pool) devices.thin_pools.insert_or_assign(device->lv_id, *pool);
    return {};
  }
  std::optional<model::VolumeDevice> found{{.state = info->state, .target = {}}};
  if (with_status.contains(device->lv_id)) {
    ASSIGN_OR_RETURN(found, with_targets(info->uuid));
  }
  if (found) add_device(*device, *found, devices);
  return {};
}

Result<model::VgDevices> DeviceMapper::devices(std::string_view vg_name, std::string_view vg_id,
                                               const Ids& with_status) {
  if (!control_) {
    ASSIGN_OR_RETURN(control_, DmControl::open());
  }
  ASSIGN_OR_RETURN(const auto listed, control_->list());
  present_.clear();
  model::VgDevices result;
  const std::string prefix = device_name_prefix(vg_name);
  for (const ListedDevice& each : listed)
    if (each.name.starts_with(prefix))
      RETURN_IF_ERROR(add_listed(each, vg_id, with_status, result));
  return result;
}

Result<std::optional<model::DeviceState>> DeviceMapper::device(std::string_view vg_id,
                                                               std::string_view lv_id) {
  ASSIGN_OR_RETURN(const auto info,
                   run_task(DM_DEVICE_INFO, ByUuid{model::dm_device_uuid(vg_id, lv_id)}));
  return device_state(info.get());
}

Result<std::optional<model::ThinPoolState>> DeviceMapper::thin_pool(std::string_view vg_id,
                                                                    std::string_view lv_id) {
  ASSIGN_OR_RETURN(
      const auto status,
      run_task(DM_DEVICE_STATUS, ByUuid{model::dm_device_uuid(vg_id, lv_id) + "-tpool"}));
  return pool_state(status.get());
}

Result<std::optional<model::Redundancy>> DeviceMapper::redundancy(std::string_view vg_id,
                                                                  std::string_view lv_id) {
  // Under a snapshot or a cache, the target is in the layer "-real".
  const std::string own = model::dm_device_uuid(vg_id, lv_id);
  for (const std::string& uuid : {own, own + "-real"}) {
    ASSIGN_OR_RETURN(const auto device, with_targets(uuid));
    if (!device) continue;
    if (const auto found = model::redundancy_of(device->target)) return found;
  }
  return std::nullopt;
}

}  // namespace lvmd::devmapper
