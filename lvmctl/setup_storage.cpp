#include "lvmctl/setup_storage.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <ranges>
#include <set>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmctl/host.hpp"
#include "lvmctl/lvm.hpp"
#include "lvmctl/mirrors.hpp"
#include "lvmctl/new_disk.hpp"
#include "lvmctl/terminal.hpp"

namespace lvmd::ctl {
namespace {

constexpr std::uint64_t kMiB = std::uint64_t{1} << 20U;
// LVM's default of 1 MiB has room for only about 700 volumes.
constexpr const char* kMetadataArea = "--metadatasize=16m";
// What a PV needs before its first extent.
constexpr std::uint64_t kDiskOverhead = 20 * kMiB;

// lvcreate commits a pool as a small linear LV first. The tag shows that setup has made that LV.
constexpr const char* kPoolTag = "lvmctl-setup";

// The volume group that the steps change. Copies share the UUID, which the first step may create.
class Target {
 public:
  Target(std::string name, const std::string& uuid)
      : name_(std::move(name)), uuid_(std::make_shared<std::string>(uuid)) {}

  [[nodiscard]] const std::string& name() const { return name_; }

  // Each step reads the host again, because any time can pass before the user confirms the plan.
  [[nodiscard]] Result<LvmView> read(bool must_exist,
                                     const std::vector<std::string>& disks = {}) const {
    ASSIGN_OR_RETURN(auto view, read_lvm(name_, disks));
    if (must_exist && uuid_->empty()) *uuid_ = view.group.uuid;
    if (view.group.uuid == *uuid_ && must_exist != uuid_->empty()) return view;
    return fail(
        Code::kFailedPrecondition,
        "volume group {} has been created, removed or replaced since the plan: repeat this command",
        name_);
  }

 private:
  std::string name_;
  std::shared_ptr<std::string> uuid_;
};

// The volume group after the steps that are planned so far.
struct Group {
  Target target;
  bool exists = false;
  LvmGroup state;
};

Status add_disk(const Target& target, bool group_exists, const std::string& disk) {
  ASSIGN_OR_RETURN(const auto view, target.read(group_exists, {disk}));
  ASSIGN_OR_RETURN(const auto size, check_disk(disk, view));
  if (size == 0) return {};
  const std::string& node = view.disks.at(disk).node;
  // The settings of `view` override the host's filters.
  RETURN_IF_ERROR(check_lvm_accepts(node));
  // lvmdevices reads only this disk. Its first run keeps the disk visible after an interruption,
  // and its second run records the id of the PV.
  const auto list_disk = [&] {
    return view.needs_devices_file ? execute({"lvm", "lvmdevices", "--adddev", node}) : Status{};
  };
  RETURN_IF_ERROR(list_disk());
  // Without --yes, LVM refuses a disk that has got a signature since the check.
  RETURN_IF_ERROR(
      run_lvm(view, {group_exists ? "vgextend" : "vgcreate", kMetadataArea, target.name(), node}));
  return list_disk();
}

void plan_disk(StoragePlan& plan, Group& group, const std::string& label, std::uint64_t size,
               const std::function<Result<std::string>()>& device) {
  plan.steps.push_back(
      {fmt::format("{} volume group {} with {} ({})", group.exists ? "Extend" : "Create",
                   group.target.name(), label, format_size(size)),
       [target = group.target, device, existed = group.exists]() -> Status {
         ASSIGN_OR_RETURN(const auto disk, device());
         return add_disk(target, existed, disk);
       }});
  group.exists = true;
  group.state.size_bytes += size - kDiskOverhead;
  group.state.free_bytes += size - kDiskOverhead;
  const std::uint64_t extents = (size - kDiskOverhead) / group.state.extent_bytes;
  group.state.pvs.push_back(
      {.id = label, .device = label, .extents = extents, .free_extents = extents});
}

// Returns "" if the file is not attached.
Result<std::string> loop_device() {
  ASSIGN_OR_RETURN(const auto text,
                   query({"losetup", "--noheadings", "--output=NAME", "--associated", kLoopFile}));
  return text.substr(0, text.find('\n'));
}

// A file without a name shows the limit of the file system, and leaves nothing behind. Not every
// file system has such files.
bool exceeds_file_size_limit(std::uint64_t size) {
  const char* const directory = ctl::exists(kStateDirectory) ? kStateDirectory : "/var/lib";
  const UniqueFd fd{::open(directory, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600)};
  return fd && ::ftruncate(fd.get(), static_cast<off_t>(size)) != 0 && errno == EFBIG;
}

Status create_loop_file(std::uint64_t size) {
  if (::mkdir(kStateDirectory, 0700) != 0 && errno != EEXIST)
    return fail_errno(errno, kStateDirectory);
  const UniqueFd fd{::open(kLoopFile, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
  if (!fd || ::ftruncate(fd.get(), static_cast<off_t>(size)) != 0 || ::syncfs(fd.get()) != 0)
    return fail_errno(errno, kLoopFile);
  if (const std::string shortage = loop_file_shortage(); !shortage.empty())
    note("warning: " + shortage);
  return {};
}

Status plan_loop(StoragePlan& plan, Group& group, const std::string& size_option) {
  const std::string& name = group.target.name();
  ASSIGN_OR_RETURN(std::uint64_t size, parse_size("--loop", size_option));
  if (size < kMinDiskBytes)
    return fail(Code::kInvalidArgument, "--loop {} is too small: pass at least {}", size_option,
                format_size(kMinDiskBytes));
  if (exceeds_file_size_limit(size))
    return fail(Code::kInvalidArgument,
                "--loop {} is too large for the file system of {}: pass a smaller size",
                size_option, kLoopFile);
  struct stat file{};
  const bool is_new = ::stat(kLoopFile, &file) != 0 || file.st_size == 0;
  if (is_new)
    plan.steps.push_back(
        {fmt::format("Create the sparse file {} ({})", kLoopFile, format_size(size)),
         [size] { return create_loop_file(size); }});
  else if (static_cast<std::uint64_t>(file.st_size) != size)
    return fail(Code::kFailedPrecondition, "{} exists with another size: pass --loop {}", kLoopFile,
                file.st_size);
  ASSIGN_OR_RETURN(const auto device, is_new ? Result<std::string>{} : loop_device());
  if (device.empty() || unit_property("lvmd-loop.service", "UnitFileState") != "enabled")
    plan.steps.push_back({"Attach the file to a loop device, also at each boot", []() -> Status {
                            RETURN_IF_ERROR(execute({"systemctl", "enable", "lvmd-loop.service"}));
                            return execute({"systemctl", "restart", "lvmd-loop.service"});
                          }});
  if (!is_new && device.empty()) {
    ASSIGN_OR_RETURN(const auto signatures, signatures_of(kLoopFile));
    if (!signatures.empty())
      return fail(Code::kFailedPrecondition,
                  "{} has data and is not attached: run `systemctl restart lvmd-loop`, and repeat "
                  "this command",
                  kLoopFile);
  }
  if (!device.empty()) {
    ASSIGN_OR_RETURN(const auto view, read_lvm(name, {device}));
    ASSIGN_OR_RETURN(size, check_disk(device, view));
  }
  if (size == 0) return {};
  if (group.exists)
    return fail(Code::kFailedPrecondition,
                "volume group {} exists, and must not depend on a file: omit --loop", name);
  plan_disk(plan, group, kLoopFile, size, &loop_device);
  return {};
}

// A mirrored pool begins on the two disks that have the most space.
std::vector<LvmPv> pair_for_pool(const LvmGroup& group) {
  std::vector<LvmPv> pvs = group.pvs;
  std::erase_if(pvs, [](const LvmPv& pv) { return !pv.is_allocatable; });
  std::ranges::stable_sort(pvs, std::greater{}, &LvmPv::free_extents);
  pvs.resize(2);
  return pvs;
}

Result<PoolSize> size_of_pool(const LvmGroup& group, const SetupOptions& options) {
  // The data and the metadata each need an extent for the RAID superblock.
  const std::uint64_t mirrored =
      std::max<std::uint64_t>(pair_for_pool(group)[1].free_extents, 2) - 2;
  return pool_size(options.pool_size,
                   options.mirror ? mirrored * group.extent_bytes : group.free_bytes,
                   group.extent_bytes);
}

Status create_pool(const Target& target, const std::string& pool, const SetupOptions& options) {
  ASSIGN_OR_RETURN(const auto view, target.read(/*must_exist=*/true));
  if (view.group.has_pool(pool)) return {};
  ASSIGN_OR_RETURN(const auto size, size_of_pool(view.group, options));
  if (options.mirror) {
    // Unlike a converted LV, a new mirror has each write on both legs from the start.
    const std::vector<LvmPv> pair = pair_for_pool(view.group);
    RETURN_IF_ERROR(run_lvm(view, {"lvcreate", "--yes", "--type=raid1", "--mirrors=1", "--addtag",
                                   kPoolTag, fmt::format("--size={}b", size.data_bytes), "--name",
                                   pool, target.name(), pair[0].device, pair[1].device}));
    RETURN_IF_ERROR(run_lvm(view, {"lvconvert", "--yes", "--type=thin-pool", "--zero=y",
                                   fmt::format("--poolmetadatasize={}b", size.metadata_bytes),
                                   target.name() + "/" + pool}));
    return add_leg(target.name(), view, pool + "_tmeta");
  }
  return run_lvm(view, {"lvcreate", "--type=thin-pool", "--zero=y", "--addtag", kPoolTag,
                        fmt::format("--size={}b", size.data_bytes),
                        fmt::format("--poolmetadatasize={}b", size.metadata_bytes), "--name", pool,
                        target.name()});
}

// Nothing proves that nobody has written to the LV since the interruption, so it stays.
Status rename_unfinished_pool(const Target& target, const std::string& pool,
                              const std::string& uuid, const std::string& new_name) {
  // The lvcreate of a killed setup may still run. vgs waits for its lock.
  ASSIGN_OR_RETURN(auto view, target.read(/*must_exist=*/true));
  RETURN_IF_ERROR(run_lvm(view, {"vgs", target.name()}));
  ASSIGN_OR_RETURN(view, target.read(/*must_exist=*/true));
  if (view.group.has_pool(pool) || view.group.volumes[pool].uuid != uuid) return {};
  RETURN_IF_ERROR(run_lvm(view, {"lvrename", target.name(), pool, new_name}));
  note(fmt::format("Unless you have put data on it, run `lvmctl remove --force {}`.", new_name));
  return {};
}

Status plan_pool(StoragePlan& plan, Group& group, const std::string& pool,
                 const SetupOptions& options) {
  const Target target = group.target;
  LvmGroup& state = group.state;
  const std::string path = target.name() + "/" + pool;
  if (state.has_pool(pool)) {
    if (options.pool_size != SetupOptions{}.pool_size)
      note(fmt::format(
          "{0} exists, so --pool-size has no effect: `lvextend --size +1G {0}` extends it", path));
    return {};
  }
  if (const auto lv = state.volumes.find(pool); lv != state.volumes.end()) {
    if (lv->second.tags != std::vector<std::string>{kPoolTag})
      return fail(Code::kFailedPrecondition,
                  "{} exists and is not a thin pool: choose another name with --thin-pool", path);
    const std::string uuid = lv->second.uuid;
    const std::string new_name = fmt::format("{}-unfinished-{:.6}", pool, uuid);
    plan.steps.push_back(
        {fmt::format("Rename {}, which an interrupted setup has left, to {}", path, new_name),
         [=] { return rename_unfinished_pool(target, pool, uuid, new_name); }});
  }
  ASSIGN_OR_RETURN(const auto size, size_of_pool(state, options));
  plan.steps.push_back({fmt::format("Create {}thin pool {} ({})", options.mirror ? "mirrored " : "",
                                    path, format_size(size.data_bytes)),
                        [=] { return create_pool(target, pool, options); }});
  state.free_bytes -= size.data_bytes + 2 * size.metadata_bytes;
  return {};
}

}  // namespace

Result<PoolSize> pool_size(const std::string& option, std::uint64_t free_bytes,
                           std::uint64_t extent_bytes) {
  std::uint64_t data = 0;
  const bool is_share = option.ends_with('%');
  if (is_share) {
    const auto percent = parse_number<unsigned>(option.substr(0, option.size() - 1)).value_or(0);
    if (percent == 0 || percent > 100)
      return fail(Code::kInvalidArgument, "--pool-size {} is not between 1% and 100%", option);
    data = free_bytes / 100 * percent + free_bytes % 100 * percent / 100;
  } else {
    ASSIGN_OR_RETURN(data, parse_size("--pool-size", option));
  }
  // A chunk of 64 KiB needs 64 bytes (lvmthin(7)). Twice that leaves room for snapshots.
  const std::uint64_t wanted = std::clamp(data / 512, 8 * kMiB, 15360 * kMiB);
  const std::uint64_t metadata = (wanted + extent_bytes - 1) / extent_bytes * extent_bytes;
  const std::uint64_t room = free_bytes - std::min(free_bytes, 2 * metadata);
  if (is_share) data = std::min(data, room);
  data -= data % extent_bytes;
  if (data == 0 || data > room)
    return fail(Code::kResourceExhausted,
                "the volume group has {} free, which is too little for --pool-size {}: add a "
                "--disk, or pass a smaller size, or 0 for no pool",
                format_size(free_bytes), option);
  return PoolSize{.data_bytes = data, .metadata_bytes = metadata};
}

Result<StoragePlan> plan_storage(const SetupOptions& options, const std::string& volume_group,
                                 const std::vector<std::string>& thin_pools) {
  ASSIGN_OR_RETURN(const auto view, read_lvm(volume_group, options.disks));
  Group group{.target = {volume_group, view.group.uuid},
              .exists = !view.group.uuid.empty(),
              .state = view.group};
  // A disk that appears late must not lead to a second, empty group of the same name.
  if (!group.exists && !options.is_replacement &&
      ctl::exists(vg_uuid_file(kStateDirectory, volume_group)))
    return fail(Code::kFailedPrecondition,
                "lvmd has used a volume group {0} that is missing now: attach its disks, or run "
                "`lvmd accept-volume-group {0}` if it is lost",
                volume_group);
  if (std::error_code ignored; !group.exists && ctl::exists("/dev/" + volume_group) &&
                               !std::filesystem::is_directory("/dev/" + volume_group, ignored))
    return fail(Code::kInvalidArgument, "/dev/{} exists: choose another --volume-group",
                volume_group);
  StoragePlan plan;
  std::set<dev_t> seen;
  for (const std::string& disk : options.disks) {
    ASSIGN_OR_RETURN(const auto size, check_disk(disk, view));
    if (size == 0 || !seen.insert(device_number(disk)).second) continue;
    RETURN_IF_ERROR(check_lvm_accepts(view.disks.at(disk).node));
    RETURN_IF_ERROR(check_same_sectors(
        disk, (view.group.devices.empty() ? options.disks : view.group.devices).front()));
    plan_disk(plan, group, disk, size, [disk] { return disk; });
  }
  if (!plan.steps.empty() && ctl::exists(kLoopFile)) {
    ASSIGN_OR_RETURN(const auto loop, loop_device());
    if (is_member(view.group, loop))
      return fail(Code::kFailedPrecondition,
                  "volume group {} is a trial in a file, which must not get real disks: end the "
                  "trial as lvmctl(8) describes",
                  volume_group);
  }
  if (!options.loop_size.empty()) RETURN_IF_ERROR(plan_loop(plan, group, options.loop_size));
  if (!group.exists)
    return fail(Code::kInvalidArgument,
                "there is no volume group {}: pass --disk with an empty disk, --volume-group with "
                "an existing group, or --loop 10Gi for a trial",
                volume_group);
  if (options.mirror) {
    RETURN_IF_ERROR(plan_mirrors(plan.steps, volume_group, view, group.state, thin_pools));
  } else if (group.state.pvs.size() > 1 && !plan.steps.empty() && !options.is_replacement &&
             std::ranges::none_of(std::views::values(view.group.volumes), &LvmVolume::has_copies)) {
    plan.steps.back().description +=
        ". Nothing is mirrored: if one disk fails, each volume with a part on it is lost, and with "
        "a thin pool all its volumes. --mirror prevents that";
  }
  for (const std::string& pool : thin_pools) RETURN_IF_ERROR(plan_pool(plan, group, pool, options));
  plan.pvs = group.state.pvs;
  plan.size_bytes = group.state.size_bytes;
  return plan;
}

}  // namespace lvmd::ctl
