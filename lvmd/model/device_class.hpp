// The device classes and option classes of lvmd.yaml. A device class is a named volume group (thick
// class) or thin pool (thin class) in which lvmd creates volumes.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/attributes.hpp"
#include "lib/base/result.hpp"
#include "lvmd/model/units.hpp"

namespace lvmd::model {

// When and how lvmd extends a thin pool [P-GROW-1].
struct Autoextend {
  // The usage of the data or metadata space at which it is extended; above 0 and below 100.
  double threshold_percent = 70;
  // The data space grows by `step`, or by `step_percent` of its size if `step` is 0.
  Bytes step{};
  std::uint32_t step_percent = 20;
  // The largest size of the data space; 0 for no limit.
  Bytes max_size{};
  // The space of the volume group that the data space never takes.
  Bytes reserve{};

  friend bool operator==(const Autoextend&, const Autoextend&) = default;
};

// The thin pool of a thin class, and its limits.
struct ThinPoolTarget {
  std::string name;
  // The maximum ratio of the total size of the thin volumes to the pool size; at least 1.
  double overprovision_ratio = 1.0;
  // High-water marks [P-THIN-1]: lvmd provisions no more space once the usage reaches this
  // percentage, which is above 0 and at most 100. If unset, there is no limit.
  std::optional<double> data_high_water_percent{};
  std::optional<double> metadata_high_water_percent{};
  std::optional<Autoextend> autoextend{};

  friend bool operator==(const ThinPoolTarget&, const ThinPoolTarget&) = default;
};

// What lvmd does with the data of a removed volume [P-ERASE-1].
enum class Erase : std::uint8_t { kNone, kDiscard, kZero };

inline constexpr std::uint32_t kDefaultEraseRateMib = 100;

struct DeviceClass {
  std::string name;
  std::string volume_group;
  bool is_default = false;
  // Space that lvmd keeps free (`spare-gb`).
  Bytes spare{10 * kGiB};
  // 0 if volumes are not striped.
  std::uint32_t stripes = 0;
  // The value for lvcreate -I, such as "64k". If empty, LVM uses its default.
  std::string stripe_size;
  std::vector<std::string> lvcreate_options;
  // Set only for a thin class.
  std::optional<ThinPoolTarget> thin_pool{};
  Erase erase = Erase::kNone;
  // The maximum erase speed in MiB/s; never 0.
  std::uint32_t erase_rate_mib = kDefaultEraseRateMib;
  // The space of a thick volume's temporary snapshot, in percent of the volume [P-SNAP-16].
  std::uint32_t backup_reserve_percent = 20;
  // How long a removed volume is kept; 0 for not at all [P-KEEP-1].
  std::chrono::seconds keep_removed{0};

  [[nodiscard]] bool is_thin() const { return thin_pool.has_value(); }

  friend bool operator==(const DeviceClass&, const DeviceClass&) = default;
};

// A named list of lvcreate arguments. It replaces the stripe settings and options of a class.
struct OptionClass {
  std::string name;
  std::vector<std::string> options;

  friend bool operator==(const OptionClass&, const OptionClass&) = default;
};

// Named arguments of mkfs [P-MKFS-1].
struct MkfsOptionClass {
  std::string name;
  // By the name of the file system.
  std::map<std::string, std::vector<std::string>> options;

  friend bool operator==(const MkfsOptionClass&, const MkfsOptionClass&) = default;
};

struct ClassCatalog {
  std::vector<DeviceClass> device_classes;
  std::vector<OptionClass> option_classes;
  std::vector<MkfsOptionClass> mkfs_option_classes{};
  // The directories of the cgroups whose processes the IO limits apply to [P-IO-2].
  std::vector<std::string> io_cgroups{};

  // Both return null if the class does not exist. An empty name selects the default device class.
  [[nodiscard]] const DeviceClass* find_device_class(std::string_view name) const;
  [[nodiscard]] const OptionClass* find_option_class(std::string_view name) const;

  // Returns the arguments for a volume's new file system, which are none if the volume names no
  // class. Returns FailedPrecondition if the class does not exist or has no entry for `type`.
  [[nodiscard]] Result<std::vector<std::string>> mkfs_arguments(const VolumeAttributes& attributes,
                                                                const std::string& type) const;

  friend bool operator==(const ClassCatalog&, const ClassCatalog&) = default;
};

}  // namespace lvmd::model
