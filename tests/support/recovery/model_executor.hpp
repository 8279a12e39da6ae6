// A model of LVM and device-mapper for linear and thin volumes, which can crash in the middle of a
// command. tests/node/recovery/test_recovery_model.cpp compares its commands with those of LVM.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "lvmd/volumes/worker/recovery/executor.hpp"

namespace lvmd::volumes::worker::test {

// Thrown in place of the death of the worker.
struct Crash {};

// What outlives the worker. The keys are the UUIDs of LVs.
struct ModelHost {
  model::VolumeGroup group;
  std::map<std::string, std::string> contents{};
  // The devices whose size differs from the metadata, because their new table is not loaded.
  std::map<std::string, model::Bytes> outdated_sizes{};
  // The thin volumes that LVM has committed, but that their pool does not have.
  std::set<std::string> unknown_to_pool{};
  // Another process holds LVM's lock.
  bool is_locked = false;

  // Throws std::out_of_range if there is no such LV.
  model::LogicalVolume& at(const std::string& name);
  // Removes all devices, and activates the volumes as a boot does.
  void reboot();
};

// A command consists of steps, such as a commit or the load of a table, and each step is atomic.
class ModelExecutor final : public RecoveryExecutor {
 public:
  using Group = model::VolumeGroup;
  using Volume = model::LogicalVolume;

  // If `steps` is set, the executor throws Crash after that many steps.
  explicit ModelExecutor(ModelHost& host, std::optional<int> steps = std::nullopt)
      : host_(host), steps_left_(steps) {}

  [[nodiscard]] const std::string& volume_group() const override { return host_.group.name; }
  model::VgState read() override { return {volume_group(), {}, host_.group}; }
  Status run(const lvm::LvmCommand& command) override;
  bool resume(const std::string& vg_id, const Names& volumes) override;
  bool is_device_too_small(const Volume& lv) override;
  Status check_device_size(const Volume& lv) override;
  Status check_unused(const Group& group, const Volume& lv) override;
  Status make_ready(const Volume& lv, const Intent& intent) override;

  // The model has no links, no sub-LVs and no devices without an LV. tests/node/recovery has them.
  void remove_links(const Volume& /*lv*/) override {}
  Status remove_stale_devices(const Group& /*group*/, const Intent& /*intent*/) override {
    return {};
  }
  Status undo_partial_activation(const Group& /*group*/, const Volume& /*lv*/,
                                 bool /*is_new*/) override {
    return {};
  }
  Status undo_snapshot_message(const Group& /*group*/, const Volume& /*lv*/) override { return {}; }
  Status undo_thick_snapshot(const Group& /*group*/, const std::string& /*name*/,
                             const std::string& /*source*/) override {
    return {};
  }
  Status undo_cache_attachment(const Group& /*group*/, const std::string& /*name*/,
                               const Volume& /*cache*/) override {
    return {};
  }

  // Counts one step.
  void end_step();

 private:
  struct Arguments;

  Status lvcreate(const Arguments& arguments);
  Status lvchange(const Arguments& arguments);
  Status lvresize(const Arguments& arguments);
  Status lvrename(const Arguments& arguments);
  Status lvremove(const Arguments& arguments);
  Status activate(Volume& lv);
  Status deactivate(Volume& lv);
  void set_suspended(Volume& lv, bool suspended);
  void commit();

  ModelHost& host_;
  std::optional<int> steps_left_;
};

}  // namespace lvmd::volumes::worker::test
