// Builds the configuration that hides all but the given devices from an LVM command, including
// devices that appear while it runs. The host's filters and devices file still apply.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/state/device_stack.hpp"

namespace lvmd::state {

// The destructor removes the temporary files.
class HiddenDevices {
 public:
  // Hides everything but `devices`. `configuration` is the output of `lvmconfig --type full
  // devices`. `unresponsive` lists the kernel names of hung devices. Reads no device. Returns
  // Internal if it cannot copy LVM's configuration.
  [[nodiscard]] static Result<HiddenDevices> all_but(const std::vector<HostDevice>& devices,
                                                     const std::vector<std::string>& unresponsive,
                                                     const std::string& configuration);
  HiddenDevices(const HiddenDevices&) = delete;
  HiddenDevices& operator=(const HiddenDevices&) = delete;
  HiddenDevices(HiddenDevices&&) noexcept = default;
  HiddenDevices& operator=(HiddenDevices&&) = delete;
  ~HiddenDevices();

  // Settings to be appended to the value of --config.
  [[nodiscard]] const std::string& settings() const { return settings_; }
  // Environment variables "NAME=value" for the command.
  [[nodiscard]] const std::vector<std::string>& environment() const { return environment_; }

 private:
  HiddenDevices() = default;
  [[nodiscard]] Status copy_configuration(const std::string& file_name, const std::string& text);

  std::string settings_;
  std::vector<std::string> environment_;
  // The temporary copy of LVM's configuration directory. Empty if the host uses no devices file.
  std::filesystem::path directory_;
};

// Returns the path of the host's devices file, or nullopt if LVM uses none.
[[nodiscard]] std::optional<std::filesystem::path> devices_file(const std::string& configuration);

// Describes the devices of tenants that LVM reads with the host's configuration alone: the kinds
// that it would read in future, or else the paths of present ones. The arguments are those of
// HiddenDevices::all_but(). Reads no device.
[[nodiscard]] std::vector<std::string> exposed_devices(const std::vector<HostDevice>& devices,
                                                       const std::vector<std::string>& unresponsive,
                                                       const std::string& configuration);

// Returns the value of `key` in lvmconfig's output, or an empty string if the key is missing.
[[nodiscard]] std::string setting_in(const std::string& configuration, std::string_view key);
[[nodiscard]] std::string without_quotes(std::string text);

// Returns true if the LVM device `filter`, as lvmconfig prints it, accepts a device with these
// paths. An invalid filter accepts nothing.
[[nodiscard]] bool filter_accepts(const std::string& filter, const std::vector<std::string>& names);

// Returns LVM's devices file `text` without the entries that could match a virtual device (such as
// loop or MD) outside `devices`. If `search` is true, also points each IDTYPE=devname entry to the
// device on which udev found its PV.
[[nodiscard]] std::string restrict_devices_file(const std::string& text,
                                                const std::vector<HostDevice>& devices,
                                                bool search);

// Returns the devices file `text` without the entries that match one of `paths` or `ids` (IDNAME).
[[nodiscard]] std::string devices_file_without(const std::string& text,
                                               const std::vector<std::string>& paths,
                                               const std::vector<std::string>& ids);

}  // namespace lvmd::state
