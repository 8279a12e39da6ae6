#include "lvmd/mounts/service/mount_checks.hpp"

#include <algorithm>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/filesystem/paths/mount_rules.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/volumes/service/request_checks.hpp"
#include "lvmd/volumes/service/volume_device.hpp"

namespace lvmd::mounts {
namespace {

Failure wrong_together(std::string_view field, std::string_view sentence) {
  return fail(Code::kInvalidArgument, "{}", sentence)
      .because(reason::kInvalidCombination)
      .with(key::kField, field);
}

// The returned job has no operation yet.
template <typename Request>
Result<CheckedMount> named_volume(const model::ClassCatalog& catalog, const Request& request) {
  ASSIGN_OR_RETURN(const auto device_class, volumes::find_class(catalog, request.device_class()));
  RETURN_IF_ERROR(model::check_lv_name("name", request.name()));
  return CheckedMount{.device_class = device_class, .volume = request.name(), .job = {}};
}

internal::VolumeDevice& device_of(internal::MountJob& job) {
  if (job.has_unmount()) return *job.mutable_unmount()->mutable_device();
  if (job.has_grow()) return *job.mutable_grow();
  if (job.has_change_passphrase()) return *job.mutable_change_passphrase()->mutable_device();
  if (job.has_usage()) return *job.mutable_usage()->mutable_device();
  return *job.mutable_mount()->mutable_device();
}

Result<std::string> target_of(std::span<const std::string> roots, const v1::MountRequest& request) {
  std::string target = request.target();
  if (target.empty() && !roots.empty()) target = roots.front() + "/" + request.name();
  RETURN_IF_ERROR(filesystem::check_mount_target("target", target, roots));
  return target;
}

Status check_options(const v1::MountRequest& request) {
  for (const std::string& option : request.options()) {
    RETURN_IF_ERROR(filesystem::check_mount_option("options", option));
    const bool is_per_mount = std::ranges::contains(filesystem::kPerMountOptions, option);
    if (!request.bind_from().empty() && !is_per_mount)
      return wrong_together("options",
                            fmt::format("options: \"{}\" applies to the whole file system: set it "
                                        "on the original mount, not with bind_from",
                                        option));
  }
  return {};
}

Status check_bind(std::span<const std::string> roots, const v1::MountRequest& request,
                  const std::string& target) {
  if (request.bind_from().empty()) return {};
  RETURN_IF_ERROR(filesystem::check_mount_target("bind_from", request.bind_from(), roots));
  if (request.format())
    return wrong_together("bind_from", "bind_from and format are mutually exclusive");
  if (request.bind_from() == target)
    return wrong_together("bind_from", fmt::format("bind_from and target are both {}", target));
  return {};
}

// Only the mounter knows which volume is mounted at the target.
void restrict_unmount(const model::ClassCatalog& catalog, const volumes::ReadModel& read_model,
                      model::Caller caller, internal::UnmountVolume& unmount) {
  unmount.set_restricted(true);
  for (const model::DeviceClass& device_class : catalog.device_classes)
    if (const auto group = read_model.group(device_class.volume_group))
      for (const model::LogicalVolume& lv : (*group)->logical_volumes)
        if (model::is_volume_of(lv, device_class) && model::check_access(caller, lv))
          unmount.add_permitted(fmt::format("{}/{}", device_class.volume_group, lv.name));
}

}  // namespace

Result<CheckedMount> check(const model::ClassCatalog& catalog, std::span<const std::string> roots,
                           const v1::MountRequest& request) {
  auto checked = named_volume(catalog, request);
  if (!checked) return checked;
  ASSIGN_OR_RETURN(const auto target, target_of(roots, request));
  if (!request.fs_type().empty())
    RETURN_IF_ERROR(filesystem::check_file_system("fs_type", request.fs_type()));
  if (request.format() && request.fs_type().empty())
    return wrong_together("fs_type", "format needs fs_type: ext4, xfs or btrfs");
  RETURN_IF_ERROR(check_options(request));
  RETURN_IF_ERROR(check_bind(roots, request, target));

  internal::MountVolume& mount = *checked->job.mutable_mount();
  mount.set_target(target);
  mount.set_read_only(request.read_only());
  mount.set_fs_type(request.fs_type());
  mount.set_format(request.format());
  *mount.mutable_options() = request.options();
  mount.set_bind_from(request.bind_from());
  checked->job.set_passphrase(request.passphrase());
  return checked;
}

Result<CheckedMount> check(const model::ClassCatalog& catalog, std::span<const std::string> roots,
                           const v1::UnmountRequest& request) {
  const bool by_volume = !request.name().empty() || !request.device_class().empty();
  if (by_volume == !request.target().empty())
    return wrong_together("target", by_volume
                                        ? "target and name are mutually exclusive: set only one"
                                        : "target and name are both empty: set one of them");
  if (by_volume) {
    auto checked = named_volume(catalog, request);
    if (checked) checked->job.mutable_unmount()->mutable_device();
    return checked;
  }
  RETURN_IF_ERROR(filesystem::check_mount_target("target", request.target(), roots));
  CheckedMount checked;
  checked.job.mutable_unmount()->set_target(request.target());
  return checked;
}

Result<CheckedMount> check(const model::ClassCatalog& catalog,
                           std::span<const std::string> /*roots*/,
                           const v1::GrowFileSystemRequest& request) {
  auto checked = named_volume(catalog, request);
  if (checked) checked->job.mutable_grow();
  return checked;
}

Result<CheckedMount> check(const model::ClassCatalog& catalog, std::span<const std::string> roots,
                           const v1::GetUsageRequest& request) {
  auto checked = named_volume(catalog, request);
  if (!checked) return checked;
  if (!request.target().empty())
    RETURN_IF_ERROR(filesystem::check_mount_target("target", request.target(), roots));
  checked->job.mutable_usage()->set_target(request.target());
  return checked;
}

Result<CheckedMount> check(const model::ClassCatalog& catalog,
                           std::span<const std::string> /*roots*/,
                           const v1::ChangePassphraseRequest& request) {
  ASSIGN_OR_RETURN(auto checked, named_volume(catalog, request));
  if (request.new_passphrase() == request.old_passphrase())
    return wrong_together("new_passphrase", "new_passphrase must differ from old_passphrase");
  checked.job.mutable_change_passphrase()->set_old_passphrase(request.old_passphrase());
  checked.job.mutable_change_passphrase()->set_new_passphrase(request.new_passphrase());
  return checked;
}

Status check_passphrase(const internal::VolumeDevice& device, std::string_view field,
                        const std::string& passphrase) {
  constexpr std::size_t kMaxBytes = 8192;
  if (passphrase.size() > kMaxBytes)
    return wrong_together(field, fmt::format("{} has more than {} bytes", field, kMaxBytes));
  if (device.encrypted() == !passphrase.empty()) return {};
  if (device.encrypted())
    return fail(Code::kFailedPrecondition, "volume {} is encrypted, but {} is missing or empty",
                device.name(), field)
        .because(reason::kWrongPassphrase)
        .with(key::kField, field);
  return wrong_together(field,
                        fmt::format("{} is set, but volume {} is not encrypted and would store "
                                    "plaintext: create an encrypted volume",
                                    field, device.name()));
}

Status fill_in_device(const model::ClassCatalog& catalog, const volumes::ReadModel& read_model,
                      model::Caller caller, CheckedMount& mount) {
  const bool is_root = caller == model::Caller::kRoot;
  if (mount.device_class == nullptr) {
    if (!is_root) restrict_unmount(catalog, read_model, caller, *mount.job.mutable_unmount());
    return {};
  }
  const bool mounts = mount.job.has_mount();
  ASSIGN_OR_RETURN(
      auto device,
      volumes::find_device(read_model, *mount.device_class, mount.volume, caller,
                           mounts || mount.job.has_change_passphrase() ? volumes::Reads::kYes
                                                                       : volumes::Reads::kNo));
  if (mounts && !is_root && device.mode() == internal::VolumeDevice::BLOCK)
    return fail(Code::kPermissionDenied,
                "only root may mount volume {}, because a pod has written it as a raw block device",
                mount.volume);
  if (mounts) RETURN_IF_ERROR(check_passphrase(device, "passphrase", mount.job.passphrase()));
  if (const auto& change = mount.job.change_passphrase(); mount.job.has_change_passphrase()) {
    RETURN_IF_ERROR(check_passphrase(device, "old_passphrase", change.old_passphrase()));
    RETURN_IF_ERROR(check_passphrase(device, "new_passphrase", change.new_passphrase()));
  }
  // The device of a mount that is to be removed may not exist any more.
  const bool awaits_reconnection = mounts && device.reconnects();
  if (!mount.job.has_unmount() && !awaits_reconnection)
    RETURN_IF_ERROR(volumes::check_accessible(device));
  device_of(mount.job).Swap(&device);
  return {};
}

v1::MountEntry to_message(const model::ClassCatalog& catalog,
                          const internal::MountedVolume& mount) {
  v1::MountEntry entry;
  entry.set_target(mount.target());
  if (std::ranges::contains(catalog.device_classes, mount.volume_group(),
                            &model::DeviceClass::volume_group)) {
    entry.set_volume_group(mount.volume_group());
    entry.set_name(mount.name());
  }
  entry.set_dev_major(mount.major());
  entry.set_dev_minor(mount.minor());
  entry.set_fs_type(mount.fs_type());
  entry.set_read_only(mount.read_only());
  *entry.mutable_options() = mount.options();
  return entry;
}

}  // namespace lvmd::mounts
