// Controls the mapping of an encrypted volume: the dm-crypt device above its LV [P-CRYPT-2].
// Only resize() reads the table of a mapping, which contains the key.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/lvm/devmapper/dm_control.hpp"

namespace lvmd::devmapper {

// Not thread-safe.
class CryptMapping {
 public:
  // Returns nullopt if the volume has no mapping.
  [[nodiscard]] static Result<std::optional<CryptMapping>> find(std::string_view volume_group,
                                                                std::string_view volume);

  // The state at the time of find().
  [[nodiscard]] const model::DeviceState& state() const { return info_.state; }

  // See DmControl. Both can block on the device.
  [[nodiscard]] Status resume() const { return control_.resume(number_); }
  [[nodiscard]] Status resize(model::Bytes size, bool read_only) const {
    return control_.resize(number_, size, read_only);
  }

  // Removes the mapping, and so the key from the kernel. Returns false if it stays open for 2 s.
  // The kernel does not count a mount of the device node, so the caller must check for those.
  [[nodiscard]] Result<bool> remove() const;

 private:
  CryptMapping(DmControl control, std::uint64_t number, DeviceInfo info)
      : control_(std::move(control)), number_(number), info_(std::move(info)) {}

  DmControl control_;
  std::uint64_t number_;
  DeviceInfo info_;
};

}  // namespace lvmd::devmapper
