#include "lvmd/cgroup/io_max.hpp"

#include <fcntl.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <fstream>

#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::cgroup {
namespace {

std::string number_of(const model::DeviceState& device) {
  return fmt::format("{}:{}", device.major, device.minor);
}

IoLimits limits_in(const std::map<std::string, IoLimits>& lines, const std::string& number) {
  const auto found = lines.find(number);
  return found == lines.end() ? IoLimits{} : found->second;
}

}  // namespace

IoMax::IoMax(std::span<const std::string> directories) {
  for (const std::string& directory : directories) {
    const std::string path = directory + "/io.max";
    std::ifstream file{path};
    if (!file) continue;
    auto& lines = files_[path];
    for (std::string number, rest; file >> number && std::getline(file >> std::ws, rest);)
      lines[number] = parse_io_limits(path, rest, ' ').value_or(IoLimits{});
  }
}

bool IoMax::has(const model::DeviceState& device, const IoLimits& limits) const {
  return !files_.empty() && std::ranges::all_of(files_, [&](const auto& file) {
    return limits_in(file.second, number_of(device)) == limits;
  });
}

IoLimits IoMax::get(const model::DeviceState& device) const {
  for (const auto& [path, lines] : files_)
    if (const IoLimits limits = limits_in(lines, number_of(device)); !limits.is_unlimited())
      return limits;
  return {};
}

Status IoMax::set(const model::DeviceState& device, const IoLimits& limits) {
  const std::string number = number_of(device);
  std::string line = number;
  // The kernel keeps the old value of a key that the line omits.
  for (const IoLimitKind& kind : kIoLimitKinds)
    line += limits.*kind.member == 0 ? fmt::format(" {}=max", kind.key)
                                     : fmt::format(" {}={}", kind.key, limits.*kind.member);
  for (auto& [path, lines] : files_) {
    if (limits_in(lines, number) == limits) continue;
    const UniqueFd fd{::open(path.c_str(), O_WRONLY | O_CLOEXEC)};
    if (!fd) return fail_errno(errno, path);
    RETURN_IF_ERROR(write_all(fd.get(), line, path));
    lines[number] = limits;
  }
  return {};
}

std::string IoMax::problem_of(const model::LogicalVolume& lv) const {
  const IoLimits limits = model::io_limits_of(lv);
  if (limits.is_unlimited() || !lv.is_active() || has(*lv.device, limits)) return {};
  // The limits of an open encrypted volume are on its mapping, which holds the LV.
  if (model::attributes_of(lv.tags).is_encrypted()) {
    const dev_t mapping = holder_or_self(makedev(lv.device->major, lv.device->minor));
    if (has({.major = major(mapping), .minor = minor(mapping)}, limits)) return {};
  }
  if (!files_.empty())
    return "the IO limits of the volume are not in force at present: if this lasts, see lvmd's log";
  return "the host cannot enforce the IO limits of the volume, because none of io-limit-cgroups in "
         "lvmd.yaml has a file io.max: use cgroup v2 with the io controller, and check that key";
}

std::uint32_t IoMax::count_problems(const model::VolumeGroup& group) const {
  return static_cast<std::uint32_t>(std::ranges::count_if(
      group.logical_volumes, [this](const auto& lv) { return !problem_of(lv).empty(); }));
}

}  // namespace lvmd::cgroup
