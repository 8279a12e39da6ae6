#include "lvmd/admin/plan/storage_plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>

#include "lib/base/parse_number.hpp"
#include "lvmd/admin/plan/array_plan.hpp"
#include "lvmd/admin/plan/disk_plan.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/layout.hpp"
#include "lvmd/model/membership.hpp"

namespace lvmd::admin {
namespace {

// LVM's default of 1 MiB has room for only about 700 volumes.
constexpr const char* kMetadataArea = "--metadatasize=16m";
// What a PV needs before its first extent.
constexpr std::uint64_t kPvOverhead = 17 * kMiB;

struct EmptyDisk {
  std::string path;
  const Disk* disk;
};

// Sorts the disks of the request by what is left to do with them.
struct NewDisks {
  std::deque<EmptyDisk> empty;
  std::vector<model::Array> arrays;
};

Result<NewDisks> find_new_disks(const GroupState& state, const cli::SetupOptions& options) {
  NewDisks found;
  std::set<std::string> seen;
  for (const std::string& path : options.disks) {
    const Disk& disk = state.disks.at(path);
    if (state.contains(disk)) continue;
    if (options.mirror && disk.new_array) {
      RETURN_IF_ERROR(find_empty_disk(state, disk.new_array->device));
      if (seen.insert(disk.new_array->id).second) found.arrays.push_back(*disk.new_array);
      continue;
    }
    RETURN_IF_ERROR(find_empty_disk(state, path));
    if (seen.insert(disk.node).second) found.empty.push_back({path, &disk});
  }
  return found;
}

Status check_convertible(const GroupState& state) {
  const auto has_copies = [](const model::DeviceClass& each) {
    const model::Layout layout = model::layout_of(model::lvcreate_arguments(each, nullptr));
    return layout.copies > 1 || layout.parity > 0;
  };
  if (std::ranges::any_of(state.classes, has_copies) ||
      std::ranges::any_of(state.group.logical_volumes, &model::LogicalVolume::is_redundant_raid))
    return fail(Code::kFailedPrecondition,
                "volume group {} uses LVM's own RAID: omit --mirror, or convert the group as the "
                "guide \"Convert LVM's mirrors to md\" of lvmd's manual describes",
                state.name);
  for (const model::LogicalVolume& lv : state.group.logical_volumes) {
    const bool is_ours = model::is_managed(lv) || state.pools().contains(lv.name);
    if (lv.is_visible() && !is_ours)
      return fail(
          Code::kFailedPrecondition,
          "lvmd did not create {}, and the host may need it to boot, so setup does not move "
          "it to an array: remove it, or give lvmd a volume group of its own",
          state.path_of(lv.name));
  }
  return {};
}

class MirrorPlanner {
 public:
  MirrorPlanner(const GroupState& state, const StorageRequest& request, StoragePlan& plan,
                NewDisks disks)
      : state_(state), request_(request), plan_(plan), disks_(std::move(disks)) {}

  Status plan() && {
    if (!state_.has_mdadm)
      return fail(Code::kFailedPrecondition, "--mirror needs mdadm: install the package mdadm");
    std::deque<const model::PhysicalVolume*> plain;
    for (const model::PhysicalVolume& pv : state_.group.physical_volumes) {
      if (!state_.exists) break;
      if (pv.missing)
        return fail(Code::kFailedPrecondition, "{}", condition_of(state_.group, pv).message);
      if (pv.arrays.empty()) plain.push_back(&pv);
    }
    if (!plain.empty()) RETURN_IF_ERROR(check_convertible(state_));
    for (const model::Array* const array : state_.arrays())
      if (array->lacks_disk()) incomplete_.push_back(*array);
    for (const model::Array& array : disks_.arrays) add_array(array);
    const bool needs_no_disk = incomplete_.size() == plain.size();
    if (disks_.empty.size() + incomplete_.size() != plain.size())
      RETURN_IF_ERROR(complete_arrays());
    if (!plain.empty() && disks_.empty.size() + incomplete_.size() != plain.size()) {
      if (needs_no_disk)
        return fail(Code::kInvalidArgument,
                    "the mirror of volume group {} is unfinished, and needs no further disk: "
                    "continue with `lvmctl setup --mirror`, without --disk",
                    state_.name);
      return fail(Code::kInvalidArgument,
                  "the mirror of volume group {} needs one new disk for each of its {}: pass that "
                  "many with --disk",
                  state_.name, plain.size());
    }
    for (const model::PhysicalVolume* const pv : plain) RETURN_IF_ERROR(convert(*pv));
    RETURN_IF_ERROR(create_pairs());
    for (const model::Array* const array : state_.arrays())
      if (array->count(model::ArrayMember::State::kInSync) < array->slots)
        awaited_.insert(array->id);
    if (!awaited_.empty()) plan_.steps.push_back(wait_step(awaited_));
    return {};
  }

 private:
  void add_array(const model::Array& array) {
    std::set<std::string> nodes;
    for (const model::ArrayMember& member : array.members)
      if (member.is_in_array()) nodes.insert(member.paths.front());
    plan_.add_pv(state_, fmt::format("{}", fmt::join(nodes, " ")), "the array", array.device,
                 array.member_size);
    if (array.lacks_disk()) incomplete_.push_back(array);
  }

  // The second member may be missing. `limit` is the size of the disk that will take its place.
  Status create_array(const std::vector<EmptyDisk>& members, model::Bytes limit) {
    model::Array array{.id = request_.array_ids.at(members.front().path)};
    array.device = fmt::format("/dev/md/lvmd-{:.8}", array.id);
    std::vector<Action> actions;
    std::vector<std::string> labels;
    std::set<std::string> nodes;
    for (const auto& [path, disk] : members) {
      RETURN_IF_ERROR(check_separate_drives(array, *disk, path, nullptr));
      array.members.push_back(
          {.paths = {disk->node}, .drives = disk->drives, .data_offset = kDataOffset});
      limit = std::min(limit, disk->size);
      actions.emplace_back(action::ClearDisk{disk->node});
      labels.push_back(path);
      nodes.insert(disk->node);
    }
    array.member_size = {(limit.value - kDataOffset.value) / kMiB * kMiB};
    if (array.member_size < kMinDiskSize)
      return fail(Code::kFailedPrecondition, "a mirror needs disks of at least {}",
                  cli::format_size(kMinDiskSize.value + kDataOffset.value));
    const std::string uuid =
        fmt::format("{}:{}:{}:{}", array.id.substr(0, 8), array.id.substr(8, 8),
                    array.id.substr(16, 8), array.id.substr(24));
    actions.emplace_back(action::CreateFile{mdadm_file(state_, array.id),
                                            fmt::format("ARRAY {} UUID={}\n", array.device, uuid)});
    // The array needs --homehost=any, because the initramfs does not know the name of the host, and
    // does not start an incomplete array that seems to belong to another host.
    std::vector<std::string> command{"mdadm",
                                     "--create",
                                     array.device,
                                     "--run",
                                     "--level=1",
                                     "--raid-devices=2",
                                     "--metadata=1.2",
                                     "--bitmap=internal",
                                     "--homehost=any",
                                     "--uuid=" + uuid,
                                     fmt::format("--data-offset={}K", kDataOffset.value / 1024),
                                     fmt::format("--size={}K", array.member_size.value / 1024)};
    command.insert(command.end(), nodes.begin(), nodes.end());
    if (members.size() == 1) command.emplace_back("missing");
    actions.emplace_back(action::Run{command});
    for (const std::string& node : nodes) actions.push_back(announce_member(node));
    actions.emplace_back(action::Run{{"udevadm", "settle"}, /*may_fail=*/true});
    plan_.steps.push_back(
        {fmt::format("create-array {}", fmt::join(nodes, " ")),
         fmt::format("Create a mirror (md RAID 1) on {}{}", fmt::join(labels, " and "),
                     members.size() == 1 ? ", with one disk for now" : ""),
         actions});
    add_array(array);
    return {};
  }

  // Adds an empty disk to each array that lacks one. The disks come from the end of the request,
  // which has the old disks that this command has just emptied.
  Status complete_arrays() {
    for (const model::Array& array : std::exchange(incomplete_, {})) {
      if (disks_.empty.empty())
        return fail(Code::kFailedPrecondition,
                    "array {} lacks a disk: pass an empty one with --disk, such as the one that an "
                    "interrupted setup has emptied",
                    array.device);
      const auto [path, disk] = disks_.empty.back();
      disks_.empty.pop_back();
      RETURN_IF_ERROR(check_new_member(array, *disk, path, nullptr));
      plan_.steps.push_back(add_member_step(array, disk->node, path));
      awaited_.insert(array.id);
    }
    return {};
  }

  Status convert(const model::PhysicalVolume& pv) {
    const Disk& old = state_.disks.at(pv.paths.front());
    if (incomplete_.empty()) {
      RETURN_IF_ERROR(create_array({disks_.empty.front()}, old.size));
      disks_.empty.pop_front();
    }
    const model::Array array = incomplete_.front();
    incomplete_.pop_front();
    RETURN_IF_ERROR(check_new_member(array, old, pv.name(), nullptr));
    const auto& pvs = plan_.group.physical_volumes;
    const auto target = std::ranges::find_if(pvs, [&array](const model::PhysicalVolume& each) {
      return !each.paths.empty() && each.paths.front() == array.device;
    });
    const model::Extents used{pv.size.value - pv.free.value};
    const model::Extents room = target == pvs.end() ? model::Extents{} : target->free;
    if (used > room)
      return fail(Code::kResourceExhausted,
                  "{} has {} of volumes, but the array, which is smaller than its disks, has room "
                  "for {}: remove a volume first",
                  pv.name(), cli::format_size(to_bytes(used, plan_.group.extent_size).value),
                  cli::format_size(to_bytes(room, plan_.group.extent_size).value));
    std::ranges::move(evacuation_steps(state_, pv, array.device, "the array", /*force=*/false),
                      std::back_inserter(plan_.steps));
    std::erase_if(plan_.group.physical_volumes,
                  [&pv](const auto& each) { return each.id == pv.id; });
    plan_.steps.push_back(add_member_step(array, old.node, pv.name()));
    awaited_.insert(array.id);
    return {};
  }

  Status create_pairs() {
    if (disks_.empty.size() % 2 != 0)
      return fail(Code::kInvalidArgument,
                  "a mirror needs two disks, so disks come in pairs: pass another --disk");
    for (std::size_t i = 0; i < disks_.empty.size(); i += 2)
      RETURN_IF_ERROR(
          create_array({disks_.empty[i], disks_.empty[i + 1]}, disks_.empty[i].disk->size));
    return {};
  }

  const GroupState& state_;
  const StorageRequest& request_;
  StoragePlan& plan_;
  NewDisks disks_;
  // The arrays that lack a disk, and the ids of those that md must rebuild.
  std::deque<model::Array> incomplete_;
  std::set<std::string> awaited_;
};

Status plan_plain_disks(const GroupState& state, const NewDisks& disks, StoragePlan& plan) {
  if (disks.empty.empty()) return {};
  const auto is_plain = [](const model::PhysicalVolume& pv) { return pv.arrays.empty(); };
  const auto plain = std::ranges::find_if(
      disks.empty, [](const EmptyDisk& each) { return each.disk->arrays.empty(); });
  if (state.exists && plain != disks.empty.end() &&
      std::ranges::none_of(state.group.physical_volumes, is_plain))
    return fail(
        Code::kFailedPrecondition,
        "volume group {} is on md arrays, and would have no redundancy on {}: pass --mirror "
        "with two disks",
        state.name, plain->path);
  for (const auto& [path, disk] : disks.empty)
    plan.add_pv(state, disk->node, path, disk->node, disk->size);
  if (plan.group.physical_volumes.size() > 1 && plain != disks.empty.end() &&
      std::ranges::none_of(state.group.logical_volumes, &model::LogicalVolume::is_redundant_raid))
    plan.steps.back().description +=
        ". Nothing is mirrored: if one disk fails, each volume with a part on it is lost, and with "
        "a thin pool all its volumes. --mirror prevents that";
  return {};
}

Status plan_loop(const GroupState& state, const std::string& option, StoragePlan& plan) {
  const LoopFile& loop = state.loop;
  ASSIGN_OR_RETURN(const auto bytes, cli::parse_size("--loop", option));
  const model::Bytes size{bytes};
  if (size < kMinDiskSize)
    return fail(Code::kInvalidArgument, "--loop {} is too small: pass at least {}", option,
                cli::format_size(kMinDiskSize.value));
  if (loop.size.value == 0)
    plan.steps.push_back(
        {"create-loop-file",
         fmt::format("Create the sparse file {} ({})", kLoopFile, cli::format_size(bytes)),
         {action::CreateLoopFile{size}}});
  else if (loop.size != size)
    return fail(Code::kFailedPrecondition, "{} exists with another size: pass --loop {}", kLoopFile,
                loop.size.value);
  if (loop.device.empty() && loop.has_signature)
    return fail(Code::kFailedPrecondition,
                "{} has data and is not attached: run `systemctl restart lvmd-loop`, and repeat "
                "this command",
                kLoopFile);
  if (loop.device.empty() || !loop.is_attached_at_boot)
    plan.steps.push_back({"attach-loop-file",
                          "Attach the file to a loop device, also at each boot",
                          {action::Run{{"systemctl", "enable", "lvmd-loop.service"}},
                           action::Run{{"systemctl", "restart", "lvmd-loop.service"}}}});
  if (!loop.device.empty()) {
    if (state.contains(state.disks.at(loop.device))) return {};
    RETURN_IF_ERROR(find_empty_disk(state, loop.device));
  }
  if (state.exists)
    return fail(Code::kFailedPrecondition,
                "volume group {} exists, and must not depend on a file: omit --loop", state.name);
  plan.add_pv(state, kLoopFile, kLoopFile, loop.device, size);
  return {};
}

Status plan_pool(const GroupState& state, const std::string& pool, const std::string& size_option,
                 StoragePlan& plan) {
  Steps& steps = plan.steps;
  const std::string path = state.path_of(pool);
  if (const model::LogicalVolume* const lv = state.exists ? state.group.find(pool) : nullptr) {
    if (lv->role == model::LvRole::kThinPool) return {};
    if (lv->tags != std::vector<std::string>{kSetupTag})
      return fail(Code::kFailedPrecondition,
                  "{} exists and is not a thin pool: choose another name with --thin-pool", path);
    // The lvcreate of a killed setup may still run. vgs waits for its lock.
    steps.push_back({"await-lvm " + lv->id,
                     "Wait for the LVM command of an interrupted setup",
                     {action::Lvm{{"vgs", state.name}}}});
    // Nothing proves that nobody has written to the LV since the interruption, so it stays.
    const std::string new_name = fmt::format("{}-unfinished-{:.6}", pool, lv->id);
    steps.push_back(
        {"rename " + lv->id,
         fmt::format("Rename the unfinished {0} to {1}. Unless you have put data on it, "
                     "run `lvmctl remove --force {1}`",
                     path, new_name),
         {action::Lvm{{"lvrename", state.name, pool, new_name}}}});
  }
  ASSIGN_OR_RETURN(const auto size, pool_size(size_option, plan.free, state.group.extent_size));
  steps.push_back({"create-pool " + pool,
                   fmt::format("Create thin pool {} ({})", path, cli::format_size(size.data.value)),
                   {action::CreatePool{pool, size_option}}});
  plan.free.value -= size.data.value + 2 * size.metadata.value;
  model::LogicalVolume made;
  made.name = pool;
  made.role = model::LvRole::kThinPool;
  made.size = size.data;
  auto& volumes = plan.group.logical_volumes;
  std::erase_if(volumes, [&pool](const model::LogicalVolume& lv) { return lv.name == pool; });
  volumes.insert(std::ranges::lower_bound(volumes, pool, {}, &model::LogicalVolume::name), made);
  return {};
}

}  // namespace

void StoragePlan::add_pv(const GroupState& state, const std::string& key, const std::string& label,
                         const std::string& node, model::Bytes size) {
  // Without --yes, LVM refuses a disk that has got a signature since the check.
  std::vector<Action> actions{
      action::Lvm{{has_group ? "vgextend" : "vgcreate", kMetadataArea, state.name, node}}};
  if (state.needs_devices_file) {
    // lvmdevices reads only this disk. Its first run keeps the disk visible after an interruption,
    // and its second run records the id of the PV.
    const action::Run list_disk{{"lvm", "lvmdevices", "--adddev", node}};
    actions = {list_disk, actions.front(), list_disk};
  }
  steps.push_back({fmt::format("{} {}", has_group ? "extend-group" : "create-group", key),
                   fmt::format("{} volume group {} with {} ({})", has_group ? "Extend" : "Create",
                               state.name, label, cli::format_size(size.value)),
                   actions});
  has_group = true;
  const model::Extents extents{(size.value - kPvOverhead) / group.extent_size.value};
  group.physical_volumes.push_back(
      {.id = node, .device = node, .size = extents, .free = extents, .paths = {node}});
  for (const auto& [path, disk] : state.disks)
    if (disk.node == node) group.physical_volumes.back().arrays = disk.arrays;
}

std::vector<std::string> disks_to_mirror(const GroupState& state) {
  std::vector<std::string> nodes;
  for (const model::PhysicalVolume& pv : state.group.physical_volumes)
    if (!pv.missing && pv.arrays.empty()) nodes.push_back(pv.paths.front());
  return nodes;
}

std::string mdadm_file(const GroupState& state, const std::string& array_id) {
  return fmt::format("{}/lvmd-{}.conf", state.mdadm_directory, array_id);
}

Result<PoolSize> pool_size(const std::string& option, model::Bytes free, model::Bytes extent_size) {
  std::uint64_t data = 0;
  const bool is_share = option.ends_with('%');
  if (is_share) {
    const auto percent = parse_number<unsigned>(option.substr(0, option.size() - 1)).value_or(0);
    if (percent == 0 || percent > 100)
      return fail(Code::kInvalidArgument, "--pool-size {} is not between 1% and 100%", option);
    data = free.value / 100 * percent + free.value % 100 * percent / 100;
  } else {
    ASSIGN_OR_RETURN(data, cli::parse_size("--pool-size", option));
  }
  // A chunk of 64 KiB needs 64 bytes of metadata (lvmthin(7)). Twice that leaves room for
  // snapshots.
  constexpr std::uint64_t kDataBytesPerMetadataByte = 512;
  constexpr std::uint64_t kLeastNewMetadataBytes = 8 * kMiB;
  // LVM's limit is just under 16 GiB.
  constexpr std::uint64_t kMostNewMetadataBytes = 15360 * kMiB;
  const model::Bytes wanted{
      std::clamp(data / kDataBytesPerMetadataByte, kLeastNewMetadataBytes, kMostNewMetadataBytes)};
  const model::Bytes metadata = to_bytes(round_up_to_extents(wanted, extent_size, 1), extent_size);
  const std::uint64_t room = minus_floor_zero(free, {2 * metadata.value}).value;
  if (is_share) data = std::min(data, room);
  data -= data % extent_size.value;
  if (data == 0 || data > room)
    return fail(Code::kResourceExhausted,
                "the volume group has {} free, which is too little for --pool-size {}: add a "
                "--disk, or pass a smaller size, or 0 for no pool",
                cli::format_size(free.value), option);
  return PoolSize{.data = {data}, .metadata = metadata};
}

Result<StoragePlan> plan_storage(const GroupState& state, const StorageRequest& request) {
  const cli::SetupOptions& options = request.options;
  RETURN_IF_ERROR(model::check_current(state.group));
  // A disk that appears late must not lead to a second, empty group of the same name.
  if (!state.exists && state.was_used)
    return fail(Code::kFailedPrecondition,
                "lvmd has used a volume group {0} that is missing now: attach its disks, or run "
                "`lvmd accept-volume-group {0}` if it is lost",
                state.name);
  ASSIGN_OR_RETURN(auto disks, find_new_disks(state, options));
  if (!disks.empty.empty() && !state.loop.device.empty() &&
      state.contains(state.disks.at(state.loop.device)))
    return fail(Code::kFailedPrecondition,
                "volume group {} is a trial in a file, which must not get real disks: end the "
                "trial as lvmctl(8) describes",
                state.name);
  StoragePlan plan{state};
  RETURN_IF_ERROR(options.mirror ? MirrorPlanner{state, request, plan, std::move(disks)}.plan()
                                 : plan_plain_disks(state, disks, plan));
  if (!options.loop_size.empty()) RETURN_IF_ERROR(plan_loop(state, options.loop_size, plan));
  if (!plan.has_group)
    return fail(Code::kInvalidArgument,
                "there is no volume group {}: pass --disk with an empty disk, --volume-group with "
                "a group that `vgs` lists, or --loop 10Gi for a trial",
                state.name);
  plan.free = plan.group.free();
  for (const std::string& pool : request.pools)
    RETURN_IF_ERROR(plan_pool(state, pool, options.pool_size, plan));
  return plan;
}

}  // namespace lvmd::admin
