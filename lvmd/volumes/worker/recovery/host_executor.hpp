// The RecoveryExecutor that uses LVM and device-mapper.
#pragma once

#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/execution/group_reader.hpp"
#include "lvmd/volumes/worker/execution/lvm_executor.hpp"
#include "lvmd/volumes/worker/recovery/executor.hpp"

namespace lvmd::volumes::worker {

// The arguments of the constructor must outlive the object.
class HostExecutor final : public RecoveryExecutor {
 public:
  HostExecutor(GroupReader& reader, LvmExecutor& lvm, WorkerEventSink& events)
      : reader_(reader), lvm_(lvm), events_(events) {}

  [[nodiscard]] const std::string& volume_group() const override { return lvm_.volume_group(); }
  model::VgState read() override { return reader_.read(); }
  Status run(const lvm::LvmCommand& command) override { return lvm_.run(command); }
  bool resume(const std::string& vg_id, const Names& volumes) override;
  bool is_device_too_small(const model::LogicalVolume& lv) override;
  Status check_device_size(const model::LogicalVolume& lv) override;
  Status check_unused(const model::VolumeGroup& group, const model::LogicalVolume& lv) override;
  Status make_ready(const model::LogicalVolume& lv, const Intent& intent) override;
  void remove_links(const model::LogicalVolume& lv) override;
  Status remove_stale_devices(const model::VolumeGroup& group, const Intent& intent) override;
  Status undo_partial_activation(const model::VolumeGroup& group, const model::LogicalVolume& lv,
                                 bool is_new) override;
  Status undo_snapshot_message(const model::VolumeGroup& group,
                               const model::LogicalVolume& lv) override;
  Status undo_thick_snapshot(const model::VolumeGroup& group, const std::string& name,
                             const std::string& source) override;
  Status undo_cache_attachment(const model::VolumeGroup& group, const std::string& name,
                               const model::LogicalVolume& cache) override;

 private:
  GroupReader& reader_;
  LvmExecutor& lvm_;
  WorkerEventSink& events_;
};

}  // namespace lvmd::volumes::worker
