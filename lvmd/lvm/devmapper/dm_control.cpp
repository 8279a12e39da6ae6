#include "lvmd/lvm/devmapper/dm_control.hpp"

#include <fcntl.h>
#include <libdevmapper.h>
#include <linux/dm-ioctl.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

#include "lib/base/files.hpp"

namespace lvmd::devmapper {
namespace {

constexpr const char* kControl = "/dev/mapper/control";
constexpr std::size_t kFirstListSize = std::size_t{16} << 10U;
constexpr std::size_t kLargestListSize = std::size_t{64} << 20U;

dm_ioctl header(std::size_t data_size, std::uint64_t device) {
  dm_ioctl request{};
  request.version[0] = DM_VERSION_MAJOR;
  request.data_size = static_cast<std::uint32_t>(data_size);
  request.data_start = sizeof(dm_ioctl);
  request.dev = device;
  return request;
}

Result<dm_ioctl> header_for(std::string_view uuid) {
  dm_ioctl request = header(sizeof(dm_ioctl), 0);
  if (uuid.empty() || uuid.size() >= sizeof request.uuid)
    return fail(Code::kInternal, "device-mapper rejects the UUID \"{}\"", uuid);
  std::memcpy(&request.uuid[0], uuid.data(), uuid.size());
  return request;
}

std::unexpected<Error> control_error(int error) {
  return fail_errno(error, fmt::format("{}: is the dm_mod module loaded, and does the caller have "
                                       "CAP_SYS_ADMIN?",
                                       kControl));
}

bool has(const dm_ioctl& response, std::uint32_t flag) { return (response.flags & flag) != 0; }

// The kernel's encoding of device numbers (new_encode_dev).
std::uint32_t major_of(std::uint64_t number) {
  return static_cast<std::uint32_t>((number >> 8U) & 0xfffU);
}
std::uint32_t minor_of(std::uint64_t number) {
  return static_cast<std::uint32_t>((number & 0xffU) | ((number >> 12U) & 0xfff00U));
}

// The entries are consecutive; each has the offset of the next one. The kernel is trusted.
std::vector<ListedDevice> entries(std::string_view bytes) {
  std::vector<ListedDevice> devices;
  for (std::size_t at = 0; at + sizeof(dm_name_list) <= bytes.size();) {
    dm_name_list entry{};
    std::memcpy(&entry, bytes.data() + at, sizeof entry);
    // An empty list has one entry without a device.
    if (entry.dev == 0) break;
    const std::string_view rest = bytes.substr(at + offsetof(dm_name_list, name));
    devices.push_back({.number = entry.dev, .name = std::string{rest.substr(0, rest.find('\0'))}});
    if (entry.next == 0) break;
    at += entry.next;
  }
  return devices;
}

// Parses the result of DM_TABLE_DEPS.
std::vector<std::uint64_t> targets_of(std::string_view bytes) {
  dm_target_deps deps{};
  constexpr std::size_t kHead = offsetof(dm_target_deps, dev);
  if (bytes.size() < kHead) return {};
  std::memcpy(&deps, bytes.data(), kHead);
  const std::size_t count =
      std::min<std::size_t>(deps.count, (bytes.size() - kHead) / sizeof(std::uint64_t));
  std::vector<std::uint64_t> devices(count);
  if (count != 0) std::memcpy(devices.data(), bytes.data() + kHead, count * sizeof(std::uint64_t));
  return devices;
}

// Parses the result of DM_TABLE_STATUS.
std::string first_target_of(std::string_view bytes) {
  const std::string_view rest = bytes.substr(std::min(bytes.size(), sizeof(dm_target_spec)));
  return std::string{rest.substr(0, rest.find('\0'))};
}

// Loads a table of one target.
Status load(const UniqueFd& control, std::uint64_t number, model::Bytes size, std::string_view type,
            std::string_view parameters, bool read_only) {
  struct Table {
    dm_ioctl request;
    dm_target_spec target;
    std::array<char, 64> parameters;
  } table{};
  table.request = header(sizeof table, number);
  table.request.flags = read_only ? DM_READONLY_FLAG : 0;
  table.request.target_count = 1;
  table.target.length = size.value / model::kSectorSize;
  type.copy(&table.target.target_type[0], sizeof table.target.target_type - 1);
  parameters.copy(table.parameters.data(), table.parameters.size() - 1);
  if (::ioctl(control.get(), DM_TABLE_LOAD, &table) != 0) return fail_errno(errno, "load a table");
  return {};
}

}  // namespace

Result<DmControl> DmControl::open() {
  UniqueFd fd{::open(kControl, O_RDWR | O_CLOEXEC)};
  if (!fd) return control_error(errno);
  return DmControl{std::move(fd)};
}

Result<std::string_view> DmControl::query(unsigned long command, std::uint64_t number,
                                          std::uint32_t flags) {
  if (buffer_.empty()) buffer_.resize(kFirstListSize);
  // The buffer may have grown for the list of all devices.
  constexpr std::size_t kUsualSize = 512;
  for (std::size_t size = number == 0 ? buffer_.size() : kUsualSize;; size *= 2) {
    buffer_.resize(std::max(size, buffer_.size()));
    dm_ioctl request = header(size, number);
    request.flags = flags;
    std::memcpy(buffer_.data(), &request, sizeof request);
    if (::ioctl(fd_.get(), command, buffer_.data()) != 0) {
      if (errno == ENXIO) return std::string_view{};
      return control_error(errno);
    }
    dm_ioctl response{};
    std::memcpy(&response, buffer_.data(), sizeof response);
    if (!has(response, DM_BUFFER_FULL_FLAG)) {
      const std::size_t end = std::min<std::size_t>(response.data_size, buffer_.size());
      const std::size_t begin = std::min<std::size_t>(response.data_start, end);
      return std::string_view{buffer_.data() + begin, end - begin};
    }
    if (size >= kLargestListSize)
      return fail(Code::kInternal, "{}: the result is larger than {} MiB", kControl,
                  kLargestListSize >> 20U);
  }
}

Result<std::vector<ListedDevice>> DmControl::list() {
  ASSIGN_OR_RETURN(const auto response, query(DM_LIST_DEVICES, 0));
  return entries(response);
}

Result<std::vector<std::uint64_t>> DmControl::dependencies(std::uint64_t number) {
  ASSIGN_OR_RETURN(const auto response, query(DM_TABLE_DEPS, number));
  return targets_of(response);
}

Result<std::string> DmControl::table(std::uint64_t number) {
  ASSIGN_OR_RETURN(const auto response, query(DM_TABLE_STATUS, number, DM_STATUS_TABLE_FLAG));
  return first_target_of(response);
}

Result<std::string> DmControl::status(std::uint64_t number) {
  ASSIGN_OR_RETURN(const auto response, query(DM_TABLE_STATUS, number, DM_NOFLUSH_FLAG));
  return first_target_of(response);
}

Status DmControl::send_message(std::uint64_t number, const std::string& text) const {
  // The text follows a sector number of 0, and ends with a null byte.
  constexpr std::size_t kTextOffset = sizeof(dm_ioctl) + offsetof(dm_target_msg, message);
  std::vector<char> buffer(kTextOffset + text.size() + 1);
  const dm_ioctl request = header(buffer.size(), number);
  std::memcpy(buffer.data(), &request, sizeof request);
  text.copy(buffer.data() + kTextOffset, text.size());
  if (::ioctl(fd_.get(), DM_TARGET_MSG, buffer.data()) != 0)
    return fail_errno(errno, fmt::format("device-mapper message \"{}\"", text));
  return {};
}

Status DmControl::clear(std::uint64_t number) const {
  dm_ioctl request = header(sizeof(dm_ioctl), number);
  if (::ioctl(fd_.get(), DM_TABLE_CLEAR, &request) != 0) return control_error(errno);
  return {};
}

Status DmControl::resume(std::uint64_t number) const {
  dm_ioctl request = header(sizeof(dm_ioctl), number);
  // Without DM_SUSPEND_FLAG, DM_DEV_SUSPEND resumes the device.
  if (::ioctl(fd_.get(), DM_DEV_SUSPEND, &request) != 0) return control_error(errno);
  return {};
}

Status DmControl::suspend(std::uint64_t number) const {
  dm_ioctl request = header(sizeof(dm_ioctl), number);
  request.flags = DM_SUSPEND_FLAG;
  if (::ioctl(fd_.get(), DM_DEV_SUSPEND, &request) != 0)
    return fail_errno(errno, "suspend a device");
  return {};
}

Result<std::optional<std::uint64_t>> DmControl::number_of(std::string_view name) const {
  dm_ioctl request = header(sizeof(dm_ioctl), 0);
  if (name.size() >= sizeof request.name) return std::nullopt;
  name.copy(&request.name[0], name.size());
  if (::ioctl(fd_.get(), DM_DEV_STATUS, &request) == 0)
    return std::optional<std::uint64_t>{request.dev};
  if (errno == ENXIO) return std::nullopt;
  return control_error(errno);
}

Status DmControl::pause(std::uint64_t number) const {
  dm_ioctl request = header(sizeof(dm_ioctl), number);
  request.flags = DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG | DM_NOFLUSH_FLAG;
  if (::ioctl(fd_.get(), DM_DEV_SUSPEND, &request) != 0)
    return fail_errno(errno, "suspend a device");
  return {};
}

Status DmControl::disconnect(std::uint64_t number, model::Bytes size, bool read_only) const {
  RETURN_IF_ERROR(load(fd_, number, size, "error", "", read_only));
  RETURN_IF_ERROR(pause(number));
  return resume(number);
}

Status DmControl::resize(std::uint64_t number, model::Bytes size, bool read_only) const {
  // The kernel returns a table in the layout in which it accepts one.
  struct Table {
    dm_ioctl request;
    dm_target_spec target;
    std::array<char, 1024> parameters;
  } table{};
  const auto call = [&](unsigned long command, std::uint32_t flags) -> Status {
    table.request = header(sizeof table, number);
    table.request.flags = flags | DM_SECURE_DATA_FLAG;
    table.request.target_count = 1;
    if (::ioctl(fd_.get(), command, &table) != 0) return fail_errno(errno, "resize a device");
    if (table.request.target_count != 1 || has(table.request, DM_BUFFER_FULL_FLAG))
      return fail(Code::kInternal, "cannot resize device {}: lvmd did not create its table",
                  &table.request.name[0]);
    return {};
  };
  Status loaded = call(DM_TABLE_STATUS, DM_STATUS_TABLE_FLAG);
  table.target.length = size.value / 512;
  if (loaded) loaded = call(DM_TABLE_LOAD, read_only ? DM_READONLY_FLAG : 0);
  ::explicit_bzero(&table, sizeof table);
  RETURN_IF_ERROR(loaded);
  return call(DM_DEV_SUSPEND, DM_SKIP_LOCKFS_FLAG);
}

Result<UniqueFd> DmControl::open_temporary_thin(const std::string& name, std::uint64_t pool,
                                                std::uint64_t thin_id, model::Bytes size) const {
  ASSIGN_OR_RETURN(auto created, header_for(name));
  name.copy(&created.name[0], sizeof created.name - 1);
  if (::ioctl(fd_.get(), DM_DEV_CREATE, &created) != 0) return fail_errno(errno, "create " + name);
  const auto call = [&](unsigned long command, std::uint32_t flags) {
    dm_ioctl request = header(sizeof(dm_ioctl), created.dev);
    request.flags = flags;
    request.event_nr = (DM_UDEV_DISABLE_DM_RULES_FLAG | DM_UDEV_DISABLE_SUBSYSTEM_RULES_FLAG |
                        DM_UDEV_DISABLE_DISK_RULES_FLAG | DM_UDEV_DISABLE_OTHER_RULES_FLAG |
                        DM_UDEV_PRIMARY_SOURCE_FLAG)
                       << DM_UDEV_FLAGS_SHIFT;
    return ::ioctl(fd_.get(), command, &request) == 0;
  };
  const auto activate = [&]() -> Result<UniqueFd> {
    const std::string table = fmt::format("{}:{} {}", major_of(pool), minor_of(pool), thin_id);
    RETURN_IF_ERROR(load(fd_, created.dev, size, "thin", table, false));
    if (!call(DM_DEV_SUSPEND, 0)) return fail_errno(errno, "resume " + name);
    const std::string path = fmt::format("/dev/dm-{}", minor_of(created.dev));
    UniqueFd device{::open(path.c_str(), O_WRONLY | O_DIRECT | O_CLOEXEC)};
    if (!device) return fail_errno(errno, path);
    return device;
  };
  auto device = activate();
  if (!call(DM_DEV_REMOVE, DM_DEFERRED_REMOVE)) return fail_errno(errno, "remove " + name);
  return device;
}

Result<bool> DmControl::remove(std::string_view uuid) const {
  ASSIGN_OR_RETURN(auto request, header_for(uuid));
  if (::ioctl(fd_.get(), DM_DEV_REMOVE, &request) == 0 || errno == ENXIO) return true;
  if (errno == EBUSY) return false;
  return control_error(errno);
}

Result<std::optional<DeviceInfo>> DmControl::info(std::uint64_t number) const {
  dm_ioctl request = header(sizeof(dm_ioctl), number);
  if (::ioctl(fd_.get(), DM_DEV_STATUS, &request) != 0) {
    if (errno == ENXIO) return std::nullopt;
    return control_error(errno);
  }
  return DeviceInfo{.uuid = std::string{&request.uuid[0]},
                    .state = {.major = major_of(request.dev),
                              .minor = minor_of(request.dev),
                              .open_count = request.open_count,
                              .suspended = has(request, DM_SUSPEND_FLAG),
                              .read_only = has(request, DM_READONLY_FLAG),
                              .live_table = has(request, DM_ACTIVE_PRESENT_FLAG),
                              .inactive_table = has(request, DM_INACTIVE_PRESENT_FLAG)}};
}

bool has_left(std::uint64_t number) {
  const std::string size =
      first_line(fmt::format("/sys/dev/block/{}:{}/size", major_of(number), minor_of(number)));
  // The script with-stand-in leaves one sector.
  return size.empty() || size == "0" || size == "1";
}

}  // namespace lvmd::devmapper
