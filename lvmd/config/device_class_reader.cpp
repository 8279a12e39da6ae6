#include "lvmd/config/device_class_reader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/api/quantity.hpp"
#include "lib/base/duration.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/fs_types/fs_type.hpp"
#include "lvmd/config/option_rules.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/model/layout.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::config {
namespace {

constexpr std::size_t kMaxOptionClassNameLength = 128;
// The name becomes part of an LVM tag, so it is limited to the characters of tags.
constexpr std::string_view kNameCharacters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_+.-/=!:&#";

std::string read_option_class_name(YamlMapping& mapping) {
  const auto name = mapping.required_text("name");
  if (!name) return {};
  if (name->size() > kMaxOptionClassNameLength)
    mapping.error("name", fmt::format("has {} characters, at most {} are allowed", name->size(),
                                      kMaxOptionClassNameLength));
  else if (name->find_first_not_of(kNameCharacters) != std::string::npos)
    mapping.error("name", fmt::format("\"{}\" has a character other than letters, digits and "
                                      "_+.-/=!:&#",
                                      *name));
  return *name;
}

std::vector<model::MkfsOptionClass> read_mkfs_option_classes(YamlMapping& root) {
  std::vector<model::MkfsOptionClass> classes;
  auto items = root.mappings("mkfs-option-classes");
  if (!items) return classes;
  for (YamlMapping& item : *items) {
    model::MkfsOptionClass named{.name = read_option_class_name(item), .options = {}};
    for (const fs_types::FsType* const type : fs_types::all()) {
      if (!item.has(type->name)) continue;
      std::vector<std::string>& arguments = named.options[std::string{type->name}];
      for (ListItem& option : item.items(type->name)) arguments.push_back(std::move(option.text));
    }
    if (named.options.empty())
      item.error("name",
                 fmt::format("\"{}\" has options for none of {}", named.name, fs_types::names()));
    if (std::ranges::contains(classes, named.name, &model::MkfsOptionClass::name))
      item.error("name", fmt::format("\"{}\" is the name of two mkfs option classes", named.name));
    item.report_unknown_keys();
    classes.push_back(std::move(named));
  }
  return classes;
}

std::vector<model::OptionClass> read_option_classes(YamlMapping& root) {
  std::vector<model::OptionClass> classes;
  auto items = root.mappings("lvcreate-option-classes");
  if (!items) return classes;
  for (YamlMapping& item : *items) {
    model::OptionClass option_class{.name = read_option_class_name(item), .options = {}};
    std::vector<ListItem> options = read_command_arguments(item, "options");
    check_options(item, options, ClassKind::kOptionClass);
    for (ListItem& option : options) option_class.options.push_back(std::move(option.text));
    item.report_unknown_keys();
    const auto earlier = std::ranges::find(classes, option_class.name, &model::OptionClass::name);
    if (earlier == classes.end()) {
      classes.push_back(std::move(option_class));
    } else {
      if (!option_class.name.empty())
        item.warning("name",
                     fmt::format("\"{}\" is given twice; lvmd uses this one", option_class.name));
      *earlier = std::move(option_class);
    }
  }
  return classes;
}

using model::DeviceClass;

constexpr std::size_t kMaxClassNameLength = 63;
// The largest size in the wire protocol is 2^63 − 1 bytes.
constexpr std::uint64_t kMaxSpareGib = (std::uint64_t{1} << 33U) - 1;
// LVM's MAX_STRIPES.
constexpr std::uint64_t kMaxStripes = 128;
constexpr std::uint64_t kMaxEraseRateMib = 1U << 20U;

bool is_alphanumeric(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

std::string read_class_name(YamlMapping& mapping) {
  const auto name = mapping.required_text("name");
  if (!name) return {};
  const auto allowed = [](char c) {
    return is_alphanumeric(c) || c == '-' || c == '_' || c == '.';
  };
  if (name->size() > kMaxClassNameLength)
    mapping.error("name", fmt::format("\"{}\" has {} characters, at most {} are allowed", *name,
                                      name->size(), kMaxClassNameLength));
  else if (!std::ranges::all_of(*name, allowed) || !is_alphanumeric(name->front()) ||
           !is_alphanumeric(name->back()))
    mapping.error("name", fmt::format("\"{}\" must be letters, digits, '-', '_' and '.', with a "
                                      "letter or digit at both ends",
                                      *name));
  return *name;
}

// The same rule applies to VG and LV names.
std::string read_lvm_name(YamlMapping& mapping, std::string_view key, std::string_view what) {
  const auto name = mapping.required_text(key);
  if (!name) return {};
  if (const Status valid = model::check_lv_name(what, *name); !valid)
    mapping.error(key, valid.error().message);
  return *name;
}

// TopoLVM's rule (?i)^[0-9]*[kmgtpebs]?$ also accepts "" and "k".
std::string read_stripe_size(YamlMapping& mapping) {
  auto size = mapping.text("stripe-size").value_or("");
  const std::size_t unit = std::min(size.find_first_not_of("0123456789"), size.size());
  const bool unit_is_valid =
      unit == size.size() ||
      (unit + 1 == size.size() && std::string_view{"kmgtpebsKMGTPEBS"}.contains(size.back()));
  if (!unit_is_valid) {
    mapping.error("stripe-size", fmt::format("\"{}\" must be a whole number with an optional unit "
                                             "(k, m, g, t, p, e, b or s), such as 64k",
                                             size));
  } else if (unit == 0 && !size.empty()) {
    mapping.warning("stripe-size", fmt::format("\"{}\" has no digits and is ignored", size));
    size.clear();
  }
  return size;
}

void read_layout(YamlMapping& mapping, DeviceClass& device_class) {
  device_class.stripes =
      static_cast<std::uint32_t>(mapping.whole_number("stripe", kMaxStripes).value_or(0));
  device_class.stripe_size = read_stripe_size(mapping);
  if (device_class.stripes == 0 && !device_class.stripe_size.empty()) {
    mapping.warning("stripe-size", "is ignored because stripe is not set");
    device_class.stripe_size.clear();
  }
  std::vector<ListItem> options = read_command_arguments(mapping, "lvcreate-options");
  check_options(mapping, options,
                device_class.is_thin() ? ClassKind::kThinClass : ClassKind::kThickClass);
  const ListItem* const stripes = find_option(options, "stripes");
  if (stripes != nullptr && device_class.stripes != 0)
    mapping.error(*stripes,
                  fmt::format("{} conflicts with stripe: use only one of them", stripes->text));
  const ListItem* const stripe_size = find_option(options, "stripesize");
  if (stripe_size != nullptr && !device_class.stripe_size.empty())
    mapping.error(*stripe_size, fmt::format("{} conflicts with stripe-size: use only one of them",
                                            stripe_size->text));
  for (ListItem& option : options) device_class.lvcreate_options.push_back(std::move(option.text));
}

bool read_is_thin(YamlMapping& mapping) {
  const auto type = mapping.text("type").value_or("");
  if (!type.empty() && type != "thick" && type != "thin")
    mapping.error("type", fmt::format("\"{}\" must be \"thick\" or \"thin\"", type));
  return type == "thin";
}

std::optional<double> read_high_water_mark(YamlMapping& pool, std::string_view key) {
  const auto percent = pool.number(key);
  const bool in_range = percent && *percent > 0 && *percent <= 100;
  if (percent && !in_range)
    pool.error(key, fmt::format("must be a number above 0 and at most 100: {}", *percent));
  return percent;
}

// Returns 0 if the key is missing.
model::Bytes read_quantity(YamlMapping& mapping, std::string_view key, std::int64_t min) {
  const auto text = mapping.text(key);
  if (!text) return {};
  const auto size = api::parse_quantity(*text);
  if (size && size->value >= min) return {static_cast<std::uint64_t>(size->value)};
  mapping.error(key, fmt::format("\"{}\" must be a size of at least {}, such as \"10Gi\"", *text,
                                 api::format_quantity({min})));
  return {};
}

std::optional<model::Autoextend> read_autoextend(YamlMapping& pool) {
  constexpr std::int64_t kMinSize = 1 << 20;
  auto mapping = pool.mapping("autoextend");
  if (!mapping) return std::nullopt;
  model::Autoextend settings;
  settings.threshold_percent =
      mapping->number("threshold-percent").value_or(settings.threshold_percent);
  if (!(settings.threshold_percent >= 10) || settings.threshold_percent > 99)
    mapping->error("threshold-percent",
                   fmt::format("must be a number from 10 to 99: {}", settings.threshold_percent));
  if (const std::string step = mapping->text("step").value_or(""); step.ends_with('%')) {
    settings.step_percent =
        parse_number<std::uint32_t>(step.substr(0, step.size() - 1)).value_or(0);
    if (settings.step_percent < 1 || settings.step_percent > 100)
      mapping->error("step",
                     fmt::format("\"{}\" must be a whole percentage from 1% to 100%", step));
  } else if (!step.empty()) {
    settings.step = read_quantity(*mapping, "step", kMinSize);
  }
  settings.max_size = read_quantity(*mapping, "max-size", kMinSize);
  settings.reserve = read_quantity(*mapping, "reserve", 0);
  mapping->report_unknown_keys();
  return settings;
}

void read_thin_pool(YamlMapping& mapping, DeviceClass& device_class) {
  const bool is_thin = read_is_thin(mapping);
  const bool is_given = mapping.has("thin-pool");
  if (is_thin && !is_given) mapping.error("thin-pool", "is required because type is thin");
  if (!is_thin && is_given) mapping.warning("thin-pool", "is ignored because type is not thin");
  if (!is_thin) return;
  model::ThinPoolTarget& target = device_class.thin_pool.emplace();
  auto pool = mapping.mapping("thin-pool");
  if (!pool) return;
  target.name = read_lvm_name(*pool, "name", "thin pool");
  if (!pool->has("overprovision-ratio")) pool->error("overprovision-ratio", "is required");
  if (const auto ratio = pool->number("overprovision-ratio")) {
    // The negated comparison also rejects NaN.
    if (!(*ratio >= 1.0) || std::isinf(*ratio))
      pool->error("overprovision-ratio",
                  fmt::format("must be a number of at least 1.0: {}", *ratio));
    target.overprovision_ratio = *ratio;
  }
  target.data_high_water_percent = read_high_water_mark(*pool, "data-high-water-percent");
  target.metadata_high_water_percent = read_high_water_mark(*pool, "metadata-high-water-percent");
  target.autoextend = read_autoextend(*pool);
  pool->report_unknown_keys();
}

void read_spare(YamlMapping& mapping, DeviceClass& device_class) {
  const auto spare = mapping.whole_number("spare-gb", kMaxSpareGib);
  // TopoLVM's default does not limit thin volumes either.
  if (spare || device_class.is_thin())
    device_class.spare = {spare.value_or(0) * model::kGiB};
  else
    mapping.advice("spare-gb",
                   "is not set, so lvmd keeps 10 GiB of the volume group free, which TopoLVM would "
                   "use for volumes: set it to 0 to use all space, or to 10 to keep this reserve");
  // TopoLVM's documentation recommends setting spare-gb to the size of the redundant disks.
  const model::Layout layout = model::layout_of(device_class.lvcreate_options);
  if (spare.value_or(0) != 0 && (layout.copies > 1 || layout.parity > 0))
    mapping.advice(
        "spare-gb",
        fmt::format("lvmd already subtracts mirrors and parity, and keeps another {} GiB "
                    "free: if the value is meant to cover redundancy, set it to 0",
                    *spare));
}

void read_erase(YamlMapping& mapping, DeviceClass& device_class) {
  const std::string text = mapping.text("erase").value_or("none");
  if (const auto erase = model::parse_erase(text))
    device_class.erase = *erase;
  else
    mapping.error("erase", fmt::format(R"("{}" must be "none", "discard" or "zero")", text));
  if (const auto rate = mapping.whole_number("erase-rate-mib", kMaxEraseRateMib)) {
    if (*rate == 0) mapping.error("erase-rate-mib", "must be at least 1");
    device_class.erase_rate_mib = static_cast<std::uint32_t>(*rate);
  }
}

void read_keep_removed(YamlMapping& mapping, DeviceClass& device_class) {
  if (const auto time = parse_duration(mapping.text("keep-removed").value_or("0s")))
    device_class.keep_removed = std::chrono::ceil<std::chrono::seconds>(*time);
  else
    mapping.error("keep-removed", time.error().message);
}

void read_backup_reserve(YamlMapping& mapping, DeviceClass& device_class) {
  const auto percent = mapping.whole_number("backup-reserve-percent", 100);
  if (!percent) return;
  if (*percent == 0) mapping.error("backup-reserve-percent", "must be at least 1");
  device_class.backup_reserve_percent = static_cast<std::uint32_t>(*percent);
}

DeviceClass read_device_class(YamlMapping& mapping) {
  DeviceClass device_class;
  device_class.name = read_class_name(mapping);
  device_class.volume_group = read_lvm_name(mapping, "volume-group", "volume group");
  device_class.is_default = mapping.boolean("default").value_or(false);
  read_thin_pool(mapping, device_class);
  read_layout(mapping, device_class);
  read_backup_reserve(mapping, device_class);
  read_spare(mapping, device_class);
  read_erase(mapping, device_class);
  read_keep_removed(mapping, device_class);
  mapping.report_unknown_keys();
  return device_class;
}

std::string pool_name(const DeviceClass& device_class) {
  return device_class.thin_pool ? device_class.thin_pool->name : "";
}

// Reports values that the class of `mapping` must not share with an earlier class.
void check_unique(const YamlMapping& mapping, const DeviceClass& device_class,
                  const DeviceClass& earlier) {
  if (device_class.name == earlier.name && !device_class.name.empty())
    mapping.error("name", fmt::format("\"{}\" is the name of two device classes", earlier.name));
  if (device_class.is_default && earlier.is_default)
    mapping.error("default",
                  fmt::format("device class \"{}\" is already the default", earlier.name));
  if (device_class.volume_group != earlier.volume_group || device_class.volume_group.empty() ||
      device_class.is_thin() != earlier.is_thin() || pool_name(device_class) != pool_name(earlier))
    return;
  if (!device_class.is_thin())
    mapping.error("volume-group", fmt::format("\"{}\" already has the thick device class \"{}\"",
                                              device_class.volume_group, earlier.name));
  else if (!pool_name(device_class).empty())
    mapping.error("thin-pool",
                  fmt::format("\"{}/{}\" is already the pool of device class \"{}\"",
                              device_class.volume_group, pool_name(device_class), earlier.name));
}

std::vector<DeviceClass> read_device_classes(YamlMapping& root) {
  std::vector<DeviceClass> classes;
  auto items = root.mappings("device-classes");
  if (items && items->empty()) root.error("device-classes", "at least one is required");
  if (!items) return classes;
  for (YamlMapping& item : *items) {
    DeviceClass device_class = read_device_class(item);
    if (root.has("csi") && !device_class.is_thin() && !item.has("erase"))
      item.advice("erase",
                  "is not set, so a pod can read the data of removed volumes: set it to \"zero\", "
                  "or to \"none\" to accept the risk");
    for (const DeviceClass& earlier : classes) check_unique(item, device_class, earlier);
    classes.push_back(std::move(device_class));
  }
  return classes;
}

}  // namespace

model::ClassCatalog read_catalog(YamlMapping& root) {
  return {.device_classes = read_device_classes(root),
          .option_classes = read_option_classes(root),
          .mkfs_option_classes = read_mkfs_option_classes(root)};
}

}  // namespace lvmd::config
