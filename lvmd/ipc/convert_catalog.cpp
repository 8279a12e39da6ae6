#include <algorithm>
#include <limits>
#include <string_view>
#include <utility>

#include "lvmd/ipc/convert.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/tags.hpp"

namespace lvmd::ipc {
namespace {

// Also false for NaN.
bool is_percent(double value) { return value > 0 && value <= 100; }

Result<model::ThinPoolTarget> thin_pool_from(const internal::ThinPoolTarget& from,
                                             std::string_view device_class) {
  model::ThinPoolTarget to{.name = from.name(), .overprovision_ratio = from.overprovision_ratio()};
  if (from.has_data_high_water_percent())
    to.data_high_water_percent = from.data_high_water_percent();
  if (from.has_metadata_high_water_percent())
    to.metadata_high_water_percent = from.metadata_high_water_percent();
  if (const internal::Autoextend& growth = from.autoextend(); from.has_autoextend())
    to.autoextend = {.threshold_percent = growth.threshold_percent(),
                     .step = {growth.step_bytes()},
                     .step_percent = growth.step_percent(),
                     .max_size = {growth.max_size_bytes()},
                     .reserve = {growth.reserve_bytes()}};
  if (to.name.empty() ||
      !is_percent(to.autoextend.value_or(model::Autoextend{}).threshold_percent) ||
      !(to.overprovision_ratio >= 1.0) || !is_percent(to.data_high_water_percent.value_or(100)) ||
      !is_percent(to.metadata_high_water_percent.value_or(100)))
    return fail(Code::kInvalidArgument, "device class {} has an invalid thin pool", device_class);
  return to;
}

void fill(internal::ThinPoolTarget& to, const model::ThinPoolTarget& from) {
  to.set_name(from.name);
  to.set_overprovision_ratio(from.overprovision_ratio);
  if (const auto mark = from.data_high_water_percent) to.set_data_high_water_percent(*mark);
  if (const auto mark = from.metadata_high_water_percent) to.set_metadata_high_water_percent(*mark);
  if (!from.autoextend) return;
  internal::Autoextend& growth = *to.mutable_autoextend();
  growth.set_threshold_percent(from.autoextend->threshold_percent);
  growth.set_step_bytes(from.autoextend->step.value);
  growth.set_step_percent(from.autoextend->step_percent);
  growth.set_max_size_bytes(from.autoextend->max_size.value);
  growth.set_reserve_bytes(from.autoextend->reserve.value);
}

void fill(internal::MkfsOptionClass& to, const model::MkfsOptionClass& from) {
  to.set_name(from.name);
  for (const auto& [type, options] : from.options) {
    internal::OptionClass& item = *to.add_file_systems();
    item.set_name(type);
    item.mutable_options()->Assign(options.begin(), options.end());
  }
}

Result<model::DeviceClass> device_class_from(const internal::DeviceClass& from) {
  if (from.name().empty()) return fail(Code::kInvalidArgument, "a device class has no name");
  if (from.volume_group().empty())
    return fail(Code::kInvalidArgument, "device class {} has no volume group", from.name());
  model::DeviceClass to{
      .name = from.name(),
      .volume_group = from.volume_group(),
      .is_default = from.is_default(),
      .spare = {from.spare_bytes()},
      .stripes = from.stripes(),
      .stripe_size = from.stripe_size(),
      .lvcreate_options = {from.lvcreate_options().begin(), from.lvcreate_options().end()},
  };
  const auto erase = model::parse_erase(from.erase());
  if (!erase && !from.erase().empty())
    return fail(Code::kInvalidArgument, "device class {} has an invalid erase mode", from.name());
  to.erase = erase.value_or(model::Erase::kNone);
  if (from.erase_rate_mib() != 0) to.erase_rate_mib = from.erase_rate_mib();
  if (from.backup_reserve_percent() != 0) to.backup_reserve_percent = from.backup_reserve_percent();
  to.keep_removed = std::chrono::seconds{from.keep_removed_seconds()};
  if (from.has_thin_pool()) {
    ASSIGN_OR_RETURN(to.thin_pool, thin_pool_from(from.thin_pool(), from.name()));
  }
  return to;
}

}  // namespace

internal::Error to_proto(const Error& error) {
  internal::Error to;
  to.set_code(static_cast<std::uint32_t>(error.code));
  to.set_message(error.message);
  if (error.rollback) to.set_rollback(*error.rollback);
  to.set_reason(error.reason);
  for (const auto& [key, value] : error.metadata) {
    internal::ErrorMetadata& entry = *to.add_metadata();
    entry.set_key(key);
    entry.set_value(value);
  }
  return to;
}

Error from_proto(const internal::Error& error) {
  const bool known =
      error.code() != 0 && error.code() <= static_cast<std::uint32_t>(Code::kUnavailable);
  Error to{.code = known ? static_cast<Code>(error.code()) : Code::kInternal,
           .message = error.message()};
  if (error.has_rollback()) to.rollback = error.rollback();
  to.reason = error.reason();
  for (const internal::ErrorMetadata& entry : error.metadata())
    to.metadata.emplace_back(entry.key(), entry.value());
  return to;
}

internal::ClassCatalog to_proto(const model::ClassCatalog& catalog) {
  internal::ClassCatalog to;
  for (const model::DeviceClass& from : catalog.device_classes) {
    internal::DeviceClass& item = *to.add_device_classes();
    item.set_name(from.name);
    item.set_volume_group(from.volume_group);
    item.set_is_default(from.is_default);
    item.set_spare_bytes(from.spare.value);
    item.set_stripes(from.stripes);
    item.set_stripe_size(from.stripe_size);
    item.mutable_lvcreate_options()->Assign(from.lvcreate_options.begin(),
                                            from.lvcreate_options.end());
    item.set_erase(std::string{model::name_of(from.erase)});
    item.set_erase_rate_mib(from.erase_rate_mib);
    item.set_backup_reserve_percent(from.backup_reserve_percent);
    item.set_keep_removed_seconds(from.keep_removed.count());
    if (from.thin_pool) fill(*item.mutable_thin_pool(), *from.thin_pool);
  }
  for (const model::MkfsOptionClass& from : catalog.mkfs_option_classes)
    fill(*to.add_mkfs_option_classes(), from);
  to.mutable_io_cgroups()->Assign(catalog.io_cgroups.begin(), catalog.io_cgroups.end());
  for (const model::OptionClass& from : catalog.option_classes) {
    internal::OptionClass& item = *to.add_option_classes();
    item.set_name(from.name);
    item.mutable_options()->Assign(from.options.begin(), from.options.end());
  }
  return to;
}

Result<model::ClassCatalog> from_proto(const internal::ClassCatalog& catalog) {
  model::ClassCatalog to;
  for (const internal::DeviceClass& from : catalog.device_classes()) {
    ASSIGN_OR_RETURN(auto device_class, device_class_from(from));
    to.device_classes.push_back(std::move(device_class));
  }
  for (const internal::MkfsOptionClass& from : catalog.mkfs_option_classes()) {
    model::MkfsOptionClass& named = to.mkfs_option_classes.emplace_back();
    named.name = from.name();
    for (const internal::OptionClass& item : from.file_systems())
      named.options[item.name()].assign(item.options().begin(), item.options().end());
  }
  to.io_cgroups.assign(catalog.io_cgroups().begin(), catalog.io_cgroups().end());
  for (const internal::OptionClass& from : catalog.option_classes())
    to.option_classes.push_back(
        {.name = from.name(), .options = {from.options().begin(), from.options().end()}});
  return to;
}

VolumeAttributes attributes_from(const google::protobuf::RepeatedPtrField<std::string>& tags) {
  return model::attributes_of(std::vector<std::string>{tags.begin(), tags.end()});
}

}  // namespace lvmd::ipc
