#include "lvmctl/lvm.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "lvmctl/host.hpp"
#include "lvmctl/output.hpp"

namespace lvmd::ctl {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LvmVolume, uuid, type, tags)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LvmGroup, uuid, size_bytes, free_bytes, extent_bytes, devices,
                                   missing_disks, volumes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LvmDisk, node, is_pv, group)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LvmView, disks, settings, needs_devices_file)

namespace {

constexpr const char* kInspect = LVMD_LIBEXECDIR "/lvmd-inspect";

Result<nlohmann::json> inspect(const std::vector<std::string>& command) {
  ASSIGN_OR_RETURN(const auto text, query(command));
  auto answer = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!answer.is_object())
    return fail(Code::kInternal, "{} prints no JSON: install the package lvmd again", kInspect);
  if (answer.contains("error"))
    return fail(Code::kFailedPrecondition, "{}", answer.value("error", ""));
  return answer;
}

}  // namespace

Result<LvmView> read_lvm(const std::string& volume_group, const std::vector<std::string>& disks) {
  std::vector<std::string> command{kInspect, "group", volume_group};
  command.insert(command.end(), disks.begin(), disks.end());
  ASSIGN_OR_RETURN(const auto answer, inspect(command));
  auto view = answer.get<LvmView>();
  view.group = answer.value("group", LvmGroup{});
  return view;
}

Result<std::vector<std::string>> exposed_devices() {
  ASSIGN_OR_RETURN(const auto answer, inspect({kInspect, "exposed"}));
  return answer.at("exposed").get<std::vector<std::string>>();
}

std::vector<std::string> lvm_query(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), {kInspect, "query"});
  return arguments;
}

std::string loop_file_shortage() {
  struct stat file{};
  struct statvfs fs{};
  if (::stat(kLoopFile, &file) != 0 || ::statvfs(kLoopFile, &fs) != 0) return {};
  const std::uint64_t room = fs.f_bavail * fs.f_frsize;
  if (std::cmp_greater_equal(room, file.st_size - file.st_blocks * S_BLKSIZE)) return {};
  return fmt::format(
      "writes to the volumes will fail after {}, because the file system of {} has no more room",
      format_size(room), kLoopFile);
}

}  // namespace lvmd::ctl
