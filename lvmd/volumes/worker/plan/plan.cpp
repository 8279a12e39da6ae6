#include "lvmd/volumes/worker/plan/plan.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <span>
#include <string_view>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/model/capacity/autoextend.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/metadata_space.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/condition.hpp"
#include "lvmd/model/disk_access.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/layout.hpp"
#include "lvmd/model/lvcreate_arguments.hpp"
#include "lvmd/model/membership.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/request_rules.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/worker/plan/checks.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"
#include "lvmd/volumes/worker/plan/removal.hpp"

namespace lvmd::volumes::worker {
namespace {

// The tags that the configured arguments add. A repeated request must accept them on the volume.
std::vector<std::string> tags_of(std::span<const std::string> arguments) {
  std::vector<std::string> tags;
  for (const model::LvcreateArgument& argument : model::parse_lvcreate_arguments(arguments))
    if (argument.option == "addtag") tags.emplace_back(argument.value);
  return tags;
}

Status check_mutable_tags(std::span<const std::string> mutable_tags) {
  for (const std::string& tag : mutable_tags) RETURN_IF_ERROR(model::check_mutable_tag(tag));
  return {};
}

// The tags that the estimates of the metadata size do not already allow for.
std::vector<std::string> variable_tags(const VolumeSpec& spec) {
  std::vector<std::string> tags = model::attribute_tags(spec.attributes);
  tags.insert(tags.end(), spec.caller_tags.begin(), spec.caller_tags.end());
  tags.insert(tags.end(), spec.mutable_tags.begin(), spec.mutable_tags.end());
  return tags;
}

// Requests name the usable size [P-CRYPT-1]. A size of 0 has a special meaning, and stays 0.
model::Bytes with_header(model::Bytes size, std::span<const std::string> tags) {
  // The mounter marks an incomplete header after the first MiB of the data.
  constexpr std::uint64_t kSmallestEncrypted = 2U << 20U;
  const model::Bytes header = model::header_size(tags);
  if (size.value == 0 || header.value == 0) return size;
  return {std::max(size.value, kSmallestEncrypted) + header.value};
}

Intent intent_of(Intent::Kind kind, const model::VolumeGroup& group, const std::string& name,
                 const model::LogicalVolume* lv, const model::CreationRecord& creation) {
  return {.kind = kind,
          .volume = name,
          .vg_id = group.id,
          .seqno = group.seqno,
          .lv_id = lv == nullptr ? "" : lv->id,
          .creation = creation};
}

Status check_thick_source(const model::LogicalVolume& source, const SnapshotRequest& request) {
  if (source.role != model::LvRole::kPlain)
    return fail(Code::kFailedPrecondition,
                "source_volume {} is {}, not a volume of device class {}", request.source,
                model::kind_of(source), request.device_class)
        .because(reason::kNotOfClass)
        .about("source_volume", request.source);
  if (request.access_type == "ro" && request.size <= model::usable_size(source)) return {};
  return fail(Code::kInvalidArgument,
              "a thick snapshot needs the access_type \"ro\", and the size_bytes of its source")
      .because(reason::kInvalidCombination);
}

Status check_source(const model::DeviceClass& device_class, const model::LogicalVolume& source,
                    const SnapshotRequest& request) {
  if (!device_class.is_thin()) return check_thick_source(source, request);
  if (source.role != model::LvRole::kThin)
    return fail(Code::kUnimplemented,
                "snapshot can be created for only thin volumes: source_volume {} is {}",
                request.source, model::kind_of(source))
        .because(reason::kSourceNotThin)
        .about("source_volume", request.source);
  if (source.pool != device_class.thin_pool->name)
    return fail(Code::kFailedPrecondition,
                "source_volume {} is in pool {}, device class {} uses pool {}", request.source,
                source.pool, device_class.name, device_class.thin_pool->name)
        .because(reason::kSourceInOtherPool)
        .with(key::kPool, source.pool);
  return {};
}

// Returns the space for the chunks that the source overwrites during its backup [P-SNAP-16]. It may
// come from spare-gb, because a full node needs backups too.
Result<model::Extents> backup_reserve(const model::VolumeGroup& group,
                                      const model::DeviceClass& device_class, model::Bytes size) {
  // The table of a snapshot has 16 bytes for each chunk, and the header takes two chunks.
  constexpr std::uint64_t kDataBytesPerTableByte = 1024;
  const std::uint64_t all =
      size.value + (size.value / kDataBytesPerTableByte) + (2 * kThickChunkBytes);
  const model::Extents wanted = model::round_up_to_extents(
      {std::min(all, std::max(model::kGiB, (all / 100 + 1) * device_class.backup_reserve_percent))},
      group.extent_size, 1);
  RETURN_IF_ERROR(model::check_complete(group));
  const std::uint64_t free = model::max_possible_size(group, {}).value / group.extent_size.value;
  if (free != 0) return model::Extents{std::min(wanted.value, (free + 1) / 2)};
  return fail(Code::kResourceExhausted,
              "volume group {} has no free space for the temporary snapshot of a backup: add a "
              "disk, or remove a volume",
              group.name)
      .because(reason::kNotEnoughSpace)
      .with(key::kVg, group.name);
}

// Refuses a plan with a command that LVM cannot parse, before any command runs.
Result<Plan> checked(Plan plan) {
  for (const lvm::LvmCommand& command : plan.commands) RETURN_IF_ERROR(command.line());
  return plan;
}

Status check_request(const TagsRequest& request) {
  for (const auto* const tags : {&request.add, &request.remove})
    for (const std::string& tag : *tags) RETURN_IF_ERROR(model::check_mutable_tag(tag));
  for (const std::string& tag : request.add)
    if (std::ranges::contains(request.remove, tag))
      return fail(Code::kInvalidArgument,
                  "tag \"{}\" is both in the tags to add and in the tags to remove", tag);
  for (const std::string& key : request.replace)
    RETURN_IF_ERROR(
        model::check_mutable_tag(fmt::format("{}{}=value", model::kPrivateTagPrefix, key)));
  return {};
}

std::string_view value_of(std::string_view tag) { return tag.substr(tag.find('=') + 1); }

// A key has at most one value.
Status check_single(const std::string& volume, std::span<const std::string> tags,
                    const std::string& added) {
  const std::string_view key = model::private_key(added);
  for (const std::string& tag : tags)
    if (tag != added && model::private_key(tag) == key)
      return fail(Code::kFailedPrecondition,
                  "volume {} has the tag {}={} and cannot have {}={} too", volume, key,
                  value_of(tag), key, value_of(added))
          .because(reason::kMarkDiffers)
          .about(key, value_of(added))
          .with(key::kExisting, value_of(tag));
  return {};
}

Status check_expected(const model::LogicalVolume& lv, const TagsRequest& request) {
  for (const auto& [key, value] : request.expected)
    if (model::find_value(lv.tags, key).value_or("") != value)
      return fail(Code::kUnavailable, "the tag {} of volume {} has just changed", key, lv.name);
  return {};
}

Result<Plan> plan_rename(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                         const TagsRequest& request) {
  const std::string& name = request.rename;
  const std::string path = fmt::format("{}/{}", group.name, name);
  const bool is_retired = model::find_value(lv.tags, model::kRetiredKey).has_value();
  Plan plan;
  plan.intent.volume = lv.name;
  plan.single_commit = true;
  if (name == lv.name && (lv.is_active() || is_retired)) return plan;
  RETURN_IF_ERROR(model::check_complete(group));
  if (name != lv.name) {
    RETURN_IF_ERROR(model::check_new_lv_name("rename", name, group.name));
    if (group.find(name) != nullptr)
      return fail(Code::kAlreadyExists, "volume group {} already has an LV {}", group.name, name)
          .because(reason::kNameTaken);
    // The volume is deactivated first, because a kill during the rename would leave an active
    // device with the wrong name.
    plan.commands = rename_for_erasure_commands(group.name, lv.name, name, /*udev_sync=*/true);
    plan.only_if_unused = true;
  }
  // The old copy has the UUID and the label of the volume's file system. Without a device, nothing
  // on the host can find it by these, not even after a reboot [P-MOVE-6].
  if (is_retired)
    plan.commands.insert(plan.commands.begin(),
                         lvm::LvmCommand{"lvchange"}.option("-k", "y").operand(
                             fmt::format("{}/{}", group.name, lv.name)));
  else
    plan.commands.push_back(activate_command(path, lv));
  if (!request.validate_only) return plan;
  plan.commands.clear();
  plan.only_if_unused = model::find_value(lv.tags, model::kSealedKey).has_value();
  return plan;
}

// One commit changes the tag and the permission.
Status add_seal(Plan& plan, const model::VolumeGroup& group, const model::LogicalVolume& lv,
                std::span<const std::string> after) {
  const bool is_sealed = model::find_value(after, model::kSealedKey).has_value();
  if (is_sealed == model::find_value(lv.tags, model::kSealedKey).has_value()) return {};
  if (model::find_value(after, model::kRetiredKey) && !is_sealed)
    return model::check_not_sealed("name", lv);
  if (is_sealed && !lv.writable)
    return fail(Code::kFailedPrecondition, "volume {} is read-only, so it cannot move", lv.name)
        .because(reason::kVolumeReadOnly);
  if (is_sealed) {
    RETURN_IF_ERROR(model::check_restored("name", lv));
    RETURN_IF_ERROR(check_no_backup(group, lv));
    RETURN_IF_ERROR(check_no_dependents(group, lv));
  }
  if (is_sealed == lv.writable) plan.commands.front().option("-p", is_sealed ? "r" : "rw");
  if (model::find_value(lv.tags, model::kRetiredKey)) {
    plan.commands.front().option("-k", "n");
    // The activation comes first, so that the same request completes the change after a kill.
    plan.commands.insert(
        plan.commands.begin(),
        activate_command(fmt::format("{}/{}", group.name, lv.name), lv, /*ignores_skip=*/true));
  }
  plan.only_if_unused = is_sealed;
  return {};
}

// The unfinished copy has the UUID and the label of the volume's file system. libblkid would find
// it after a boot without the source [P-MOVE-10].
void add_activation_skip(lvm::LvmCommand& command, const model::LogicalVolume& lv,
                         std::span<const std::string> after) {
  const bool skips = model::is_local_target(lv.name, after);
  if (skips != lv.skips_activation() && (skips || model::is_local_target(lv.name, lv.tags)))
    command.option("-k", skips ? "y" : "n");
}

// A client records a checkpoint or an acceptance before it uses the target.
bool resumes_target(const model::LogicalVolume& lv, const TagsRequest& request) {
  return model::is_local_target(lv.name, lv.tags) &&
         std::ranges::any_of(request.add, [](const std::string& tag) {
           const std::string_view key = model::private_key(tag);
           return key == model::kCheckpointKey || key == model::kAcceptedKey;
         });
}

Plan plan_deactivation(const model::VolumeGroup& group, const model::LogicalVolume& target) {
  Plan plan;
  plan.intent.volume = target.name;
  plan.single_commit = true;
  if (!model::is_local_target(target.name, target.tags) ||
      model::find_value(target.tags, model::kAcceptedKey))
    return plan;
  // The target comes last, because the request is repeated while it is active.
  for (const model::LogicalVolume& lv : group.logical_volumes)
    if (lv.origin == target.name && lv.is_active())
      plan.commands.push_back(deactivate_command(fmt::format("{}/{}", group.name, lv.name)));
  plan.commands.push_back(deactivate_command(fmt::format("{}/{}", group.name, target.name)));
  return plan;
}

bool concerns_seal(const TagsRequest& request) {
  const auto is_seal = [](const std::string& tag) {
    return model::private_key(tag) == model::kSealedKey;
  };
  return std::ranges::any_of(request.add, is_seal) || std::ranges::any_of(request.remove, is_seal);
}

// LVM was killed after its commit, and the kernel has the previous permission.
bool has_outdated_seal(const model::LogicalVolume& lv, const TagsRequest& request) {
  return lv.is_active() && (lv.device->suspended || lv.device->read_only == lv.writable) &&
         concerns_seal(request);
}

}  // namespace

Result<Plan> plan_create(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                         const CreateRequest& request) {
  ASSIGN_OR_RETURN(const auto found, find_class(catalog, group, request.device_class));
  const model::DeviceClass& device_class = *found;
  RETURN_IF_ERROR(model::check_new_lv_name("name", request.name, group.name));
  ASSIGN_OR_RETURN(auto tags, model::distinct_tags(request.tags));
  RETURN_IF_ERROR(check_mutable_tags(request.mutable_tags));
  const std::vector<std::string> attribute_tags = model::attribute_tags(request.attributes);
  for (const std::string& tag : attribute_tags) RETURN_IF_ERROR(model::check_lvm_tag("tag", tag));
  RETURN_IF_ERROR(model::check_option_class(catalog, request.option_class));
  const auto requested = static_cast<std::int64_t>(request.size.value);
  RETURN_IF_ERROR(model::check_create_size(device_class, requested));
  RETURN_IF_ERROR(model::check_pool_usable(group, device_class));

  const model::OptionClass* const option_class =
      request.option_class.empty() ? nullptr : catalog.find_option_class(request.option_class);
  const std::vector<std::string> arguments = model::lvcreate_arguments(device_class, option_class);
  const model::Layout layout =
      device_class.is_thin() ? model::Layout{} : model::layout_of(arguments);
  const model::Extents extents = model::round_up_to_extents(
      with_header(request.size, attribute_tags), group.extent_size, layout.stripes);
  const model::Bytes size = model::to_bytes(extents, group.extent_size);
  const VolumeSpec spec{.device_class = device_class,
                        .creation = {.device_class = device_class.name,
                                     .size = size,
                                     .option_class = request.option_class},
                        .caller_tags = std::move(tags),
                        .configured_tags = tags_of(arguments),
                        .mutable_tags = request.mutable_tags,
                        .attributes = request.attributes};
  if (const model::LogicalVolume* const existing = group.find(request.name)) {
    RETURN_IF_ERROR(check_identical(*existing, spec));
    return Plan{};
  }

  // Free space is known only within bounds. If the size lies between them, LVM decides.
  const Status certain = check_space(group, device_class, option_class, size);
  if (!certain && !check_expansion(group, device_class, layout, size))
    return std::unexpected(certain.error());
  RETURN_IF_ERROR(
      model::check_metadata_space(group, model::min_metadata_bytes(variable_tags(spec))));
  const NewVolume volume{.name = request.name,
                         .size = size,
                         .extents = extents,
                         .arguments = arguments,
                         .udev_sync = needs_udev_sync(group, device_class, option_class)};
  Plan plan{.commands = {create_command(spec, volume)},
            .intent = intent_of(Intent::Kind::kCreate, group, request.name, nullptr, spec.creation),
            .metadata_increase = model::max_metadata_bytes(variable_tags(spec), layout.areas())};
  // LVM writes zeros to an active new volume of such a pool. If another volume filled the pool
  // meanwhile, LVM would wait with the lock that the extension needs.
  if (device_class.is_thin() && !volume.udev_sync &&
      model::skips_zeroing(*group.find(device_class.thin_pool->name))) {
    plan.commands.front().option("-a", "n");
    plan.commands.push_back(
        activate_command(fmt::format("{}/{}", group.name, request.name), {}).without_udev_sync());
  }
  if (!arguments.empty())
    plan.min_size_dry_run = min_size_create_dry_run(spec, volume, group.extent_size);
  if (!certain) plan.no_space = certain.error();
  return checked(std::move(plan));
}

Result<Plan> plan_snapshot(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                           const SnapshotRequest& request) {
  ASSIGN_OR_RETURN(const auto found, find_class(catalog, group, request.device_class));
  const model::DeviceClass& device_class = *found;
  if (!model::backup_of(request.mutable_tags))
    RETURN_IF_ERROR(model::check_snapshot_class(device_class));
  RETURN_IF_ERROR(model::check_new_lv_name("name", request.name, group.name));
  ASSIGN_OR_RETURN(auto tags, model::distinct_tags(request.tags));
  RETURN_IF_ERROR(check_mutable_tags(request.mutable_tags));
  RETURN_IF_ERROR(model::check_lv_name("source_volume", request.source));
  RETURN_IF_ERROR(model::check_access_type(request.access_type));
  RETURN_IF_ERROR(model::check_pool_usable(group, device_class));

  // A copy is encrypted if its source is. The source of an existing copy may be gone.
  const model::LogicalVolume* const existing = group.find(request.name);
  const model::LogicalVolume* const source = group.find(request.source);
  const model::LogicalVolume* const like = existing != nullptr ? existing : source;
  const model::Bytes lv_size =
      like != nullptr ? with_header(request.size, like->tags) : request.size;
  const model::Bytes requested =
      model::to_bytes(model::round_up_to_extents(lv_size, group.extent_size, 1), group.extent_size);
  VolumeSpec spec{.device_class = device_class,
                  .creation = {.device_class = device_class.name,
                               .size = requested,
                               .source = request.source,
                               .access_type = request.access_type},
                  .caller_tags = std::move(tags),
                  .mutable_tags = request.mutable_tags};
  if (like != nullptr) spec.attributes = model::attributes_of(like->tags);
  if (existing != nullptr) {
    RETURN_IF_ERROR(check_identical(*existing, spec));
    return Plan{};
  }
  if (source == nullptr || !source->is_visible())
    return fail(Code::kNotFound, "source logical volume {} is not found", request.source)
        .because(reason::kSourceNotFound)
        .about("source_volume", request.source);
  RETURN_IF_ERROR(check_source(device_class, *source, request));
  const auto move = model::find_value(request.mutable_tags, model::kRoundKey);
  if (move != model::restore_begun(source->tags))
    RETURN_IF_ERROR(model::check_restored("source_volume", *source));
  // A thick snapshot would keep the move from renaming its origin.
  if (!device_class.is_thin() || model::find_value(source->tags, model::kRetiredKey))
    RETURN_IF_ERROR(model::check_not_sealed("source_volume", *source));
  RETURN_IF_ERROR(check_reloadable(group, *source));
  for (std::string& tag : model::content_tags(model::content_of(*source)))
    spec.mutable_tags.push_back(std::move(tag));
  if (request.size.value != 0 && lv_size < source->size)
    return fail(Code::kOutOfRange,
                "size_bytes {} is less than the size of source_volume {}, {} bytes",
                request.size.value, request.source, model::usable_size(*source).value)
        .because(reason::kSmallerThanSource)
        .with(key::kField, "size_bytes")
        .with(key::kRequested, request.size.value)
        .with(key::kExisting, model::usable_size(*source).value);
  const model::Bytes size = std::max(requested, source->size);
  spec.creation.size = size;
  spec.skips_activation = model::is_local_target(source->name, source->tags);
  // The snapshot of a move does not count against the overprovision ratio. Otherwise no volume
  // could leave a pool that is fully provisioned.
  if (move) {
    // The code FailedPrecondition makes the client continue the move without snapshots.
    if (const Status complete = model::check_complete(group); !complete)
      return fail(Code::kFailedPrecondition, "{}", complete.error().message);
    RETURN_IF_ERROR(model::check_room_for_moves(group, *source));
  } else if (device_class.is_thin()) {
    RETURN_IF_ERROR(check_space(group, device_class, nullptr, size));
  }
  RETURN_IF_ERROR(
      model::check_metadata_space(group, model::min_metadata_bytes(variable_tags(spec))));

  Plan plan{
      .commands = {},
      .intent = intent_of(Intent::Kind::kSnapshot, group, request.name, nullptr, spec.creation),
      .metadata_increase = model::max_metadata_bytes(variable_tags(spec), 1)};
  // The copy of a damaged volume would count as healthy.
  if (!device_class.is_thin() || model::find_value(source->tags, model::kDamagedKey))
    RETURN_IF_ERROR(model::check_accessible(group, *source));
  if (!device_class.is_thin()) {
    ASSIGN_OR_RETURN(const auto reserve, backup_reserve(group, device_class, size));
    plan.commands.push_back(thick_snapshot_command(spec, request.name, reserve));
    // The snapshot has data of its source as soon as it exists, even if it is then rolled back.
    plan.intent.erase = device_class.erase;
    return checked(std::move(plan));
  }
  const bool udev_sync = needs_udev_sync(group, *source);
  plan.commands.push_back(snapshot_command(spec, request.name, udev_sync));
  if (size > source->size)
    plan.commands.push_back(resize_command(group.name, request.name,
                                           {size.value / group.extent_size.value}, udev_sync));
  return checked(std::move(plan));
}

Result<Plan> plan_resize(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                         const ResizeRequest& request) {
  ASSIGN_OR_RETURN(const auto found, find_class(catalog, group, request.device_class));
  const model::DeviceClass& device_class = *found;
  RETURN_IF_ERROR(model::check_lv_name("name", request.name));
  RETURN_IF_ERROR(model::check_pool_usable(group, device_class));
  const model::LogicalVolume* const lv = group.find(request.name);
  if (lv == nullptr || !model::is_volume_of(*lv, device_class))
    return fail(Code::kNotFound, "logical volume {} is not found in device class {}", request.name,
                device_class.name)
        .because(reason::kVolumeNotFound);
  const model::Bytes size = with_header(request.size, lv->tags);
  if (size <= lv->size) return Plan{};
  RETURN_IF_ERROR(model::check_not_sealed("name", *lv));
  RETURN_IF_ERROR(check_no_backup(group, *lv));
  RETURN_IF_ERROR(check_reloadable(group, *lv));

  // Use the volume's own layout, because the class may now have a different one for new volumes.
  const model::Layout layout = device_class.is_thin() ? model::Layout{} : model::layout_of(*lv);
  const model::Extents extents =
      model::round_up_to_extents(size, group.extent_size, layout.stripes);
  const model::Bytes increase =
      model::minus_floor_zero(model::to_bytes(extents, group.extent_size), lv->size);
  RETURN_IF_ERROR(check_expansion(group, device_class, layout, increase));
  if (!device_class.is_thin()) RETURN_IF_ERROR(model::check_legs_can_grow(group, *lv));

  Plan plan{.commands = {},
            .intent = intent_of(Intent::Kind::kResize, group, request.name, lv, {}),
            .metadata_increase = model::max_metadata_bytes({}, layout.areas())};
  model::Extents reached{lv->size.value / group.extent_size.value};
  for (const auto& step : model::allocate_expansion(group, *lv, {extents.value - reached.value})) {
    reached.value += step.extents.value;
    plan.commands.push_back(
        resize_command(group.name, request.name, reached, needs_udev_sync(group, *lv))
            .configured(step.ranges));
  }
  if (reached != extents) return std::unexpected(no_space_for_legs(*lv));
  if (!device_class.is_thin())
    plan.min_size_dry_run = min_size_resize_dry_run(group.name, request.name);
  return checked(std::move(plan));
}

Plan plan_pool_extension(const model::VolumeGroup& group, const model::ThinPoolTarget& pool) {
  const model::PoolExtension extension = model::next_extension(group, pool);
  if (!extension.is_possible()) return {};
  const bool is_data = extension.data.value != 0;
  // The monitor asks again if the first step is not enough.
  const auto steps =
      model::allocate_expansion(group, *group.find(pool.name + (is_data ? "_tdata" : "_tmeta")),
                                is_data ? extension.data : extension.metadata);
  if (steps.empty()) return {.commands = {}, .no_space = no_space_for_legs(*group.find(pool.name))};
  const auto& [increase, ranges] = steps.front();
  lvm::LvmCommand command{"lvextend"};
  if (is_data)
    command.option("-l", fmt::format("+{}", increase.value));
  else
    command.option("--poolmetadatasize",
                   fmt::format("+{}b", model::to_bytes(increase, group.extent_size).value));
  command.flag("-y").operand(fmt::format("{}/{}", group.name, pool.name)).configured(ranges);
  // dmeventd reacts to a filling pool too, and waits for the VG's lock. lvextend would hold that
  // lock and wait for dmeventd, for 8 s or more, while the writers of a full pool have only a
  // minute.
  command.without_dmeventd();
  // The lvm program would wait for udev without a time limit, and an extension creates no links.
  command.without_udev_sync();
  return {.commands = {std::move(command)},
          .intent = intent_of(Intent::Kind::kResize, group, pool.name, group.find(pool.name), {})};
}

Result<Plan> plan_remove(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                         const RemoveRequest& request) {
  ASSIGN_OR_RETURN(const auto found,
                   find_volume(group, catalog, request.device_class, request.name));
  const model::LogicalVolume* const lv = found;
  if (!request.spare_of.empty()) RETURN_IF_ERROR(model::check_spare_copy(*lv, request.spare_of));
  RETURN_IF_ERROR(check_no_backup(group, *lv));
  RETURN_IF_ERROR(check_no_dependents(group, *lv));
  RETURN_IF_ERROR(check_not_moving(*lv));
  const model::DeviceClass& device_class = *catalog.find_device_class(request.device_class);
  Plan plan = plan_remove_unchecked(group, *lv, erase_for(group, device_class, *lv));
  if (device_class.keep_removed.count() != 0 && model::is_worth_keeping(group, *lv)) {
    plan.intent.keep = model::removal_tag({.at = request.now,
                                           .until = request.now + device_class.keep_removed,
                                           .remover = request.remover,
                                           .name = lv->name});
    plan.commands = keep_commands(group, *lv, plan.intent.keep);
  }
  return checked(std::move(plan));
}

Plan plan_remove_unchecked(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                           model::Erase erase) {
  Plan plan{.commands = removal_commands(group, lv, erase),
            .intent = intent_of(Intent::Kind::kRemove, group, lv.name, &lv, {})};
  plan.intent.erase = erase;
  // LVM suspends the origin, so a recovery must know it.
  if (lv.role == model::LvRole::kCowSnapshot) plan.intent.creation.source = lv.origin;
  return plan;
}

Result<Plan> plan_tags(const model::VolumeGroup& group, const model::ClassCatalog& catalog,
                       const TagsRequest& request) {
  ASSIGN_OR_RETURN(const auto found,
                   request.device_class.empty()
                       ? find_volume(group, request.name)
                       : find_volume(group, catalog, request.device_class, request.name));
  const model::LogicalVolume& lv = *found;
  RETURN_IF_ERROR(check_request(request));
  RETURN_IF_ERROR(check_expected(lv, request));
  if (!request.rename.empty()) return plan_rename(group, lv, request);
  if (request.deactivate) return plan_deactivation(group, lv);
  std::vector<std::string> removed;
  std::vector<std::string> after;
  for (const std::string& tag : lv.tags) {
    const bool replaced = std::ranges::contains(request.replace, model::private_key(tag)) &&
                          !std::ranges::contains(request.add, tag);
    (replaced || std::ranges::contains(request.remove, tag) ? removed : after).push_back(tag);
  }
  std::vector<std::string> added;
  for (const std::string& tag : request.add) {
    if (std::ranges::contains(after, tag)) continue;
    RETURN_IF_ERROR(check_single(lv.name, after, tag));
    added.push_back(tag);
    after.push_back(tag);
  }
  Plan plan;
  plan.intent.volume = lv.name;
  plan.single_commit = true;
  const std::string path = fmt::format("{}/{}", group.name, lv.name);
  if (!lv.is_active() && resumes_target(lv, request))
    plan.commands.push_back(activate_command(path, lv));
  if (added.empty() && removed.empty()) {
    if (has_outdated_seal(lv, request)) plan.commands.push_back(refresh_command(path, lv));
    return plan;
  }
  // If LVM commits while a disk is missing, that disk later needs `lvmctl disk reattach`. Only a
  // change of the seal justifies that, because it lets a move rescue a volume.
  if (!concerns_seal(request) || lv.disk_access >= model::DiskAccess::kStale)
    RETURN_IF_ERROR(model::check_complete(group));
  lvm::LvmCommand command = tags_command(group.name, lv.name, added, removed);
  add_activation_skip(command, lv, after);
  RETURN_IF_ERROR(command.line());
  plan.commands.push_back(std::move(command));
  RETURN_IF_ERROR(add_seal(plan, group, lv, after));
  plan.only_if_blank = request.only_if_blank && !added.empty();
  plan.metadata_increase = model::min_metadata_bytes(added);
  return plan;
}

}  // namespace lvmd::volumes::worker
