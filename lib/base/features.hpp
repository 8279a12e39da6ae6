// The optional features of volumes. An older lvmd would ignore a request for one, so lvmd lists the
// features that it has, and clients refuse the others [P-FEATURE-1].
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace lvmd::feature {

inline constexpr std::string_view kEncryption = "encryption";
inline constexpr std::string_view kIoLimits = "io-limits";
inline constexpr std::string_view kMkfsOptions = "mkfs-options";
inline constexpr std::array kAll{kEncryption, kIoLimits, kMkfsOptions};

// The only format of encrypted volumes, as tags and objects name it.
inline constexpr std::string_view kLuks2 = "luks2";
// The LV of an encrypted volume is this much larger than the volume [P-CRYPT-1].
inline constexpr std::uint64_t kLuksHeaderBytes = std::uint64_t{16} << 20U;

}  // namespace lvmd::feature
