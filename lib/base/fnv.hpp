// The 64-bit hash FNV-1a, for names that every version must compute alike. It is not cryptographic.
#pragma once

#include <cstdint>
#include <string_view>

namespace lvmd {

[[nodiscard]] constexpr std::uint64_t fnv1a(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325U;
  constexpr std::uint64_t kPrime = 0x100000001b3U;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * kPrime;
  return hash;
}

}  // namespace lvmd
