// Hides all devices but the given ones from an LVM command, also those that appear while it runs.
// What the host's filters or devices file reject stays rejected.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "lvmd/base/result.hpp"
#include "lvmd/state/device_stack.hpp"

namespace lvmd::state {

// The destructor removes the temporary files.
class HiddenDevices {
 public:
  // `configuration`: the output of `lvmconfig --type full devices`. `unresponsive`: names below
  // /dev ("sdb", "dm-3"). Reads no device. Internal if LVM's configuration cannot be copied.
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
  [[nodiscard]] Status copy_configuration(const std::string& devices_file, const std::string& text);

  std::string settings_;
  std::vector<std::string> environment_;
  // The folder with the copy of LVM's configuration. Empty: not needed.
  std::filesystem::path directory_;
};

// The value of `key` in lvmconfig's output; empty if there is none. Pure.
[[nodiscard]] std::string setting_in(const std::string& configuration, std::string_view key);
[[nodiscard]] std::string without_quotes(std::string text);

// True if LVM's `filter`, a value in lvmconfig's output, accepts a device with these names. An
// invalid filter accepts nothing. Pure.
[[nodiscard]] bool filter_accepts(const std::string& filter, const std::vector<std::string>& names);

// The devices file `text` without the entries that could match a virtual device other than
// `devices`. With `search`, an entry by name follows its PV to the one of `devices` on which udev
// has found it.
[[nodiscard]] std::string devices_file_of(const std::string& text,
                                          const std::vector<HostDevice>& devices, bool search);

// The devices file `text` without the entries of devices with one of the `paths`, or one of the
// `ids` (IDNAME). Pure.
[[nodiscard]] std::string devices_file_without(const std::string& text,
                                               const std::vector<std::string>& paths,
                                               const std::vector<std::string>& ids);

}  // namespace lvmd::state
