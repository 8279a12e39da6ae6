// Reads the committed metadata of one volume group (VG) directly from its PVs.
//
// The reader writes nothing, takes no lock and runs no LVM command. This is safe because LVM
// commits a change by rewriting one header sector in each metadata area. A text that matches the
// checksum in its header is therefore always complete.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/result.hpp"
#include "lvmd/lvm/metadata/device_scan.hpp"
#include "lvmd/lvm/metadata/reading.hpp"
#include "lvmd/lvm/metadata/volume_group_metadata.hpp"

namespace lvmd::metadata {

// Sets `partial` on each LV that depends on a missing PV, visiting the LVs in the same order as
// LVM. The caller must already have set `missing` on the PVs. Returns Unimplemented if the LVs are
// stacked too deeply.
[[nodiscard]] Status mark_partial(VolumeGroupMetadata& group);

// The reader returns the same object while the VG is unchanged, so callers can compare pointers.
using MetadataPtr = std::shared_ptr<const VolumeGroupMetadata>;

// Use one reader per volume group. Not thread-safe.
class MetadataReader {
 public:
  explicit MetadataReader(std::string vg_name, CopyPolicy copies = CopyPolicy::kReadOne)
      : vg_name_(std::move(vg_name)), copy_policy_(copies) {}

  // Returns the intact metadata with the highest seqno on `devices`, which may include PVs of other
  // VGs. Returns the cached result if no label or header has changed since the last call.
  // `system_id` is the VG's system ID, if LVM accepts it on this host (lvmsystemid(7)).
  //
  // Returns Unavailable if the metadata is missing, unreadable or keeps changing, if two VGs have
  // this name, if two devices have the same PV UUID, or if this host may not use the VG. Returns
  // Unimplemented if the caller must read the VG from `lvm fullreport` instead.
  [[nodiscard]] Result<MetadataPtr> read(std::span<const std::string> devices,
                                         std::string_view system_id = {});

  // Makes the next read() verify all copies of the metadata, even if no header has changed. Call it
  // after a write to the devices. Has no effect with CopyPolicy::kReadOne.
  void request_verification() { must_verify_ = copy_policy_ == CopyPolicy::kVerifyAll; }

  // Returns the free space and the damage of the metadata areas at the last successful read().
  [[nodiscard]] model::MetadataCopies copies() const;

  // Returns the name of another VG that the last read() found on the devices, or an empty string.
  [[nodiscard]] const std::string& other_group() const { return other_group_; }

  // Returns how many metadata texts the reader has parsed, for tests and metrics.
  [[nodiscard]] std::uint64_t parse_count() const { return parse_count_; }

 private:
  [[nodiscard]] Result<MetadataPtr> parse_newest(const MetadataTexts& reading,
                                                 std::string_view system_id);

  std::string vg_name_;
  CopyPolicy copy_policy_;
  bool must_verify_ = false;
  std::uint64_t parse_count_ = 0;
  // The cached result and its inputs.
  Scan last_scan_;
  std::string last_system_id_;
  std::optional<Result<MetadataPtr>> cached_result_;
  // From the last read(): the keys of the newest and of all metadata texts, and error messages.
  TextKey newest_;
  std::vector<TextKey> keys_;
  std::vector<std::string> damaged_texts_;
  std::string other_group_;
};

}  // namespace lvmd::metadata
