// Objects and requests for the cases of csi-controller.
#pragma once

#include <string>

#include "csi_controller/service/driver.hpp"
#include "csi_controller/service/placement.hpp"
#include "lib/api/logical_volume.hpp"

namespace lvmd::controller::test {

inline constexpr std::int64_t kGi = std::int64_t{1} << 30;

inline api::LogicalVolume sample_volume(const std::string& name = "pvc-1") {
  api::LogicalVolume object;
  object.key = {.name = name};
  object.uid = "uid-of-" + name;
  object.resource_version = "7";
  object.generation = 1;
  object.creation_timestamp = "2026-01-31T12:00:00Z";
  object.spec = {.name = name, .node_name = "n1", .size = "1Gi", .device_class = "ssd"};
  object.status.volume_id = object.uid;
  object.status.current_size = api::Quantity{kGi};
  object.status.observed_generation = 1;
  return object;
}

inline api::LogicalVolume sample_snapshot(const std::string& name = "snapshot-1",
                                          const std::string& source = "pvc-1") {
  api::LogicalVolume object = sample_volume(name);
  object.spec.source = source;
  object.spec.access_type = "ro";
  return object;
}

// A snapshot whose backup has succeeded.
inline api::LogicalVolume stored_snapshot() {
  api::LogicalVolume object = sample_snapshot();
  object.status.snapshot = {.operation = api::Operation::kBackup,
                            .phase = api::SnapshotPhase::kSucceeded,
                            .repository = "s3:https://store/bucket",
                            .snapshot_id = "abc",
                            .backup_id = object.uid,
                            .version = std::string{api::kBackupFormatVersion}};
  return object;
}

inline csi_v1::VolumeCapability mount_capability(
    const std::string& fs_type = "", csi_v1::VolumeCapability::AccessMode::Mode mode =
                                         csi_v1::VolumeCapability::AccessMode::SINGLE_NODE_WRITER) {
  csi_v1::VolumeCapability capability;
  capability.mutable_mount()->set_fs_type(fs_type);
  capability.mutable_access_mode()->set_mode(mode);
  return capability;
}

inline csi_v1::VolumeCapability block_capability() {
  csi_v1::VolumeCapability capability;
  capability.mutable_block();
  capability.mutable_access_mode()->set_mode(
      csi_v1::VolumeCapability::AccessMode::SINGLE_NODE_WRITER);
  return capability;
}

inline void add_node(google::protobuf::RepeatedPtrField<csi_v1::Topology>& topologies,
                     const std::string& name, const std::string& key = "topology.topolvm.io/node") {
  (*topologies.Add()->mutable_segments())[key] = name;
}

}  // namespace lvmd::controller::test
