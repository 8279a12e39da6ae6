// Everything that Recovery reads from, or does to, a volume group (VG) and the kernel.
#pragma once

#include <set>
#include <string>

#include "lvmd/lvm/command/lvm_command.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/plan/intent.hpp"

namespace lvmd::volumes::worker {

// HostExecutor acts on the host, and unit tests have a model that crashes at each step. Except for
// run(), all functions are idempotent. None is thread-safe.
class RecoveryExecutor {
 public:
  using Names = std::set<std::string, std::less<>>;

  RecoveryExecutor() = default;
  RecoveryExecutor(const RecoveryExecutor&) = delete;
  RecoveryExecutor& operator=(const RecoveryExecutor&) = delete;
  virtual ~RecoveryExecutor() = default;

  [[nodiscard]] virtual const std::string& volume_group() const = 0;
  // Returns "<vg>/<volume>".
  [[nodiscard]] std::string path(const std::string& volume) const {
    return volume_group() + "/" + volume;
  }

  [[nodiscard]] virtual model::VgState read() = 0;
  // See LvmExecutor::run().
  [[nodiscard]] virtual Status run(const lvm::LvmCommand& command) = 0;

  // Resumes the suspended devices of these volumes in the VG with the UUID `vg_id`, and logs a
  // failure. Returns false if another process holds LVM's lock, because it may have suspended them.
  [[nodiscard]] virtual bool resume(const std::string& vg_id, const Names& volumes) = 0;

  // Returns true if the device of the active volume is smaller than LVM's metadata says.
  [[nodiscard]] virtual bool is_device_too_small(const model::LogicalVolume& lv) = 0;

  // The functions of the same names in execution/ describe the rest.
  [[nodiscard]] virtual Status check_device_size(const model::LogicalVolume& lv) = 0;
  [[nodiscard]] virtual Status check_unused(const model::VolumeGroup& group,
                                            const model::LogicalVolume& lv) = 0;
  [[nodiscard]] virtual Status make_ready(const model::LogicalVolume& lv, const Intent& intent) = 0;
  virtual void remove_links(const model::LogicalVolume& lv) = 0;
  [[nodiscard]] virtual Status remove_stale_devices(const model::VolumeGroup& group,
                                                    const Intent& intent) = 0;
  [[nodiscard]] virtual Status undo_partial_activation(const model::VolumeGroup& group,
                                                       const model::LogicalVolume& lv,
                                                       bool is_new) = 0;
  [[nodiscard]] virtual Status undo_snapshot_message(const model::VolumeGroup& group,
                                                     const model::LogicalVolume& lv) = 0;
  [[nodiscard]] virtual Status undo_thick_snapshot(const model::VolumeGroup& group,
                                                   const std::string& name,
                                                   const std::string& source) = 0;
  [[nodiscard]] virtual Status undo_cache_attachment(const model::VolumeGroup& group,
                                                     const std::string& name,
                                                     const model::LogicalVolume& cache) = 0;
};

}  // namespace lvmd::volumes::worker
