#include "lvmd/mounts/mounter/mounting.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mount.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "lib/base/failpoint.hpp"
#include "lib/base/fault_record.hpp"
#include "lib/base/files.hpp"
#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/filesystem/mount_table/mount_arguments.hpp"
#include "lvmd/filesystem/mount_table/mount_table.hpp"
#include "lvmd/lvm/devmapper/group_devices.hpp"
#include "lvmd/mounts/mounter/bind.hpp"
#include "lvmd/mounts/mounter/directory.hpp"
#include "lvmd/mounts/mounter/faults.hpp"
#include "lvmd/mounts/mounter/mounted.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {
namespace {

// The maximum number of attempts if concurrent Unmount calls keep removing the directory.
constexpr int kMaxRounds = 10;

std::string path_of(int fd) { return fmt::format("/proc/self/fd/{}", fd); }

const char* name_of(bool read_only) { return read_only ? "read-only" : "read-write"; }

class Mounting {
 public:
  Mounting(const OpenVolume& volume, const MountRequest& request)
      : request_(request),
        volume_(volume),
        read_only_(request.read_only || volume.read_only),
        fs_type_(request.content.fs_type) {}

  Result<internal::MountedVolume> run() {
    // These checks run before anything is created or written.
    if (const auto directory = open_directory(request_.mount_target, Missing::kLeave); directory) {
      if (auto there = present(directory->path); !there || *there) return answer(std::move(there));
      RETURN_IF_ERROR(check_empty(*directory, request_.target));
    } else if (directory.error().code != Code::kNotFound) {
      return std::unexpected(directory.error());
    }
    RETURN_IF_ERROR(lock(volume_.fd.get(), "volume " + volume_.name));
    failpoint("mounter.begun");
    if (!request_.bind_from) {
      ASSIGN_OR_RETURN(const auto found, mountable_content(volume_, request_.content));
      fs_type_ = found.fs_type;
      if (found.is_new && volume_.record_first) return awaiting_record();
      if (const Status checked = check_content(); !checked) return failed_check(checked.error());
    }
    for (int round = 0; round < kMaxRounds; ++round) {
      auto done = mount_on_directory();
      if (!done || *done) return answer(std::move(done));
    }
    return fail(Code::kAborted, "other callers removed {} repeatedly: try again", request_.target)
        .because(reason::kTargetUnusable)
        .with(key::kTarget, request_.target);
  }

 private:
  using Present = std::optional<internal::MountedVolume>;

  static Result<internal::MountedVolume> answer(Result<Present> mount) {
    RETURN_IF_ERROR(mount);
    return **std::move(mount);
  }

  internal::MountedVolume awaiting_record() const {
    internal::MountedVolume prepared;
    prepared.set_fs_type(fs_type_);
    prepared.set_awaits_record(true);
    return prepared;
  }

  Status check_content() const {
    const fs_types::FsType* const type = fs_types::find(fs_type_);
    if (type == nullptr || is_mounted()) return {};
    // A read-only mount writes nothing, so that it can rescue the data of a damaged file system.
    if (read_only_) {
      if (!type->is_journal_clean(volume_.fd.get()))
        log::warning(
            fmt::format("a read-only mount of volume {} does not show the changes in its "
                        "journal: to see them, mount the volume or a clone writable",
                        volume_.name));
      return {};
    }
    if (request_.check) RETURN_IF_ERROR(check_before_mount(volume_, fs_type_));
    if (type->enable_features == nullptr) return {};
    if (!request_.check) return type->enable_features(volume_.device(), {});
    return type->enable_features(volume_.device(), request_.options.file_system);
  }

  // The kernel and the tools take the I/O errors of a full pool for damage [P-MOUNT-29].
  Failure failed_check(const Error& error) const {
    if (error.reason != reason::kFileSystemDamaged ||
        !devmapper::is_in_unwritable_pool(filesystem::to_dev_t(volume_.number)).value_or(false))
      return Failure{error};
    return fail(Code::kFailedPrecondition,
                "the file system of volume {} needs a recovery, but its thin pool does not accept "
                "writes: make space in the pool or repair the pool, and try again",
                volume_.name)
        .because(reason::kMountRefused);
  }

  // Returns the mount at `path` if it is what the job requests, or nothing if nothing is mounted
  // there [P-MOUNT-8].
  Result<Present> present(const std::string& path) const {
    ASSIGN_OR_RETURN(const auto table, mount_table());
    const filesystem::MountPoint* const there = filesystem::mounted_at(*table, path);
    if (there == nullptr) return Present{};
    auto described = describe_mount(*there, request_.target);
    if (there->device != volume_.number) {
      const std::string what =
          described.name().empty()
              ? fmt::format("a file system of type {}", there->fs_type)
              : fmt::format("volume {}/{}", described.volume_group(), described.name());
      return fail(Code::kAlreadyExists,
                  "{} is already mounted at {}: unmount it, or mount volume {} elsewhere", what,
                  request_.target, volume_.name)
          .because(reason::kTargetTaken)
          .with(key::kTarget, request_.target)
          .with(key::kExisting, what);
    }
    if (there->read_only != read_only_)
      return differs("read_only", name_of(read_only_), name_of(there->read_only));
    const std::string& fs_type = request_.content.fs_type;
    if (!fs_type.empty() && there->fs_type != fs_type)
      return differs("fs_type", fs_type, there->fs_type);
    return Present{std::move(described)};
  }

  Failure differs(std::string_view field, std::string_view requested,
                  std::string_view existing) const {
    return fail(Code::kAlreadyExists,
                "volume {} is already mounted at {}, but with {} set to {}, not {}", volume_.name,
                request_.target, field, existing, requested)
        .because(reason::kMountDiffers)
        .about(field, requested)
        .with(key::kExisting, existing);
  }

  // Returns nothing when the directory was removed in the meantime.
  Result<Present> mount_on_directory() {
    ASSIGN_OR_RETURN(const auto directory, open_directory(request_.mount_target, request_.missing));
    // Locks the directory below the mount point while nothing is mounted there. A mounter that
    // waits for this lock finds the other volume's mount afterwards.
    const UniqueFd locked{
        ::open(path_of(directory.fd.get()).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!locked) return fail_errno(errno, directory.path);
    RETURN_IF_ERROR(lock(locked.get(), request_.target));
    if (auto there = present(directory.path); !there || *there) return there;
    failpoint("mounter.folder");
    RETURN_IF_ERROR(check_empty(directory, request_.target));
    const auto done =
        request_.bind_from ? bind_to(directory, *request_.bind_from) : mount_device(directory);
    if (!done) {
      if (request_.owns_directory) remove_if_empty(directory);
      return std::unexpected(done.error());
    }
    if (!*done) return Present{};
    failpoint("mounter.mounted");
    if (!request_.bind_from)
      if (const auto mount = open_directory(request_.mount_target, Missing::kLeave))
        thaw_if_abandoned({.target = mount->path,
                           .device = volume_.number,
                           .file_system = {},
                           .fs_type = fs_type_},
                          mount->fd.get());
    auto there = present(directory.path);
    if (there && !*there)
      return fail(Code::kAborted, "another process unmounted {} immediately: try again",
                  request_.target)
          .because(reason::kNotMounted);
    return there;
  }

  // Returns false when the directory was removed in the meantime. Uses mount(2), which sets all
  // flags at once. The target is the descriptor of the checked directory, because its path may lead
  // elsewhere by now.
  Result<bool> mount_device(const Entry& directory) const {
    const auto arguments = filesystem::mount_arguments(spec(fs_type_));
    const fs_types::FsType* const type = fs_types::find(fs_type_);
    bool may_change_fsid = type != nullptr && type->set_fsid != nullptr && !read_only_;
    if (may_change_fsid && volume_.snapshot)
      RETURN_IF_ERROR(type->set_fsid(volume_.device(), fs_types::NewFsid::kFromVolumeUuid));
    const auto end = std::chrono::steady_clock::now() + kBusyDeviceTimeout;
    while (::mount(volume_.path.c_str(), path_of(directory.fd.get()).c_str(), fs_type_.c_str(),
                   arguments.flags, arguments.data.c_str()) != 0) {
      const int error = errno;
      // The kernel also returns ENOENT for a subvolume that does not exist.
      if (error == ENOENT && !is_same_file(directory.fd.get(), directory.path)) return false;
      // The UUID is in use: the volume was restored from a block backup, or its source was removed.
      if (error == EEXIST && std::exchange(may_change_fsid, false)) {
        ASSIGN_OR_RETURN(const bool changed,
                         type->set_fsid(volume_.device(), fs_types::NewFsid::kRandom));
        if (changed) continue;
      }
      // The mkfs process of a mounter that died may still be formatting the volume.
      if (error != EBUSY || is_mounted() || std::chrono::steady_clock::now() >= end)
        return refused(error);
      std::this_thread::sleep_for(kBusyDeviceRetryInterval);
    }
    return true;
  }

  bool is_mounted() const {
    const auto table = mount_table();
    return table && std::ranges::find(**table, std::optional{volume_.number},
                                      &filesystem::MountPoint::device) != (*table)->end();
  }

  Failure refused(int error) const {
    if (error == EUCLEAN || error == EBADMSG)
      return fail(Code::kFailedPrecondition,
                  "the kernel did not mount volume {}, because its file system ({}) is damaged",
                  volume_.name, fs_type_)
          .because(reason::kFileSystemDamaged)
          .with(key::kTarget, request_.target);
    // A wrong option, a full pool and other damage cause the same errors.
    std::string hint =
        fmt::format("if the kernel's log reports damage, run `lvmctl repair {}`", volume_.name);
    if (error == EBUSY)
      hint = "it may be mounted read-only elsewhere, which prevents a read-write mount";
    if (error == EEXIST) hint = "a file system with the same UUID may be mounted";
    if (error == ENODEV) hint = "this kernel does not support the file system";
    return fail(Code::kFailedPrecondition, "the kernel did not mount volume {} ({}) at {}: {}; {}",
                volume_.name, fs_type_, request_.target, std::generic_category().message(error),
                hint)
        .because(reason::kMountRefused)
        .with(key::kTarget, request_.target);
  }

  // Returns false when the directory was removed in the meantime.
  Result<bool> bind_to(const Entry& directory, const BindSource& bind_from) const {
    const auto from = open_directory(bind_from.mount_target, Missing::kLeave);
    if (!from && from.error().code != Code::kNotFound) return std::unexpected(from.error());
    ASSIGN_OR_RETURN(const auto table, mount_table());
    const filesystem::MountPoint* const source =
        from ? filesystem::mounted_at(*table, from->path) : nullptr;
    if (source == nullptr || source->device != volume_.number)
      return fail(Code::kFailedPrecondition, "volume {} is not mounted at {} {}", volume_.name,
                  bind_from.field, bind_from.target)
          .because(reason::kNotMounted)
          .with(key::kTarget, bind_from.target);
    const std::string& fs_type = request_.content.fs_type;
    if (!fs_type.empty() && source->fs_type != fs_type)
      return fail(Code::kFailedPrecondition, "volume {} contains {}, not {}", volume_.name,
                  source->fs_type, fs_type)
          .because(reason::kOtherContent)
          .with(key::kExisting, source->fs_type);
    if (source->read_only && !read_only_)
      return fail(Code::kFailedPrecondition,
                  "{} {} is mounted read-only: set read_only, or mount the volume read-write",
                  bind_from.field, bind_from.target)
          .because(reason::kMountRefused)
          .with(key::kTarget, bind_from.target);
    const auto bound = bind(from->fd.get(), directory.fd.get(),
                            filesystem::bind_attributes(spec(source->fs_type)));
    if (!bound && bound.error().code == Code::kNotFound) return false;
    RETURN_IF_ERROR(bound);
    return true;
  }

  [[nodiscard]] filesystem::MountSpec spec(std::string_view fs_type) const {
    return {.fs_type = fs_type,
            .read_only = read_only_,
            // Also a restored volume, and a clone whose source is gone, has another one's UUID.
            .duplicate_uuid = true,
            .options = request_.options.per_mount,
            .nosuid = request_.nosuid,
            .nodev = request_.nodev,
            .file_system_options = request_.options.file_system,
            .context = request_.options.context};
  }

  const MountRequest& request_;
  const OpenVolume& volume_;
  const bool read_only_;
  std::string fs_type_;
};

}  // namespace

Result<internal::MountedVolume> mount_as_requested(const OpenVolume& volume,
                                                   const MountRequest& request) {
  RETURN_IF_ERROR(check_file_system_runs(volume));
  auto mounted = Mounting{volume, request}.run();
  if (!mounted && mounted.error().reason == reason::kFileSystemDamaged) {
    update_fault(Fault::kDamaged, volume.uuid, true);
    mounted.error().message += fmt::format(
        ". `lvmctl repair {}` runs the repair, after a snapshot if possible", volume.name);
  }
  if (!mounted || request.bind_from) return mounted;
  if (!mounted->read_only()) forget_fault(Fault::kDamaged, volume.uuid);
  // If another mount namespace has kept the file system, the kernel has not started it again.
  RETURN_IF_ERROR(check_file_system_runs(volume));
  return mounted;
}

Result<internal::Mounts> mount_volume(const internal::MountVolume& job,
                                      std::span<const std::string> roots,
                                      const model::ClassCatalog& catalog) {
  ASSIGN_OR_RETURN(auto mount_target,
                   filesystem::check_mount_target("target", job.target(), roots));
  mount_target.crosses_mounts = false;
  MountRequest request{.target = job.target(), .mount_target = std::move(mount_target)};
  request.read_only = job.read_only();
  request.content = {
      .fs_type = job.fs_type(), .format_as = job.format() ? job.fs_type() : "", .catalog = catalog};
  request.options.per_mount.assign(job.options().begin(), job.options().end());
  if (!job.bind_from().empty()) {
    ASSIGN_OR_RETURN(auto from,
                     filesystem::check_mount_target("bind_from", job.bind_from(), roots));
    from.crosses_mounts = false;
    request.bind_from = BindSource{
        .field = "bind_from", .target = job.bind_from(), .mount_target = std::move(from)};
  }
  ASSIGN_OR_RETURN(const auto volume, open_volume(job.device()));
  ASSIGN_OR_RETURN(auto mounted, mount_as_requested(volume, request));
  internal::Mounts mounts;
  *mounts.add_mounts() = std::move(mounted);
  return mounts;
}

}  // namespace lvmd::mounts::mounter
