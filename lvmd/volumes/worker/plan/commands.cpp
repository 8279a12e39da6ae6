#include "lvmd/volumes/worker/plan/commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>

#include "lib/base/reason.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/model/lvcreate_arguments.hpp"
#include "lvmd/model/membership.hpp"

namespace lvmd::volumes::worker {
namespace {

std::unexpected<Error> differs(const model::LogicalVolume& existing, std::string_view field,
                               std::string_view requested, std::string_view actual) {
  return fail(Code::kAlreadyExists,
              "volume {} exists and differs in {}: requested \"{}\", the volume has \"{}\"",
              existing.name, field, requested, actual)
      .because(reason::kVolumeDiffers)
      .about(field, requested)
      .with(key::kExisting, actual);
}

Status check_size(const model::LogicalVolume& existing, model::Bytes requested,
                  model::Bytes at_creation) {
  if (requested.value == 0 || requested == existing.size || requested == at_creation) return {};
  return differs(existing, "size_bytes", fmt::format("{}", requested.value),
                 fmt::format("{}", existing.size.value));
}

Status check_tagged(const model::LogicalVolume& existing, const model::CreationRecord& actual,
                    const VolumeSpec& spec) {
  const model::CreationRecord& requested = spec.creation;
  if (actual.device_class != requested.device_class)
    return differs(existing, "device_class", requested.device_class, actual.device_class);
  if (actual.source != requested.source)
    return differs(existing, "source_volume", requested.source, actual.source);
  if (actual.access_type != requested.access_type)
    return differs(existing, "access_type", requested.access_type, actual.access_type);
  if (actual.option_class != requested.option_class)
    return differs(existing, "lvcreate_option_class", requested.option_class, actual.option_class);
  const std::vector<std::string> tags = model::caller_tags(existing.tags);
  std::set<std::string> actual_tags{tags.begin(), tags.end()};
  const std::set<std::string> requested_tags{spec.caller_tags.begin(), spec.caller_tags.end()};
  for (const std::string& tag : spec.configured_tags)
    if (!requested_tags.contains(tag)) actual_tags.erase(tag);
  if (actual_tags != requested_tags)
    return differs(existing, "tags", fmt::format("{}", fmt::join(requested_tags, ",")),
                   fmt::format("{}", fmt::join(actual_tags, ",")));
  return check_size(existing, requested.size, actual.size);
}

// For a volume that TopoLVM or an administrator created, only LVM's attributes can be compared.
Status check_untagged(const model::LogicalVolume& existing, const VolumeSpec& spec) {
  const model::CreationRecord& requested = spec.creation;
  if (const std::string source = model::source_of(existing); source != requested.source)
    return differs(existing, "source_volume", requested.source, source);
  const std::string_view access = existing.writable ? "rw" : "ro";
  const std::string_view requested_access = requested.access_type.empty()
                                                ? std::string_view{"rw"}
                                                : std::string_view{requested.access_type};
  if (access != requested_access) return differs(existing, "access_type", requested_access, access);
  return check_size(existing, requested.size, existing.size);
}

}  // namespace

Status check_identical(const model::LogicalVolume& existing, const VolumeSpec& spec) {
  if (!model::is_volume_of(existing, spec.device_class))
    return fail(Code::kAlreadyExists,
                "the name {} is taken by {}, which is not a volume of device class {}",
                existing.name, model::kind_of(existing), spec.device_class.name)
        .because(reason::kNameTaken)
        .with(key::kDeviceClass, spec.device_class.name)
        .with(key::kExisting, model::kind_of(existing));
  const VolumeAttributes actual = model::attributes_of(existing.tags);
  for (const AttributeKind& kind : kAttributeKinds)
    if (spec.attributes.*kind.member != actual.*kind.member)
      return differs(existing, kind.name('_'), kind.text(spec.attributes), kind.text(actual));
  const auto creation = model::creation_of(existing.tags);
  return creation ? check_tagged(existing, *creation, spec) : check_untagged(existing, spec);
}

namespace {

bool is_in_use(const model::VolumeGroup& group, std::string_view pool,
               std::string_view except = {}) {
  return std::ranges::any_of(group.logical_volumes, [&](const model::LogicalVolume& lv) {
    return lv.role == model::LvRole::kThin && lv.pool == pool && lv.is_active() &&
           lv.name != except;
  });
}

}  // namespace

bool needs_udev_sync(const model::VolumeGroup& group, const model::DeviceClass& device_class,
                     const model::OptionClass* option_class) {
  if (option_class != nullptr || !device_class.lvcreate_options.empty()) return true;
  return device_class.thin_pool && !is_in_use(group, device_class.thin_pool->name);
}

bool needs_udev_sync(const model::VolumeGroup& group, const model::LogicalVolume& lv) {
  if (!lv.pool.empty()) {
    // LVM deactivates a pool together with its last active volume. lvremove then activates the pool
    // again to delete the volume's blocks.
    const model::LogicalVolume* const pool = group.find(lv.pool);
    return !is_in_use(group, lv.pool,
                      pool != nullptr && pool->is_active() ? std::string_view{} : lv.name);
  }
  return lv.segment_type != "linear" && lv.segment_type != "striped";
}

namespace {

// Selects a volume unless it is an origin of thick snapshots, an external origin or a pool.
constexpr std::string_view kNoDependents =
    "lv_role!={thickorigin}&&lv_role!={extthinorigin}&&lv_layout!={pool}";

std::string path_of(const std::string& group, const std::string& name) {
  return fmt::format("{}/{}", group, name);
}

void add_tags(lvm::LvmCommand& command, const VolumeSpec& spec) {
  for (const auto& tags : {model::to_tags(spec.creation), model::attribute_tags(spec.attributes),
                           spec.mutable_tags, spec.caller_tags})
    for (const std::string& tag : tags) command.assignment("--addtag", tag);
}

struct SplitArguments {
  std::vector<std::string> options;
  // lvcreate takes its first operand as the volume group, so these PVs must follow it.
  std::vector<std::string> devices;
  // LVM accepts these options only once.
  bool has_yes = false;
  bool has_wipe = false;
};

SplitArguments split_arguments(std::span<const std::string> arguments) {
  SplitArguments split;
  std::vector<bool> is_operand(arguments.size());
  for (const model::LvcreateArgument& argument : model::parse_lvcreate_arguments(arguments)) {
    if (argument.kind == model::ArgumentKind::kOperand) is_operand[argument.index] = true;
    split.has_yes = split.has_yes || argument.option == "yes";
    split.has_wipe = split.has_wipe || argument.option == "wipesignatures";
  }
  for (std::size_t i = 0; i < arguments.size(); ++i)
    (is_operand[i] ? split.devices : split.options).push_back(arguments[i]);
  return split;
}

lvm::LvmCommand create(const VolumeSpec& spec, const NewVolume& volume, bool test) {
  const model::DeviceClass& device_class = spec.device_class;
  lvm::LvmCommand command{"lvcreate"};
  const auto [options, devices, has_yes, has_wipe] = split_arguments(volume.arguments);
  if (!has_yes) command.flag("-y");
  if (volume.udev_sync) {
    if (!has_wipe) command.option("-W", "y");
  } else if (device_class.is_thin()) {
    // A new thin volume reads as zeros; -Z would apply to its pool.
    command.option("-W", "n").without_udev_sync();
  } else {
    command.wiped_by_caller();
  }
  if (test) command.flag("--test");
  command.option("-n", volume.name);
  if (device_class.is_thin())
    command.option("-V", fmt::format("{}b", volume.size.value));
  else
    command.option("-l", fmt::format("{}", volume.extents.value));
  add_tags(command, spec);
  command.configured(options);
  if (device_class.is_thin())
    command.option("--thinpool", path_of(device_class.volume_group, device_class.thin_pool->name));
  else
    command.operand(device_class.volume_group);
  command.configured(devices);
  return command;
}

}  // namespace

lvm::LvmCommand create_command(const VolumeSpec& spec, const NewVolume& volume) {
  return create(spec, volume, /*test=*/false);
}

lvm::LvmCommand min_size_create_dry_run(const VolumeSpec& spec, NewVolume volume,
                                        model::Bytes extent_size) {
  volume.size = extent_size;
  volume.extents = {1};
  return create(spec, volume, /*test=*/true);
}

lvm::LvmCommand snapshot_command(const VolumeSpec& spec, const std::string& name, bool udev_sync) {
  lvm::LvmCommand command{"lvcreate"};
  if (!udev_sync) command.without_udev_sync();
  command.flag("-y").flag("-s").option("-k", spec.skips_activation ? "y" : "n").option("-a", "y");
  if (spec.skips_activation) command.flag("-K");
  if (spec.creation.access_type == "ro") command.option("-p", "r");
  command.option("-n", name);
  add_tags(command, spec);
  command.operand(path_of(spec.device_class.volume_group, spec.creation.source));
  return command;
}

lvm::LvmCommand thick_snapshot_command(const VolumeSpec& spec, const std::string& name,
                                       model::Extents reserve) {
  // LVM zeroes the header of the snapshot through udev's link.
  return snapshot_command(spec, name, /*udev_sync=*/true)
      .option("-l", fmt::format("{}", reserve.value))
      .option("--chunksize", fmt::format("{}b", kThickChunkBytes))
      .option("--alloc", "normal");
}

lvm::LvmCommand resize_command(const std::string& group, const std::string& name,
                               model::Extents extents, bool udev_sync) {
  lvm::LvmCommand command{"lvresize"};
  if (!udev_sync) command.without_udev_sync();
  command.flag("-y").option("-l", fmt::format("{}", extents.value)).operand(path_of(group, name));
  return command;
}

lvm::LvmCommand min_size_resize_dry_run(const std::string& group, const std::string& name) {
  return lvm::LvmCommand{"lvresize"}
      .flag("-y")
      .flag("--test")
      .option("-l", "+1")
      .operand(path_of(group, name));
}

lvm::LvmCommand remove_command(const std::string& group, const std::string& name, bool udev_sync) {
  lvm::LvmCommand command{"lvremove"};
  if (!udev_sync) command.without_udev_sync();
  // -f also removes everything that depends on the volume. LVM evaluates the selection under the
  // VG's lock, so the selection also protects dependents that another process has just created.
  command.flag("-f").flag("-y").assignment("--select", kNoDependents);
  command.operand(path_of(group, name));
  return command;
}

lvm::LvmCommand tags_command(const std::string& group, const std::string& name,
                             std::span<const std::string> add,
                             std::span<const std::string> remove) {
  lvm::LvmCommand command{"lvchange"};
  for (const std::string& tag : add) command.assignment("--addtag", tag);
  for (const std::string& tag : remove) command.assignment("--deltag", tag);
  command.operand(path_of(group, name));
  return command;
}

lvm::LvmCommand activate_command(const std::string& path, const model::LogicalVolume& lv,
                                 bool ignores_skip) {
  lvm::LvmCommand command{"lvchange"};
  if (model::needs_partial_activation(lv)) command.in_partial_mode();
  command.flag("-y").option("-a", "y").operand(path);
  if (ignores_skip || is_hidden_copy(lv)) command.flag("-K");
  return command;
}

bool is_hidden_copy(const model::LogicalVolume& lv) {
  return lv.skips_activation() &&
         (model::restore_begun(lv.tags) || model::find_value(lv.tags, model::kRoundKey));
}

lvm::LvmCommand deactivate_command(const std::string& path) {
  return lvm::LvmCommand{"lvchange"}.option("-a", "n").operand(path);
}

lvm::LvmCommand refresh_command(const std::string& path, const model::LogicalVolume& lv) {
  lvm::LvmCommand command{"lvchange"};
  // For a refresh, LVM accepts no other mode, even for a RAID volume.
  if (lv.partial && lv.disk_access != model::DiskAccess::kMissing) command.in_partial_mode();
  return command.flag("--refresh").operand(path);
}

std::vector<lvm::LvmCommand> rename_for_erasure_commands(const std::string& group,
                                                         const std::string& name,
                                                         const std::string& new_name,
                                                         bool udev_sync) {
  std::vector<lvm::LvmCommand> commands{
      deactivate_command(path_of(group, name)),
      lvm::LvmCommand{"lvrename"}.operand(path_of(group, name)).operand(path_of(group, new_name))};
  if (!udev_sync) commands.front().without_udev_sync();
  return commands;
}

lvm::LvmCommand reserve_command(const std::string& group, const std::string& name,
                                model::Extents extents, std::span<const std::string> pv_ranges) {
  lvm::LvmCommand command{"lvcreate"};
  command.flag("-y").option("-a", "n").option("-k", "y").option("-W", "n").option("-Z", "n");
  // The VG's own allocation policy may require contiguous extents.
  command.option("--alloc", "normal").option("-n", name);
  command.option("-l", fmt::format("{}", extents.value)).operand(group).configured(pv_ranges);
  return command;
}

lvm::LvmCommand reduce_command(const std::string& path, model::Extents extents,
                               bool ignore_file_system) {
  lvm::LvmCommand command{"lvreduce"};
  if (ignore_file_system) command.option("--fs", "ignore");
  command.flag("-f").flag("-y").option("-l", fmt::format("{}", extents.value)).operand(path);
  return command;
}

std::vector<lvm::LvmCommand> make_writable_commands(const std::string& group,
                                                    const model::LogicalVolume& lv,
                                                    bool udev_sync) {
  const std::string path = path_of(group, lv.name);
  std::vector<lvm::LvmCommand> commands;
  if (!lv.writable)
    commands.push_back(lvm::LvmCommand{"lvchange"}.flag("-y").option("-p", "rw").operand(path));
  if (!lv.is_active()) {
    commands.push_back(activate_command(path, lv, /*ignores_skip=*/true));
    if (!udev_sync) commands.back().without_udev_sync();
  } else if (lv.device->suspended || lv.device->read_only) {
    commands.push_back(refresh_command(path, lv));
  }
  return commands;
}

}  // namespace lvmd::volumes::worker
