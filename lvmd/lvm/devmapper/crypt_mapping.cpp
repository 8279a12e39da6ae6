#include "lvmd/lvm/devmapper/crypt_mapping.hpp"

#include <chrono>
#include <thread>

#include "lvmd/model/names.hpp"

namespace lvmd::devmapper {

Result<std::optional<CryptMapping>> CryptMapping::find(std::string_view volume_group,
                                                       std::string_view volume) {
  ASSIGN_OR_RETURN(auto control, DmControl::open());
  ASSIGN_OR_RETURN(const auto number, control.number_of(model::mapping_name(volume_group, volume)));
  if (!number) return std::nullopt;
  ASSIGN_OR_RETURN(auto info, control.info(*number));
  if (!info || !info->uuid.starts_with("CRYPT-")) return std::nullopt;
  return CryptMapping{std::move(control), *number, *std::move(info)};
}

Result<bool> CryptMapping::remove() const {
  // udev opens a device briefly after a change.
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds{2};
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds{50})) {
    auto removed = control_.remove(info_.uuid);
    if (!removed || *removed || std::chrono::steady_clock::now() >= end) return removed;
  }
}

}  // namespace lvmd::devmapper
