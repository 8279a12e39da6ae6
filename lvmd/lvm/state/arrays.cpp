#include "lvmd/lvm/state/arrays.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/raid/md_p.h>
#include <sys/file.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <sstream>

#include "lib/base/disks.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/split.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/metadata/disk_layout.hpp"
#include "lvmd/lvm/state/device_stack.hpp"
#include "lvmd/lvm/state/disk_identity.hpp"

namespace lvmd::state {
namespace {

using model::Array;
using model::ArrayMember;
using SysfsPath = std::filesystem::path;

constexpr std::uint64_t kSuperblockBytes = 4096;

// Returns the directory of the whole disk, also for a partition.
SysfsPath whole_disk(const SysfsPath& directory) {
  std::error_code ignored;
  const SysfsPath device = std::filesystem::canonical(directory, ignored);
  return std::filesystem::exists(device / "partition", ignored) ? device.parent_path() : device;
}

// `directory` is md/dev-NAME, which outlasts the disk. Its files are described in the kernel's
// Documentation/admin-guide/md.rst.
ArrayMember read_member(const SysfsPath& directory, const std::string& version) {
  using enum ArrayMember::State;
  const std::string kernel_name = directory.filename().string().substr(std::strlen("dev-"));
  const std::string mapped_name = first_line(directory / "block/dm/name");
  DiskIdentity disk =
      identify_disk(mapped_name.empty() ? "/dev/" + kernel_name : "/dev/mapper/" + mapped_name);
  ArrayMember member{.state = first_line(directory / "slot") == "none" ? kSpare : kRebuilding,
                     .serial = std::move(disk.serial),
                     .paths = std::move(disk.paths),
                     .drives = drives_below(directory / "block"),
                     .size = {number_in(directory / "block/size") * model::kSectorSize},
                     .data_offset = {number_in(directory / "offset") * model::kSectorSize}};
  const auto flags = split(first_line(directory / "state"), ',');
  if (std::ranges::contains(flags, "in_sync")) member.state = kInSync;
  // A member that has just been removed has no state.
  if (std::ranges::contains(flags, "faulty") || flags.empty()) member.state = kFailed;
  if (member.state == kFailed) return member;
  const auto superblock = read_superblock(member.paths.front(), version);
  member.responds = superblock.has_value();
  if (superblock) member.id = superblock->member_id;
  const std::uint64_t offset = member.data_offset.value / model::kSectorSize;
  // md counts sectors from the start of the disk, and the model from the start of the data.
  std::istringstream ranges{read_text(directory / "bad_blocks")};
  for (model::SectorRange range; ranges >> range.first >> range.count;)
    member.bad_blocks.push_back({range.first - std::min(offset, range.first), range.count});
  return member;
}

Array::Action action_of(const std::string& text) {
  if (text == "check" || text == "repair") return Array::Action::kCheck;
  if (text == "recover" || text == "reshape") return Array::Action::kRecover;
  return text == "resync" ? Array::Action::kResync : Array::Action::kIdle;
}

// Parses the result of write_record(), which has one line for each member.
std::vector<ArrayMember> parse_record(const std::string& text) {
  constexpr std::size_t kStateColumn = 0;
  constexpr std::size_t kIdColumn = 1;
  constexpr std::size_t kInheritedSectorsColumn = 2;
  constexpr std::size_t kSerialColumn = 3;
  constexpr std::size_t kFirstPathColumn = 4;
  std::vector<ArrayMember> members;
  for (const std::string& line : split(text)) {
    const std::vector<std::string> fields = split(line, '\t');
    if (fields.size() <= kFirstPathColumn) continue;
    using enum ArrayMember::State;
    ArrayMember::State state = kRemoved;
    for (const ArrayMember::State each : {kInSync, kRebuilding, kSpare, kFailed, kMissing})
      if (fields[kStateColumn] == to_string(each)) state = each;
    members.push_back(
        {.id = fields[kIdColumn],
         .state = state,
         .serial = fields[kSerialColumn],
         .paths = {fields.begin() + kFirstPathColumn, fields.end()},
         .inherited_sectors =
             parse_number<std::uint64_t>(fields[kInheritedSectorsColumn]).value_or(0)});
  }
  return members;
}

// The caller must hold the lock of the record.
Status write_record(const Array& array) {
  std::string text;
  for (const ArrayMember& member : array.members)
    if (!member.id.empty())
      text += fmt::format("{}\t{}\t{}\t{}\t{}\n", to_string(member.state), member.id,
                          member.inherited_sectors, member.serial, fmt::join(member.paths, "\t"));
  const std::string path = array_record(array.id);
  if (text == read_text(path)) return {};
  return write_durably({.path = path, .temporary = path + ".new"}, text);
}

// Without the lock, a slow reader could record a member as in sync after its failure.
UniqueFd lock_record(const std::string& array_id) {
  const std::filesystem::path path = array_record(array_id);
  std::error_code ignored;
  std::filesystem::create_directories(path.parent_path(), ignored);
  UniqueFd lock{::open((path.string() + ".lock").c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600)};
  if (lock) ::flock(lock.get(), LOCK_EX);
  return lock;
}

// Reads the array from sysfs, and updates its record of members on the root disk.
Array read_array(const SysfsPath& disk) {
  constexpr std::uint64_t kKiB = 1024;
  const SysfsPath md = disk / "md";
  Array array{.id = first_line(md / "uuid"),
              .device = "/dev/" + disk.filename().string(),
              .metadata = first_line(md / "metadata_version"),
              .is_mirror = first_line(md / "level") == "raid1",
              .slots = number_in(md / "raid_disks"),
              .member_size = {number_in(md / "component_size") * kKiB},
              .action = action_of(first_line(md / "sync_action")),
              .mismatched_sectors = number_in(md / "mismatch_cnt")};
  std::erase(array.id, '-');
  const bool can_have_record = !array.id.empty() && array.metadata.starts_with("1.");
  // The kernel does not know the UUID of an array whose metadata mdadm manages.
  if (array.id.find_first_not_of('0') == std::string::npos) array.id = disk.filename();
  const UniqueFd lock = can_have_record ? lock_record(array.id) : UniqueFd{};
  for (const SysfsPath& entry : entries_of(md))
    if (entry.filename().string().starts_with("dev-") && first_line(entry / "slot") != "journal")
      array.members.push_back(read_member(entry, array.metadata));
  if (!can_have_record) return array;
  apply_record(array, parse_record(read_text(array_record(array.id))));
  // The old record stays, because it is the proof that the array has stale data.
  if (array.is_outdated) return array;
  if (const Status written = write_record(array); !written)
    log::warning(
        fmt::format("cannot record the members of array {}, so lvmd would not notice a "
                    "start with a stale one: {}",
                    array.device, written.error().message));
  return array;
}

void add_arrays(const SysfsPath& directory, std::vector<Array>& arrays) {
  const SysfsPath disk = whole_disk(directory);
  if (disk.empty()) return;
  // Only a running array with redundancy has this file.
  if (!first_line(disk / "md/degraded").empty()) arrays.push_back(read_array(disk));
  for (const SysfsPath& lower : entries_of(disk / "slaves")) add_arrays(lower, arrays);
}

}  // namespace

std::vector<Array> read_arrays(const std::string& device) {
  std::vector<Array> arrays;
  add_arrays(directory_of(device_number_of(device)), arrays);
  return arrays;
}

Status record_current_member(const Array& array, const std::string& member_id) {
  using enum ArrayMember::State;
  Array chosen = array;
  for (ArrayMember& member : chosen.members)
    if (member.id == member_id)
      member.state = kInSync;
    else if (member.state == kInSync)
      member.state = kMissing;
  const UniqueFd lock = lock_record(array.id);
  return write_record(chosen);
}

Result<Superblock> read_superblock(const std::string& device, const std::string& version) {
  // According to md(4), the superblock of version 1.1 is at the start of the device, that of 1.2 is
  // 4 KiB after the start, and that of 1.0 is at least 8 KiB before the end, aligned to 4 KiB.
  std::uint64_t offset = version == "1.2" ? kSuperblockBytes : 0;
  const std::uint64_t size =
      number_in(directory_of(device_number_of(device)) / "size") * model::kSectorSize;
  if (version == "1.0" && size > 2 * kSuperblockBytes)
    offset = (size / kSuperblockBytes - 2) * kSuperblockBytes;
  ASSIGN_OR_RETURN(const auto file, metadata::DeviceFile::open(device));
  ASSIGN_OR_RETURN(const auto bytes, file.read(offset, kSuperblockBytes));
  mdp_superblock_1 header{};
  std::memcpy(&header, bytes.data(), sizeof header);
  if (le32toh(header.magic) != MD_SB_MAGIC || le32toh(header.major_version) != 1)
    return Superblock{};
  // The header is followed by the role of each device: its slot, or a mark such as spare or faulty.
  std::array<std::uint16_t, (kSuperblockBytes - sizeof header) / 2> roles{};
  std::memcpy(roles.data(), &bytes[sizeof header], sizeof roles);
  std::set<std::uint16_t> filled_slots;
  for (std::size_t i = 0; i < std::min<std::size_t>(le32toh(header.max_dev), roles.size()); ++i)
    if (le16toh(roles[i]) < MD_DISK_ROLE_MAX) filled_slots.insert(le16toh(roles[i]));
  const std::size_t own = le32toh(header.dev_number);
  const bool has_copy = own < roles.size() && le16toh(roles[own]) < MD_DISK_ROLE_MAX &&
                        (le32toh(header.feature_map) & MD_FEATURE_RECOVERY_OFFSET) == 0;
  return Superblock{.array_id = fmt::format("{:02x}", fmt::join(header.set_uuid, "")),
                    .member_id = fmt::format("{:02x}", fmt::join(header.device_uuid, "")),
                    .ran_degraded = filled_slots.size() < le32toh(header.raid_disks),
                    .has_copy = has_copy};
}

std::set<std::string> drives_below(const SysfsPath& directory) {
  const SysfsPath disk = whole_disk(directory);
  if (disk.empty()) return {};
  std::set<std::string> drives;
  for (const SysfsPath& lower : entries_of(disk / "slaves")) drives.merge(drives_below(lower));
  if (drives.empty()) drives.insert(disk.filename());
  return drives;
}

}  // namespace lvmd::state
