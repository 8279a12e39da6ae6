// Reads the state of one volume group (VG) from LVM's on-disk metadata and from device-mapper.
//
// If a thin pool's transaction ID differs between the two, LVM may have committed in between, so
// the reader reads the metadata again. For an LV layout that it cannot parse, it uses the output of
// `lvm fullreport` (the report) and logs this once. It writes nothing to the VG.
#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/lvm/metadata/metadata_reader.hpp"
#include "lvmd/lvm/metadata/volume_group_metadata.hpp"
#include "lvmd/model/vg_devices.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::state {

// Combines the metadata with the device-mapper state. The LVs in the result are sorted by name and
// include internal LVs. Ignores devices that have no LV in the metadata.
[[nodiscard]] model::VolumeGroup assemble(const metadata::VolumeGroupMetadata& metadata,
                                          const model::VgDevices& devices);

// Returns the UUID under which Fault::kNotActivated is recorded. A repair replaces the pool's
// metadata LV, and so ends that fault.
[[nodiscard]] std::string metadata_uuid(const model::VolumeGroup& group,
                                        const model::LogicalVolume& pool);

// The timeout for `lvm fullreport`.
inline constexpr std::chrono::seconds kReportTimeout{30};

// Not thread-safe.
class VgReader {
 public:
  // `lvm_path` is the lvm binary for the fallback. One reader per VG should use
  // CopyPolicy::kVerifyAll to detect damaged copies of the metadata. Readers that need low latency
  // use kReadOne.
  VgReader(std::string volume_group, std::string lvm_path,
           metadata::CopyPolicy copies = metadata::CopyPolicy::kReadOne);

  // Reads the VG from the devices in `access`. If that fails, the UUID differs or an array is
  // outdated, the result contains Unavailable. Fast while the metadata is unchanged. Calls
  // `before_report` before it falls back to `lvm fullreport`, which can block for kReportTimeout.
  [[nodiscard]] model::VgState read(const model::VgAccess& access,
                                    const std::function<void()>& before_report = {});

  // Like read(), for the command with which a person chooses the side of an array [P-COND-8].
  [[nodiscard]] model::VgState read_even_if_outdated(
      const model::VgAccess& access, const std::function<void()>& before_report = {});

  // Makes the next read() verify all copies of the metadata. Call it after a write to the PVs.
  void request_copy_verification() { metadata_.request_verification(); }

  // Call it if LVM no longer finds the VG. If its former devices `before` now hold another VG, the
  // VG was probably renamed. The function then appends to `error` how to undo the rename.
  void add_rename_hint(const model::VgAccess& before, Error& error);

  // Returns true if the last read() found no device for some PV. The caller should query LVM again.
  [[nodiscard]] bool devices_incomplete() const { return devices_incomplete_; }

  // Returns true if the last read() skipped a path that now refers to a different device. The
  // caller must query LVM for the devices again before it runs an LVM command.
  [[nodiscard]] bool devices_replaced() const { return devices_replaced_; }

  // Returns true if `lvm fullreport` failed during the last read(). The VG itself may be intact.
  [[nodiscard]] bool report_failed() const { return report_failed_; }

 private:
  [[nodiscard]] Result<model::VolumeGroup> read_group(const model::VgAccess& access,
                                                      const std::function<void()>& before_report);
  [[nodiscard]] Result<model::VolumeGroup> read_from_metadata(const model::VgAccess& access,
                                                              metadata::MetadataPtr metadata);
  [[nodiscard]] Result<model::VolumeGroup> read_report(const model::VgAccess& access,
                                                       const Error& cause);
  // Adds the state of pools, RAID volumes and mirrors that the report does not contain.
  [[nodiscard]] Status add_kernel_state(model::VolumeGroup& group);

  std::string volume_group_;
  std::string lvm_path_;
  metadata::MetadataReader metadata_;
  devmapper::DeviceMapper device_mapper_;
  bool devices_incomplete_ = false;
  bool devices_replaced_ = false;
  bool report_failed_ = false;
  bool report_logged_ = false;
};

// Reads a volume group whose disks are all missing from LVM's last backup of its metadata.
[[nodiscard]] Result<model::VolumeGroup> read_backup(const std::string& directory,
                                                     const std::string& volume_group);

}  // namespace lvmd::state
