#include "lvmd/lvm/devmapper/group_devices.hpp"

#include <algorithm>
#include <utility>

#include "lib/base/files.hpp"
#include "lvmd/lvm/devmapper/crypt_mapping.hpp"
#include "lvmd/lvm/devmapper/target_status.hpp"
#include "lvmd/model/names.hpp"

namespace lvmd::devmapper {
namespace {

// Matches the LV's device "vg-lv" and its layers ("vg-lv-real"). Hyphens inside names are doubled.
bool is_device_of(std::string_view device, std::string_view mapped_volume) {
  if (!device.starts_with(mapped_volume)) return false;
  const std::string_view rest = device.substr(mapped_volume.size());
  return rest.empty() || (rest.front() == '-' && !rest.starts_with("--"));
}

class Resumer {
 public:
  Resumer(DmControl control, std::vector<ListedDevice> listed, std::string_view vg_id)
      : control_(std::move(control)), listed_(std::move(listed)), vg_id_(vg_id) {}

  // Resumes the devices below first: a pool reads its metadata when it is resumed.
  Status visit(std::uint64_t number) {
    if (!seen_.insert(number).second) return {};
    ASSIGN_OR_RETURN(const auto info, control_.info(number));
    if (!info || !parse_device_uuid(info->uuid, vg_id_)) return {};
    ASSIGN_OR_RETURN(const auto below, control_.dependencies(number));
    for (const std::uint64_t each : below)
      if (is_mapped(each)) RETURN_IF_ERROR(visit(each));
    const model::DeviceState& state = info->state;
    if (!state.suspended || !state.live_table) return {};
    if (state.inactive_table) RETURN_IF_ERROR(control_.clear(number));
    RETURN_IF_ERROR(control_.resume(number));
    resumed_.push_back(name_of(number));
    return {};
  }

  [[nodiscard]] const std::vector<ListedDevice>& listed() const { return listed_; }
  [[nodiscard]] std::vector<std::string> resumed() && { return std::move(resumed_); }

 private:
  [[nodiscard]] bool is_mapped(std::uint64_t number) const {
    return std::ranges::contains(listed_, number, &ListedDevice::number);
  }
  [[nodiscard]] std::string name_of(std::uint64_t number) const {
    const auto found = std::ranges::find(listed_, number, &ListedDevice::number);
    return found == listed_.end() ? std::string{} : found->name;
  }

  DmControl control_;
  std::vector<ListedDevice> listed_;
  std::string_view vg_id_;
  std::set<std::uint64_t> seen_;
  std::vector<std::string> resumed_;
};

// Returns all devices on which the device depends, directly or indirectly.
Result<std::vector<std::uint64_t>> all_below(DmControl& control, dev_t device) {
  ASSIGN_OR_RETURN(auto below, control.dependencies(device));
  for (std::size_t i = 0; i < below.size(); ++i) {
    ASSIGN_OR_RETURN(const auto further, control.dependencies(below[i]));
    below.insert(below.end(), further.begin(), further.end());
  }
  return below;
}

}  // namespace

Result<std::vector<std::string>> resume_volumes(std::string_view vg_name, std::string_view vg_id,
                                                const std::set<std::string, std::less<>>& volumes) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  ASSIGN_OR_RETURN(auto listed, control.list());
  Resumer resumer{std::move(control), std::move(listed), vg_id};
  for (const std::string& volume : volumes) {
    const std::string mapped = model::dm_device_name(vg_name, volume);
    for (const ListedDevice& device : resumer.listed())
      if (is_device_of(device.name, mapped)) RETURN_IF_ERROR(resumer.visit(device.number));
  }
  std::vector<std::string> resumed = std::move(resumer).resumed();
  for (const std::string& volume : volumes) {
    ASSIGN_OR_RETURN(const auto mapping, CryptMapping::find(vg_name, volume));
    if (!mapping || !mapping->state().suspended || !mapping->state().live_table) continue;
    RETURN_IF_ERROR(mapping->resume());
    resumed.push_back(model::mapping_name(vg_name, volume));
  }
  return resumed;
}

Result<std::vector<GroupDevice>> list_group_devices(std::string_view vg_id) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  ASSIGN_OR_RETURN(const auto all, control.list());
  std::vector<GroupDevice> devices;
  for (const ListedDevice& listed : all) {
    ASSIGN_OR_RETURN(const auto info, control.info(listed.number));
    const auto volume = info ? parse_device_uuid(info->uuid, vg_id) : std::nullopt;
    if (!volume) continue;
    ASSIGN_OR_RETURN(const auto below, control.dependencies(listed.number));
    devices.push_back({.listed = listed, .info = *info, .volume = *volume, .below = below});
  }
  return devices;
}

Status remove_devices(std::vector<GroupDevice> devices) {
  const auto in_use = [](const GroupDevice& device) {
    return fail(Code::kFailedPrecondition,
                "a process, a mount or another device keeps /dev/mapper/{} open",
                device.listed.name);
  };
  for (const GroupDevice& device : devices) {
    const auto may_use_it = [&device](const GroupDevice& other) {
      return other.info.state.inactive_table ||
             std::ranges::contains(other.below, device.listed.number);
    };
    if (device.info.state.open_count > std::ranges::count_if(devices, may_use_it))
      return in_use(device);
  }
  ASSIGN_OR_RETURN(const auto control, DmControl::open());
  // An inactive table also holds devices open, so `below` does not determine the order.
  while (!devices.empty()) {
    std::vector<GroupDevice> open;
    for (const GroupDevice& device : devices) {
      ASSIGN_OR_RETURN(const auto removed, control.remove(device.info.uuid));
      if (!removed) open.push_back(device);
    }
    if (open.size() == devices.size()) return in_use(open.front());
    devices = std::move(open);
  }
  return {};
}

Status delete_from_pool(const GroupDevice& thin) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  // The table of a thin target without an external origin is "POOL_DEVICE ID".
  ASSIGN_OR_RETURN(const auto table, control.table(thin.listed.number));
  if (thin.below.size() != 1 || std::ranges::count(table, ' ') != 1)
    return fail(Code::kInternal, "{} has the unexpected table \"{}\"", thin.listed.name, table);
  RETURN_IF_ERROR(remove_devices({thin}));
  return control.send_message(thin.below.front(), "delete" + table.substr(table.find(' ')));
}

Result<bool> is_closed(dev_t volume) {
  ASSIGN_OR_RETURN(const auto control, DmControl::open());
  ASSIGN_OR_RETURN(const auto own, control.info(volume));
  if (!own || own->state.open_count == 0) return true;
  ASSIGN_OR_RETURN(const auto above, control.info(holder_or_self(volume)));
  return own->state.open_count == 1 && above && above->uuid.starts_with("CRYPT-") &&
         above->state.open_count == 0;
}

Result<bool> is_connected(dev_t volume) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  ASSIGN_OR_RETURN(const auto below, all_below(control, volume));
  return !below.empty() && std::ranges::none_of(below, has_left);
}

Result<bool> is_in_unwritable_pool(dev_t volume) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  ASSIGN_OR_RETURN(const auto below, all_below(control, volume));
  for (const std::uint64_t number : below) {
    ASSIGN_OR_RETURN(const auto info, control.info(number));
    if (!info || !info->uuid.ends_with("-tpool")) continue;
    ASSIGN_OR_RETURN(const auto status, control.status(number));
    ASSIGN_OR_RETURN(const auto pool, parse_thin_pool_status(status));
    if (pool.out_of_data_space || pool.read_only || pool.failed) return true;
  }
  return false;
}

}  // namespace lvmd::devmapper
