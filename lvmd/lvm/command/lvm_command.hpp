// Builds and validates an LVM command line.
//
// lvm2_run(), the entry point of the LVM library, takes one string and splits it at white space and
// quotes. LvmCommand rejects arguments that would be split, and values that would become options.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/result.hpp"

namespace lvmd::lvm {

// The maximum that lvm2_run() accepts, including the command name.
inline constexpr std::size_t kMaxArguments = 63;

// The builder methods never fail. Instead, arguments() and line() report an invalid argument.
class LvmCommand {
 public:
  // `name` must be a trusted constant, for example "lvcreate".
  explicit LvmCommand(std::string_view name) : arguments_{std::string{name}} {}

  // Adds a trusted constant, for example "-y".
  LvmCommand& flag(std::string_view argument);
  // Adds an option with a trusted `name`. `value` may be untrusted, and must not begin with '-'.
  LvmCommand& option(std::string_view name, std::string_view value);
  // Adds an option as one argument, such as "--addtag=value". `value` may begin with any character.
  LvmCommand& assignment(std::string_view name, std::string_view value);
  // Adds a positional argument, such as "vg0/lv1". It may be untrusted and must not begin with '-'.
  LvmCommand& operand(std::string_view value);
  // Adds `--config` with a trusted value, which may contain double quotes.
  LvmCommand& config(std::string_view value);
  // Adds arguments from the configuration file lvmd.yaml. They may begin with '-'.
  LvmCommand& configured(std::span<const std::string> arguments);

  // Restricts LVM to these devices. This overrides the host's filters and devices file, so pass
  // only paths that LVM reported. Has no effect if `paths` is empty or unfit for an LVM filter.
  LvmCommand& only_devices(std::span<const std::string> paths);

  // Stops LVM from waiting for udev to create or remove the LV's symlinks; the caller waits
  // instead. Do not use it if the command writes to a new LV, because LVM would not find the device
  // node.
  LvmCommand& without_udev_sync();
  [[nodiscard]] bool waits_for_udev() const { return waits_for_udev_; }

  // Stops LVM from notifying lvmdbusd(8), which saves a blocking D-Bus call.
  LvmCommand& without_dbus_notification();

  // Runs thin_check with the options that LVM's authors have chosen as the default. It then frees
  // the chunks that a pool was allocating when the host crashed. Without them, thin_check 1.0
  // takes these chunks for damage, and LVM does not activate the pool.
  LvmCommand& freeing_leaked_chunks();

  // Lets LVM load tables in which the extents of missing PVs fail all I/O.
  LvmCommand& in_partial_mode();

  // Overrides thin_pool_autoextend_threshold. LVM creates nothing in a pool that is fuller than
  // that, and derives the low water mark of the pool's table from it.
  LvmCommand& with_pool_threshold(int percent);

  // Leaves dmeventd's monitoring as it is. Only LvmProgram can do that for a single command.
  LvmCommand& without_dmeventd();
  [[nodiscard]] bool contacts_dmeventd() const { return contacts_dmeventd_; }

  // Makes LVM suspend the source of a snapshot without a flush or a freeze, which the caller has
  // done or does not need. Has no effect unless LvmRunner::can_skip_flush().
  LvmCommand& flushed_by_caller();
  [[nodiscard]] bool is_flushed_by_caller() const { return is_flushed_by_caller_; }

  // Makes lvcreate skip zeroing, signature wiping and the wait for udev. The caller must wipe the
  // new LV, which can contain old data. Until then, udev does not scan it (see WithoutUdevScan).
  LvmCommand& wiped_by_caller();
  [[nodiscard]] bool is_wiped_by_caller() const { return wipe_options_.has_value(); }
  // Reverses wiped_by_caller(): LVM wipes the new LV and waits for udev.
  LvmCommand& wiped_by_lvm();

  // Returns a copy with `--noudevsync` added if without_udev_sync() was called.
  [[nodiscard]] LvmCommand with_udev_option() const;

  // Returns the lvm.conf(5) overrides for `--config`, without white space. They turn off waiting
  // for locks and the command log report, turn on monitoring, and apply only_devices() and
  // without_dbus_notification().
  [[nodiscard]] std::string settings() const;
  // Returns the paths from only_devices(), or nothing if LVM is not restricted.
  [[nodiscard]] std::span<const std::string> devices() const { return devices_; }

  // Returns the command name and its last operand, for log and status messages.
  [[nodiscard]] std::string summary() const;

  // Returns the command name and the arguments, valid as long as this object. Returns
  // InvalidArgument if an argument is invalid or if there are more than kMaxArguments.
  [[nodiscard]] Result<std::span<const std::string>> arguments() const;
  // Returns arguments() joined with spaces.
  [[nodiscard]] Result<std::string> line() const;

 private:
  // Where an argument comes from, which determines the characters that it may contain.
  enum class Origin { kLvmd, kCaller, kConfiguration, kSettings };
  void add(std::string_view argument, Origin origin);

  std::vector<std::string> arguments_;
  std::string last_operand_;
  bool waits_for_udev_ = true;
  bool notifies_dbus_ = true;
  bool contacts_dmeventd_ = true;
  bool frees_leaked_chunks_ = false;
  bool is_partial_ = false;
  std::optional<int> pool_threshold_;
  bool is_flushed_by_caller_ = false;
  // The index of the first option that wiped_by_caller() added.
  std::optional<std::size_t> wipe_options_;
  std::vector<std::string> devices_;
  std::string device_settings_;
  std::optional<Error> error_;
};

}  // namespace lvmd::lvm
