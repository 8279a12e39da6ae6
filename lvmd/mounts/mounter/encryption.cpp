#include "lvmd/mounts/mounter/encryption.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "lib/base/attributes.hpp"
#include "lib/base/failpoint.hpp"
#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/filesystem/content/signatures.hpp"
#include "lvmd/filesystem/mount_table/users.hpp"
#include "lvmd/lvm/devmapper/crypt_mapping.hpp"
#include "lvmd/mounts/mounter/luks.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/published_device.hpp"
#include "lvmd/mounts/mounter/unthrottled.hpp"

namespace lvmd::mounts::mounter {
namespace {

// A format takes several writes, and an interrupted one looks like a damaged header. So this text
// is on the LV until the format is complete. It follows the header, which the library wipes, and
// the bytes that format() fills with encrypted zeros.
constexpr std::string_view kUnfinished = "lvmd.v1: the LUKS header is not complete";
constexpr off_t kUnfinishedOffset = kLuksHeaderBytes + filesystem::kBlankPrefixBytes;

Status write_and_sync(const std::string& path, std::string_view bytes, off_t offset) {
  const UniqueFd fd{::open(path.c_str(), O_WRONLY | O_CLOEXEC)};
  if (!fd) return fail_errno(errno, path);
  RETURN_IF_ERROR(write_all_at(fd.get(), bytes, offset, path));
  if (::fsync(fd.get()) != 0) return fail_errno(errno, path);
  return {};
}

// Returns true if the volume has no complete header, and has never held data.
Result<bool> is_new(const OpenVolume& lv) {
  if (lv.content.was_used()) return false;
  ASSIGN_OR_RETURN(const auto mark,
                   read_at(lv.fd.get(), kUnfinishedOffset, kUnfinished.size(), lv.path));
  if (mark == kUnfinished) return true;
  ASSIGN_OR_RETURN(const auto not_blank, filesystem::find_not_blank_reason(lv.path));
  return !not_blank;
}

Status remove_mapping(const devmapper::CryptMapping& mapping, std::string_view volume) {
  ASSIGN_OR_RETURN(const bool removed, mapping.remove());
  if (removed) return {};
  const std::string holder = filesystem::describe_processes_of(
      {.major = mapping.state().major, .minor = mapping.state().minor});
  return fail(Code::kFailedPrecondition,
              "{} keeps encrypted volume {} open, so its key stays in the kernel: stop that "
              "process, and try again",
              holder.empty() ? "a process or another mount namespace" : holder, volume)
      .because(reason::kMountBusy)
      .with(key::kHolder, holder);
}

Status format(const OpenVolume& lv, const internal::VolumeDevice& device,
              std::string_view passphrase) {
  RETURN_IF_ERROR(write_and_sync(lv.path, kUnfinished, kUnfinishedOffset));
  failpoint("mounter.marked");
  RETURN_IF_ERROR(LuksHeader{lv}.format_and_activate(
      model::mapping_name(device.volume_group(), device.name()), passphrase));
  failpoint("mounter.mapped");
  // Unwritten blocks read as noise, and only a blank volume gets a file system.
  ASSIGN_OR_RETURN(const auto plain, open_volume(device));
  RETURN_IF_ERROR(write_and_sync(plain.path, std::string(filesystem::kBlankPrefixBytes, '\0'), 0));
  return write_and_sync(lv.path, std::string(kUnfinished.size(), '\0'), kUnfinishedOffset);
}

Result<OpenVolume> open_and_lock(const internal::VolumeDevice& device) {
  ASSIGN_OR_RETURN(auto lv, open_logical_volume(device));
  RETURN_IF_ERROR(lock(lv.fd.get(), "volume " + lv.name));
  return lv;
}

Failure never_used(const OpenVolume& lv) {
  return fail(Code::kFailedPrecondition,
              "encrypted volume {} is blank, and gets its passphrase when it is first formatted",
              lv.name)
      .because(reason::kVolumeBlank);
}

}  // namespace

Status unlock(const internal::VolumeDevice& device, std::string_view passphrase, bool may_format) {
  ASSIGN_OR_RETURN(const auto lv, open_and_lock(device));
  ASSIGN_OR_RETURN(auto mapping,
                   devmapper::CryptMapping::find(device.volume_group(), device.name()));
  ASSIGN_OR_RETURN(const bool needs_header, is_new(lv));
  // A killed mounter has left this mapping.
  if (mapping && (needs_header || !mapping->state().live_table))
    RETURN_IF_ERROR(remove_mapping(*std::exchange(mapping, std::nullopt), lv.name));
  if (needs_header && (!may_format || lv.read_only)) return never_used(lv);
  if (needs_header) {
    Status formatted = format(lv, device, passphrase);
    if (!formatted) static_cast<void>(close_mapping(device.volume_group(), device.name()));
    return formatted;
  }
  LuksHeader header{lv};
  const Status loaded = header.load();
  update_fault(Fault::kHeaderDamaged, dm_uuid_of(filesystem::to_dev_t(lv.number)),
               !loaded && loaded.error().reason == reason::kFileSystemDamaged);
  RETURN_IF_ERROR(loaded);
  RETURN_IF_ERROR(header.activate(
      mapping ? "" : model::mapping_name(device.volume_group(), device.name()), passphrase));
  return {};
}

Status expand_mapping(const internal::VolumeDevice& device) {
  if (!device.encrypted()) return {};
  ASSIGN_OR_RETURN(const auto lv, open_and_lock(device));
  const auto plain = open_volume(device);
  if (!plain && plain.error().reason == reason::kNotMounted) return {};
  RETURN_IF_ERROR(plain);
  ASSIGN_OR_RETURN(const auto outer, device_bytes(lv));
  ASSIGN_OR_RETURN(const auto inner, device_bytes(*plain));
  if (inner + kLuksHeaderBytes >= outer) return {};
  failpoint("mounter.resize");
  ASSIGN_OR_RETURN(const auto mapping,
                   devmapper::CryptMapping::find(device.volume_group(), device.name()));
  if (!mapping) return {};
  // The resize would resume a mapping that a flusher or an administrator has suspended.
  if (mapping->state().suspended)
    return fail(Code::kAborted, "volume {} is suspended: try again", lv.name)
        .because(reason::kMountUnderWay);
  // libcryptsetup would freeze the file system, and would turn the temporary write protection of a
  // read-only publication into a read-only table.
  return mapping->resize(model::Bytes{outer - kLuksHeaderBytes}, lv.read_only);
}

Status close_mapping(std::string_view volume_group, std::string_view name) {
  ASSIGN_OR_RETURN(auto control, devmapper::DmControl::open());
  ASSIGN_OR_RETURN(const auto devices, control.list());
  for (const devmapper::ListedDevice& each : devices) {
    const auto volume = model::parse_mapping_name(each.name);
    if (!volume || volume->volume != name ||
        (!volume_group.empty() && volume->volume_group != volume_group))
      continue;
    ASSIGN_OR_RETURN(const auto mapping, devmapper::CryptMapping::find(volume->volume_group, name));
    if (!mapping) continue;
    const filesystem::DeviceNumber number{.major = mapping->state().major,
                                          .minor = mapping->state().minor};
    ASSIGN_OR_RETURN(const auto table, mount_table());
    const auto uses_it = [number](const filesystem::MountPoint& mount) {
      return mount.device == number || is_device_node(mount, number);
    };
    if (std::ranges::any_of(*table, uses_it)) continue;
    const Unthrottled unthrottled{volume};
    RETURN_IF_ERROR(remove_mapping(*mapping, name));
  }
  return {};
}

Status change_passphrase(const internal::ChangePassphrase& job) {
  ASSIGN_OR_RETURN(const auto lv, open_and_lock(job.device()));
  ASSIGN_OR_RETURN(const bool needs_header, is_new(lv));
  if (needs_header) return never_used(lv);
  if (lv.read_only)
    return fail(Code::kFailedPrecondition,
                "volume {} is read-only and keeps its passphrase: change that of a clone", lv.name)
        .because(reason::kVolumeReadOnly);
  LuksHeader header{lv};
  RETURN_IF_ERROR(header.load());
  return header.change_passphrase(job.old_passphrase(), job.new_passphrase());
}

}  // namespace lvmd::mounts::mounter
