#include "lvmd/admin/host/reader.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <sstream>
#include <thread>

#include "lib/base/disks.hpp"
#include "lib/base/split.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmd/admin/host/programs.hpp"
#include "lvmd/admin/plan/storage_plan.hpp"
#include "lvmd/filesystem/mount_table/users.hpp"
#include "lvmd/lvm/state/arrays.hpp"
#include "lvmd/lvm/state/disk_identity.hpp"
#include "lvmd/lvm/state/hidden_devices.hpp"
#include "lvmd/lvm/state/vg_discovery.hpp"
#include "lvmd/lvm/state/vg_reader.hpp"
#include "lvmd/model/device_filter.hpp"

namespace lvmd::admin {
namespace {

// Pods with raw block volumes, loop devices and databases do not open a disk exclusively.
bool has_shared_user(dev_t disk) {
  for (const auto& device : state::entries_of("/sys/block"))
    if (state::device_number_of(first_line(device / "loop/backing_file")) == disk) return true;
  const auto mounts = filesystem::describe_device_node_mounts(major(disk), minor(disk));
  if (mounts && !mounts->empty()) return true;
  // udev and other scanners have a disk open only for a moment.
  constexpr int kLooks = 20;
  for (int look = 0; look < kLooks; ++look) {
    const auto processes = filesystem::processes_with_device({major(disk), minor(disk)});
    if (!processes || processes->empty()) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{250});
  }
  return true;
}

constexpr const char* kLvm = "lvm";
constexpr std::chrono::seconds kQueryLimit{45};

// A busy or sleeping disk can miss the timeout of one probe.
Result<state::HostScan> scan_patiently(state::VgDiscovery& discovery) {
  constexpr int kAttempts = 5;
  // HiddenDevices needs the runtime directory, which systemd creates only when lvmd starts.
  static_cast<void>(::mkdir("/run/lvmd", 0711));
  for (int attempt = 1;; ++attempt) {
    auto host = discovery.scan_host(kQueryLimit);
    if (!host || host->unresponsive.empty() || attempt == kAttempts) return host;
  }
}

state::VgDiscovery discovery_of(const std::string& name) {
  return {name, {kLvm}, vg_uuid_file(kStateDirectory, name)};
}

// wipefs reports every signature, also a backup GPT at the end of the disk.
Result<std::set<std::string>> signatures_of(const std::string& path) {
  ASSIGN_OR_RETURN(const auto text,
                   cli::query({"wipefs", "--no-act", "--noheadings", "--output=TYPE", path}));
  std::set<std::string> types;
  std::istringstream lines{text};
  for (std::string type; lines >> type;) types.insert(type);
  return types;
}

// Returns the UUID, without dashes, of the md array whose superblock is on the disk. Returns "" if
// the disk has none or cannot be read.
std::string array_id_on(const std::string& path) {
  std::istringstream words{
      cli::query({"wipefs", "--no-act", "--noheadings", "--output=TYPE,UUID", path}).value_or("")};
  for (std::string word; words >> word;)
    if (word == "linux_raid_member" && words >> word) {
      std::erase(word, '-');
      return word;
    }
  return "";
}

int sector_bytes_of(const std::filesystem::path& directory) {
  const bool is_partition = cli::exists(directory / "partition");
  return static_cast<int>(
      state::number_in(directory / (is_partition ? ".." : ".") / "queue/logical_block_size"));
}

Result<LoopFile> read_loop_file() {
  struct stat file{};
  if (::stat(kLoopFile, &file) != 0 || file.st_size == 0) return LoopFile{};
  ASSIGN_OR_RETURN(const auto text, cli::query({"losetup", "--noheadings", "--output=NAME",
                                                "--associated", kLoopFile}));
  LoopFile loop{
      .size = {static_cast<std::uint64_t>(file.st_size)},
      .device = text.substr(0, text.find('\n')),
      .is_attached_at_boot = cli::unit_property("lvmd-loop.service", "UnitFileState") == "enabled"};
  if (!loop.device.empty()) return loop;
  ASSIGN_OR_RETURN(const auto signatures, signatures_of(kLoopFile));
  loop.has_signature = !signatures.empty();
  return loop;
}

class StateReader {
 public:
  explicit StateReader(const Query& query)
      : query_(query), discovery_(discovery_of(query.volume_group)) {
    state_.name = state_.group.name = query.volume_group;
    state_.was_used = cli::exists(discovery_.record());
    state_.has_mdadm = cli::is_installed("mdadm");
    // Debian keeps mdadm.conf in a directory of its own.
    state_.mdadm_directory =
        cli::exists("/etc/mdadm/mdadm.conf") ? "/etc/mdadm/mdadm.conf.d" : "/etc/mdadm.conf.d";
    for (const model::DeviceClass& each : query.classes)
      if (each.volume_group == state_.name) state_.classes.push_back(each);
  }

  Result<GroupState> read() && {
    ASSIGN_OR_RETURN(host_, scan_patiently(discovery_));
    RETURN_IF_ERROR(read_group());
    ASSIGN_OR_RETURN(state_.loop, read_loop_file());
    if (!state_.loop.device.empty()) RETURN_IF_ERROR(add_disk(state_.loop.device));
    for (const std::string& path : query_.disks) RETURN_IF_ERROR(add_disk(path));
    for (model::PhysicalVolume& pv : state_.group.physical_volumes)
      for (model::Array& array : pv.arrays) add_former_members(array);
    for (const RecordedPv& pv : read_recorded_pvs(state_.name)) add_stopped_array(pv);
    const auto settings = model::only_devices(nodes_, model::Hints::kAsConfigured);
    if (!settings) return fail(Code::kInternal, "cannot build an LVM filter from the device names");
    state_.settings = *settings;
    if (query_.with_layout && state_.exists) RETURN_IF_ERROR(read_layout());
    if (query_.with_users) read_users();
    return std::move(state_);
  }

 private:
  [[nodiscard]] std::string setting(std::string_view key) const {
    return state::without_quotes(state::setting_in(host_.configuration, key));
  }

  // Lists all PVs of the host, once.
  Status read_pvs() {
    if (pvs_) return {};
    ASSIGN_OR_RETURN(
        const auto printed,
        discovery_.run_query(
            host_, {"pvs", "--foreign", "--shared", "--noheadings", "-o", "pv_name,vg_name"},
            kQueryLimit));
    pvs_.emplace();
    for (const std::string& line : split(printed.out)) {
      std::string device;
      std::string group;
      std::istringstream{line} >> device >> group;
      pvs_->emplace(state::device_number_of(device), group);
    }
    // LVM does not list such a PV, and only warns: "outdated PV /dev/sdb seqno ...".
    std::istringstream words{printed.errors};
    for (std::string word, path; words >> word;)
      if (word == "outdated" && words >> word >> path)
        outdated_pvs_.insert(state::device_number_of(path));
    return {};
  }

  Status read_group() {
    const auto access = discovery_.find_group(host_, kQueryLimit);
    state_.needs_devices_file = state::devices_file(host_.configuration).has_value();
    if (access) {
      ASSIGN_OR_RETURN(state_.group,
                       state::VgReader(state_.name, kLvm).read_even_if_outdated(*access).group);
      state_.exists = true;
      nodes_ = access->devices;
      state_.sector_bytes =
          sector_bytes_of(state::directory_of(state::device_number_of(nodes_.front())));
      return {};
    }
    if (access.error().code == Code::kDeadlineExceeded) return std::unexpected(access.error());
    if (!host_.unresponsive.empty())
      return fail(
          Code::kUnavailable,
          "volume group {} may be on a device that does not respond ({}): check the kernel's log",
          state_.name, fmt::join(host_.unresponsive, ", "));
    RETURN_IF_ERROR(read_pvs());
    if (std::ranges::any_of(*pvs_, [this](const auto& pv) { return pv.second == state_.name; }))
      return std::unexpected(access.error());
    RETURN_IF_ERROR(discovery_.check_not_hidden(host_));
    // LVM creates the devices file only with the first PV of a host, because the new file would
    // hide all existing PVs.
    if (pvs_->empty() && setting("use_devicesfile") == "1" && !setting("devicesfile").empty())
      state_.needs_devices_file = true;
    if (auto last = state::read_backup(setting("backup_dir"), state_.name)) {
      state_.group = *std::move(last);
      return {};
    }
    for (const RecordedPv& pv : read_recorded_pvs(state_.name))
      state_.group.physical_volumes.push_back(
          {.id = pv.id, .device = {}, .size = {}, .free = {}, .missing = true});
    return {};
  }

  Status add_disk(const std::string& path) {
    Disk& disk = state_.disks[path];
    const dev_t number = state::device_number_of(path);
    if (number == 0) return {};
    const std::filesystem::path directory = state::directory_of(number);
    disk.size = {state::number_in(directory / "size") * model::kSectorSize};
    const auto device = std::ranges::find(host_.devices, number, &state::HostDevice::number);
    disk.kind = device == host_.devices.end() ? Disk::Kind::kInaccessible : Disk::Kind::kOfHost;
    if (first_line(directory / "dm/uuid").starts_with("LVM-"))
      disk.kind = Disk::Kind::kLogicalVolume;
    if (device == host_.devices.end()) return {};
    disk.node = device->node;
    disk.kernel_node = "/dev/" + device->directory.filename().string();
    disk.sector_bytes = sector_bytes_of(directory);
    disk.drives = state::drives_below(directory);
    if (state_.contains(disk)) return {};
    disk.arrays = state::read_arrays(disk.node);
    RETURN_IF_ERROR(read_use(disk, *device));
    if (disk.users.empty()) nodes_.push_back(disk.node);
    return disk.new_array ? add_disk(disk.new_array->device) : Status{};
  }

  Status read_use(Disk& disk, const state::HostDevice& device) {
    for (const auto& entry : state::entries_of(device.directory))
      if (cli::exists(entry / "partition"))
        disk.users.push_back("the partition " + entry.filename().string());
    for (const auto& holder : state::entries_of(device.directory / "holders")) {
      const std::string name = first_line(holder / "dm/name");
      disk.users.push_back("the holder " + (name.empty() ? holder.filename().string() : name));
      std::string id = first_line(holder / "md/uuid");
      std::erase(id, '-');
      if (!cli::exists(mdadm_file(state_, id))) continue;
      if (const auto arrays = state::read_arrays("/dev/" + holder.filename().string());
          !arrays.empty())
        disk.new_array = arrays.front();
    }
    RETURN_IF_ERROR(read_pvs());
    if (const auto pv = pvs_->find(device.number); pv != pvs_->end()) {
      disk.group = pv->second;
      disk.is_orphan_pv = disk.group.empty();
    }
    disk.is_outdated_pv = outdated_pvs_.contains(device.number);
    if (!disk.users.empty() || !disk.group.empty()) return {};
    // A dead disk has no signatures, and LVM does not accept it.
    disk.signatures = signatures_of(disk.node).value_or(std::set<std::string>{"unreadable"});
    disk.is_busy =
        !UniqueFd{::open(disk.node.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)} && errno == EBUSY;
    if (!disk.is_busy) disk.is_busy = has_shared_user(device.number);
    disk.is_read_only = first_line(device.directory / "ro") == "1";
    // Only LVM knows all its filters. In test mode it writes nothing.
    if (const auto tested =
            discovery_.run_query(host_, {"pvcreate", "--test", disk.node}, kQueryLimit);
        !tested) {
      disk.lvm_refusal = tested.error().message;
      std::ranges::replace(disk.lvm_refusal, '\n', ' ');
    }
    return {};
  }

  // Reads only devices of the host, so that no tenant's volume can pose as a member.
  void add_former_members(model::Array& array) {
    for (const state::HostDevice& device : host_.devices) {
      const state::DiskIdentity names = state::identify_disk(device.node);
      const auto is_this = [&names](const model::ArrayMember& member) {
        return member.state == model::ArrayMember::State::kFailed &&
               member.paths.front() == names.paths.front();
      };
      const bool is_free = state::entries_of(device.directory / "holders").empty();
      const bool is_named = std::ranges::contains(nodes_, device.node);
      const bool may_be_member = is_free && (!names.array_id.empty() || is_named);
      if (!may_be_member && std::ranges::none_of(array.members, is_this)) continue;
      const auto superblock = state::read_superblock(device.node, array.metadata);
      if (!superblock || superblock->member_id.empty() || superblock->array_id != array.id)
        continue;
      const std::string& id = superblock->member_id;
      auto member = std::ranges::find_if(array.members, is_this);
      if (member == array.members.end())
        member = std::ranges::find(array.members, id, &model::ArrayMember::id);
      if (member == array.members.end())
        member = array.members.insert(member, {.state = model::ArrayMember::State::kRemoved});
      // While md holds on to a disk that has left the host, that disk returns with another name.
      const bool has_returned =
          member->state == model::ArrayMember::State::kFailed && member->is_detached();
      // If another disk is in the array under this id, the device is only a clone of that disk.
      if (member->is_in_array() && !is_this(*member) && !has_returned) continue;
      member->id = id;
      member->serial = names.serial;
      if (!has_returned) member->paths.clear();
      member->paths.insert(member->paths.end(), names.paths.begin(), names.paths.end());
      state_.former_members[id] = {
          .node = device.node,
          .may_have_own_writes = superblock->ran_degraded || cli::exists(divergence_marker(id)),
          .has_copy = superblock->has_copy,
          .is_being_erased = cli::exists(erasure_marker(id))};
    }
  }

  void add_stopped_array(const RecordedPv& record) {
    const model::PhysicalVolume* const pv = state_.find_pv(record.id);
    if (pv == nullptr || !pv->paths.empty()) return;
    std::string links;
    for (const std::string& path : record.paths)
      if (path.starts_with(kArrayLinkPrefix)) links += path;
    if (links.empty()) return;
    std::erase(links, ':');
    const auto is_below_pv = [&links](const std::string& array_id) {
      return !array_id.empty() && links.contains(array_id);
    };
    std::vector<std::string>& members = state_.stopped_arrays[record.id];
    // udev remembers a member that has read errors now. But it misses a superblock that mdadm
    // writes while udev handles an earlier event of the disk, so only the disk can rule one out.
    for (const state::HostDevice& device : host_.devices)
      if (is_below_pv(state::identify_disk(device.node).array_id) ||
          is_below_pv(array_id_on(device.node)))
        members.push_back(device.node);
    for (const std::string& name : host_.unresponsive) members.push_back("/dev/" + name);
  }

  Status read_layout() {
    ASSIGN_OR_RETURN(
        const auto rows,
        lvm_report(
            state_, {"pvs", "--segments"},
            "pv_uuid,pvseg_start,pvseg_size,lv_name,pe_start,dev_size,pv_size,pv_mda_count"));
    for (const ReportRow& row : rows) {
      const std::string& pv_id = row[0];
      if (state_.find_pv(pv_id) == nullptr) continue;
      state_.segments.push_back(
          {.pv = pv_id, .first = number_of(row[1]), .count = number_of(row[2]), .lv = row[3]});
      const model::Bytes start{number_of(row[4])};
      const model::Bytes disk_size{number_of(row[5])};
      const std::uint64_t pv_bytes = number_of(row[6]);
      const std::uint64_t metadata_areas = std::max<std::uint64_t>(number_of(row[7]), 1);
      // A second metadata area is at the end of the disk.
      const model::Bytes used{pv_bytes + (start.value * metadata_areas)};
      const model::Bytes unused = minus_floor_zero(disk_size, used);
      state_.geometry[pv_id] = {
          .start = start, .unused = unused < state_.group.extent_size ? model::Bytes{} : unused};
    }
    return {};
  }

  void read_users() {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{5};
    for (const model::LogicalVolume& lv : state_.group.logical_volumes) {
      // The open count is not enough. A published raw block volume can be closed, and its pod would
      // reach another volume if that one got the same device number.
      if (!lv.device || !lv.is_visible() || lv.role == model::LvRole::kThinPool ||
          !query_.with_users(lv))
        continue;
      const dev_t device = makedev(lv.device->major, lv.device->minor);
      // A process may be udev's scan, which ends soon.
      while (std::chrono::steady_clock::now() < deadline &&
             !filesystem::processes_with_device({lv.device->major, lv.device->minor})
                  .value_or(std::vector<filesystem::Process>{})
                  .empty())
        std::this_thread::sleep_for(std::chrono::milliseconds{100});
      if (std::string users = describe_users(device); !users.empty())
        state_.users[lv.name] = std::move(users);
    }
  }

  const Query& query_;
  state::VgDiscovery discovery_;
  state::HostScan host_;
  GroupState state_;
  // What LVM's commands may see.
  std::vector<std::string> nodes_;
  // The name of the volume group of each PV, which may be empty.
  std::optional<std::multimap<dev_t, std::string>> pvs_;
  std::set<dev_t> outdated_pvs_;
};

}  // namespace

Result<GroupState> read_state(const Query& query) {
  // A reading times out while lvmd's changes hold LVM's lock, and that must not end hours of work.
  constexpr int kMostReadings = 10;
  for (int count = 1;; ++count) {
    auto state = StateReader{query}.read();
    if (state) return state;
    if (state.error().code != Code::kDeadlineExceeded || count == kMostReadings)
      return fail(Code::kFailedPrecondition, "{}", state.error().message);
    cli::note("trying again: " + state.error().message);
  }
}

std::vector<RecordedPv> read_recorded_pvs(const std::string& volume_group) {
  std::vector<RecordedPv> pvs;
  for (const std::filesystem::path& file : state::entries_of(disk_records(volume_group))) {
    const std::vector<std::string> lines = split(read_text(file));
    if (lines.empty() || file.filename().string().starts_with('.')) continue;
    pvs.push_back({volume_group, file.filename(), lines.front(), {lines.begin() + 1, lines.end()}});
  }
  return pvs;
}

std::filesystem::path erasure_marker(const std::string& member_id) {
  return array_record(member_id + ".erasing");
}

std::filesystem::path divergence_marker(const std::string& member_id) {
  return array_record(member_id + ".diverged");
}

std::string describe_users(dev_t volume) {
  const dev_t top = holder_or_self(volume);
  const filesystem::DeviceNumber device{.major = major(top), .minor = minor(top)};
  auto users = filesystem::describe_device_uses(device.major, device.minor)
                   .value_or(std::vector<std::string>{});
  if (const std::string processes = filesystem::describe_processes_of(device); !processes.empty())
    users.push_back("held by " + processes);
  return fmt::format("{}", fmt::join(users, ", "));
}

Result<std::vector<std::string>> read_exposed_devices() {
  state::VgDiscovery discovery = discovery_of("");
  ASSIGN_OR_RETURN(const auto host, scan_patiently(discovery));
  return state::exposed_devices(host.devices, host.unresponsive, host.configuration);
}

Result<ProgramOutput> query_lvm(const std::vector<std::string>& command) {
  state::VgDiscovery discovery = discovery_of("");
  ASSIGN_OR_RETURN(const auto host, scan_patiently(discovery));
  return discovery.run_query(host, command, kQueryLimit);
}

std::string loop_file_shortage() {
  struct stat file{};
  struct statvfs fs{};
  if (::stat(kLoopFile, &file) != 0 || ::statvfs(kLoopFile, &fs) != 0) return {};
  const std::uint64_t room = fs.f_bavail * fs.f_frsize;
  if (std::cmp_greater_equal(room, file.st_size - file.st_blocks * S_BLKSIZE)) return {};
  return fmt::format(
      "writes to the volumes will fail after {}, because the file system of {} has no more room",
      cli::format_size(room), kLoopFile);
}

}  // namespace lvmd::admin
