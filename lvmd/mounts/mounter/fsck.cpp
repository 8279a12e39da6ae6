#include "lvmd/mounts/mounter/fsck.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <csignal>

#include "lib/base/disks.hpp"
#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/this_process.hpp"
#include "lvmd/mounts/mounter/content.hpp"
#include "lvmd/mounts/mounter/encryption.hpp"
#include "lvmd/mounts/mounter/unthrottled.hpp"

namespace lvmd::mounts::mounter {
namespace {

Status repair_open(const internal::VolumeDevice& device, bool may_discard) {
  ASSIGN_OR_RETURN(const auto lv, open_logical_volume(device));
  RETURN_IF_ERROR(lock(lv.fd.get(), "volume " + lv.name));
  ASSIGN_OR_RETURN(const auto volume, open_volume(device));
  if (!UniqueFd{::open(volume.path.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC)})
    return fail_errno(errno, fmt::format("volume {} is in use", volume.name));
  // Without a superblock, only the tag has the type.
  const auto found = mountable_content(volume, {.fs_type = ""});
  const fs_types::FsType* const type =
      fs_types::find(found ? found->fs_type : device.recorded_fs_type());
  if (!found && (type == nullptr || found.error().reason != reason::kFileSystemDamaged))
    return std::unexpected(found.error());
  RETURN_IF_ERROR(type->repair(volume.device(), may_discard));
  for (const Fault fault : {Fault::kDamaged, Fault::kErrors, Fault::kShutDown, Fault::kLostWrites})
    forget_fault(fault, dm_uuid_of(filesystem::to_dev_t(lv.number)));
  return {};
}

Status repair_volume(const std::vector<std::string>& words) {
  // The positions of the arguments; see run_fsck().
  constexpr std::size_t kGroupWord = 1;
  constexpr std::size_t kNameWord = 2;
  constexpr std::size_t kMajorWord = 3;
  constexpr std::size_t kMinorWord = 4;
  constexpr std::size_t kFsTypeWord = 5;
  constexpr std::size_t kActionWord = 6;
  if (words.size() != kActionWord + 1)
    return fail(Code::kInvalidArgument, "invalid arguments: only lvmctl starts this program");
  // Ctrl-C must end only the repair tool. This process then still closes the mapping of an
  // encrypted volume, which removes its key from the kernel.
  RETURN_IF_ERROR(block_signals({SIGTERM, SIGINT, SIGHUP}));
  ASSIGN_OR_RETURN(const auto passphrase, read_all(STDIN_FILENO, "the passphrase"));
  internal::VolumeDevice device;
  device.set_volume_group(words[kGroupWord]);
  device.set_name(words[kNameWord]);
  device.set_major(parse_number<std::uint32_t>(words[kMajorWord]).value_or(0));
  device.set_minor(parse_number<std::uint32_t>(words[kMinorWord]).value_or(0));
  device.set_recorded_fs_type(words[kFsTypeWord]);
  device.set_writable(true);
  device.set_adopted(true);
  device.set_encrypted(!passphrase.empty());
  const Unthrottled unthrottled{model::VolumeName{words[kGroupWord], words[kNameWord]}};
  if (device.encrypted()) RETURN_IF_ERROR(unlock(device, passphrase, /*may_format=*/false));
  const Status repaired = words[kActionWord] == "unlock"
                              ? Status{}
                              : repair_open(device, words[kActionWord] == "discard");
  const Status closed = close_mapping(words[kGroupWord], words[kNameWord]);
  return repaired ? closed : repaired;
}

}  // namespace

int run_fsck(std::span<char* const> arguments) {
  name_process(kFsckName);
  // No core file may contain the passphrase.
  ::prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
  const Status repaired = repair_volume({arguments.begin(), arguments.end()});
  if (!repaired) fmt::print(stderr, "lvmctl: {}\n", repaired.error().message);
  return repaired ? 0 : 1;
}

}  // namespace lvmd::mounts::mounter
