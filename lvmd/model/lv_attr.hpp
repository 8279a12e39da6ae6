// Decodes the ten letters of `lvs -o lv_attr`, see lvs(8). No other file reads these letters.
#pragma once

#include <string_view>

namespace lvmd::model {

// A view of the letters, which must outlive it. A missing letter counts as '-'.
class LvAttr {
 public:
  explicit LvAttr(std::string_view letters) : letters_(letters) {}

  [[nodiscard]] bool is_complete() const { return letters_.size() > kSkip; }

  // The temporary mirror that pvmove creates.
  [[nodiscard]] bool is_pvmove() const { return is(kType, "p"); }
  // An image of a RAID volume or of a mirror that has all data.
  [[nodiscard]] bool is_image_in_sync() const { return is(kType, "i"); }
  [[nodiscard]] bool is_origin_of_thick_snapshot() const { return is(kType, "o"); }

  // LVM's metadata permits writes. The device can be read-only nevertheless.
  [[nodiscard]] bool is_writable() const { return !is(kPermission, "r"); }
  [[nodiscard]] bool is_device_read_only() const { return is(kPermission, "rR"); }

  // LVM may put several legs on one disk.
  [[nodiscard]] bool allocates_anywhere() const { return is(kAllocation, "a"); }
  // pvmove is moving extents of the volume. LVM shows that by the capital letter of the policy.
  [[nodiscard]] bool is_locked() const { return is(kAllocation, "ACILN"); }

  [[nodiscard]] bool is_suspended() const { return is(kState, "sSMC"); }
  [[nodiscard]] bool is_invalid_snapshot() const { return is(kState, "IS"); }
  [[nodiscard]] bool lacks_live_table() const { return is(kState, "di"); }
  [[nodiscard]] bool has_only_inactive_table() const { return is(kState, "i"); }
  [[nodiscard]] bool is_open() const { return is(kOpen, "o"); }

  // A thin pool that does not zero new chunks. False if the letter is unknown.
  [[nodiscard]] bool skips_zeroing() const { return letters_.size() > kZero && !is(kZero, "z"); }

  // A PV of the volume is missing.
  [[nodiscard]] bool is_partial() const { return is(kHealth, "p"); }
  // The kernel has marked a leg as failed, although its PV is present.
  [[nodiscard]] bool needs_refresh() const { return is(kHealth, "r"); }

  // Only `lvchange -ay -K` activates the volume.
  [[nodiscard]] bool skips_activation() const { return is(kSkip, "k"); }

 private:
  static constexpr std::size_t kType = 0;
  static constexpr std::size_t kPermission = 1;
  static constexpr std::size_t kAllocation = 2;
  static constexpr std::size_t kState = 4;
  static constexpr std::size_t kOpen = 5;
  static constexpr std::size_t kZero = 7;
  static constexpr std::size_t kHealth = 8;
  static constexpr std::size_t kSkip = 9;

  [[nodiscard]] bool is(std::size_t position, std::string_view any_of) const {
    return position < letters_.size() && any_of.contains(letters_[position]);
  }

  std::string_view letters_;
};

}  // namespace lvmd::model
