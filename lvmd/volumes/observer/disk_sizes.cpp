#include "lvmd/volumes/observer/disk_sizes.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/sysmacros.h>

#include <string>
#include <system_error>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::volumes::observer {
namespace {

// The size in sectors; 0 if the disk does not exist, has no medium, or is an LV or its mapping.
std::uint64_t size_of(const std::filesystem::path& link) {
  // Between two reads, the number in `link` can pass to another device.
  const UniqueFd directory{::open(link.c_str(), O_PATH | O_CLOEXEC)};
  if (!directory) return 0;
  const std::filesystem::path disk = fmt::format("/proc/self/fd/{}", directory.get());
  const auto sectors = parse_number<std::uint64_t>(first_line(disk / "size"));
  const std::string uuid = first_line(disk / "dm/uuid");
  const std::string name = first_line(disk / "dm/name");
  if (model::is_lv_or_mapping(uuid, name)) return 0;
  // A mapped device that is being removed loses its name and its UUID before its size.
  if (std::error_code ignored;
      name.empty() && read_symlink(disk, ignored).string().contains("/block/dm-"))
    return 0;
  return sectors.value_or(0);
}

}  // namespace

DiskSizes::DiskSizes(std::filesystem::path sysfs) : sysfs_(std::move(sysfs)) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator{sysfs_ / "dev/block", error}) {
    // The kernel's "MAJOR:MINOR".
    const std::string name = entry.path().filename();
    const std::string_view number = name;
    const std::size_t colon = std::min(number.find(':'), number.size() - 1);
    const auto major = parse_number<unsigned>(number.substr(0, colon));
    const auto minor = parse_number<unsigned>(number.substr(colon + 1));
    if (major && minor) static_cast<void>(update(makedev(*major, *minor)));
  }
}

DiskSizes::Change DiskSizes::update(dev_t device) {
  const std::uint64_t now =
      size_of(sysfs_ / "dev/block" / fmt::format("{}:{}", major(device), minor(device)));
  if (now == 0) return sizes_.erase(device) == 0 ? Change::kNone : Change::kGone;
  return std::exchange(sizes_[device], now) == now ? Change::kNone : Change::kAppeared;
}

}  // namespace lvmd::volumes::observer
