#include "lvmd/mounts/mounter/luks.hpp"

#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <system_error>

#include "lib/base/attributes.hpp"
#include "lib/base/failpoint.hpp"
#include "lib/base/reason.hpp"

namespace lvmd::mounts::mounter {
namespace {

constexpr std::uint64_t kHeaderSectors = kLuksHeaderBytes / 512;
constexpr std::size_t kKeyBytes = 64;
constexpr int kMaxSectorBytes = 4096;
constexpr std::string_view kCipher = "aes-xts-plain64";
constexpr std::uint64_t kMetadataBytes = 16U << 10U;
// Enough for eight passphrases.
constexpr std::uint64_t kKeyslotBytes = 2U << 20U;
// Argon2 would take memory from the pods. The count is OWASP's recommendation for this hash.
constexpr crypt_pbkdf_type kPbkdf{.type = CRYPT_KDF_PBKDF2,
                                  .hash = "sha512",
                                  .time_ms = 0,
                                  .iterations = 210'000,
                                  .max_memory_kb = 0,
                                  .parallel_threads = 0,
                                  .flags = CRYPT_PBKDF_NO_BENCHMARK};
// Above what cryptsetup chooses on a fast host.
constexpr std::uint32_t kMaxIterations = 10'000'000;
constexpr rlim_t kMaxLibraryBytes = 12U << 20U;
constexpr rlim_t kMaxCpuSeconds = 120;

std::uint32_t activation_flags(const OpenVolume& volume) {
  // Without discards, a thin pool would never get blocks back.
  return CRYPT_ACTIVATE_ALLOW_DISCARDS | CRYPT_ACTIVATE_PRIVATE | CRYPT_ACTIVATE_IGNORE_PERSISTENT |
         (volume.read_only ? CRYPT_ACTIVATE_READONLY : 0U);
}

}  // namespace

LuksHeader::LuksHeader(const OpenVolume& volume) : volume_(volume) {
  // Without its own locking, the library neither repairs a header while it reads it, nor resumes a
  // reencryption. A key in the kernel's keyring would make each expansion need the passphrase.
  crypt_metadata_locking(nullptr, 0);
  crypt_volume_key_keyring(nullptr, 0);
  const auto remember = [](int level, const char* text, void* message) {
    const std::string_view line{text};
    if (level == CRYPT_LOG_ERROR)
      *static_cast<std::string*>(message) = line.substr(0, line.find('\n'));
  };
  crypt_set_log_callback(nullptr, remember, &message_);

  // The library does not show the iteration count of the header's digest.
  if (rlimit cpu{}; ::getrlimit(RLIMIT_CPU, &cpu) == 0) {
    previous_cpu_limit_ = cpu;
    cpu.rlim_cur = std::min(cpu.rlim_cur, kMaxCpuSeconds);
    ::setrlimit(RLIMIT_CPU, &cpu);
  }

  // The sixth field is the size of the data segment, in pages.
  std::ifstream sizes{"/proc/self/statm"};
  rlim_t pages = 0;
  for (int field = 0; field < 6; ++field) sizes >> pages;
  rlimit limit{};
  if (!sizes || ::getrlimit(RLIMIT_DATA, &limit) != 0) return;
  previous_limit_ = limit;
  limit.rlim_cur =
      std::min(limit.rlim_cur, pages * static_cast<rlim_t>(::getpagesize()) + kMaxLibraryBytes);
  ::setrlimit(RLIMIT_DATA, &limit);
}

LuksHeader::~LuksHeader() {
  device_.reset();
  crypt_set_log_callback(nullptr, nullptr, nullptr);
  if (previous_limit_) ::setrlimit(RLIMIT_DATA, &*previous_limit_);
  if (previous_cpu_limit_) ::setrlimit(RLIMIT_CPU, &*previous_cpu_limit_);
}

Status LuksHeader::check(int result, std::string_view action) const {
  if (result >= 0) return {};
  return fail(Code::kInternal, "cannot {} encrypted volume {}: {}", action, volume_.name,
              message_.empty() ? std::generic_category().message(-result) : message_);
}

Status LuksHeader::initialize() {
  crypt_device* device = nullptr;
  const int result = crypt_init(&device, volume_.path.c_str());
  device_.reset(device);
  return check(result, "open");
}

Status LuksHeader::load() {
  RETURN_IF_ERROR(initialize());
  crypt_device* const device = device_.get();
  if (crypt_load(device, CRYPT_LUKS2, nullptr) < 0)
    return fail(Code::kFailedPrecondition,
                "the LUKS2 header of encrypted volume {} is missing or damaged, so lvmd does not "
                "use the volume: restore a backup, or the header with `cryptsetup "
                "luksHeaderRestore {}`",
                volume_.name, volume_.path)
        .because(reason::kFileSystemDamaged);
  const char* const cipher = crypt_get_cipher(device);
  const char* const mode = crypt_get_cipher_mode(device);
  crypt_params_integrity integrity{};
  const bool has_integrity =
      crypt_get_integrity_info(device, &integrity) == 0 && integrity.integrity != nullptr;
  // The library accepts any key, and so any passphrase, if the digest has an invalid length.
  const std::array<char, kKeyBytes> no_key{};
  const bool accepts_any_key = crypt_volume_key_verify(device, no_key.data(), no_key.size()) >= 0;
  message_.clear();
  if (cipher != nullptr && mode != nullptr && fmt::format("{}-{}", cipher, mode) == kCipher &&
      crypt_get_data_offset(device) == kHeaderSectors &&
      crypt_get_sector_size(device) <= kMaxSectorBytes && !has_integrity && !accepts_any_key)
    return {};
  return fail(
             Code::kFailedPrecondition,
             "lvmd did not write the LUKS2 header of volume {}, and accepts only {} with a valid "
             "digest, sectors of at most 4 KiB and the data at 16 MiB: inspect it with `cryptsetup "
             "luksDump {}`",
             volume_.name, kCipher, volume_.path)
      .because(reason::kOtherContent);
}

// A keyslot without a cipher would open with any passphrase, and yield an attacker's key.
bool LuksHeader::is_acceptable(int keyslot) const {
  const crypt_keyslot_info state = crypt_keyslot_status(device_.get(), keyslot);
  if (state != CRYPT_SLOT_ACTIVE && state != CRYPT_SLOT_ACTIVE_LAST) return false;
  std::size_t key_bytes = 0;
  const char* const cipher = crypt_keyslot_get_encryption(device_.get(), keyslot, &key_bytes);
  crypt_pbkdf_type pbkdf{};
  return cipher != nullptr && cipher == kCipher &&
         crypt_keyslot_get_pbkdf(device_.get(), keyslot, &pbkdf) == 0 && pbkdf.type != nullptr &&
         std::string_view{pbkdf.type} == CRYPT_KDF_PBKDF2 && pbkdf.iterations <= kMaxIterations;
}

Result<int> LuksHeader::activate(const std::string& name, std::string_view passphrase) {
  for (int keyslot = 0; keyslot < crypt_keyslot_max(CRYPT_LUKS2); ++keyslot) {
    if (!is_acceptable(keyslot)) continue;
    const int result = crypt_activate_by_passphrase(
        device_.get(), name.empty() ? nullptr : name.c_str(), keyslot, passphrase.data(),
        passphrase.size(), activation_flags(volume_));
    if (result == -EPERM) continue;
    RETURN_IF_ERROR(check(result, "open"));
    return keyslot;
  }
  return fail(Code::kFailedPrecondition,
              "the passphrase does not open encrypted volume {}. A final newline is part of a "
              "passphrase, and a copy has the one that its source had when it was made",
              volume_.name)
      .because(reason::kWrongPassphrase);
}

Status LuksHeader::format_and_activate(const std::string& name, std::string_view passphrase) {
  RETURN_IF_ERROR(initialize());
  crypt_device* const device = device_.get();
  RETURN_IF_ERROR(check(crypt_set_metadata_size(device, kMetadataBytes, kKeyslotBytes), "format"));
  RETURN_IF_ERROR(check(crypt_set_data_offset(device, kHeaderSectors), "format"));
  crypt_params_luks2 parameters{};
  parameters.pbkdf = &kPbkdf;
  // With larger sectors, the mapping would refuse direct IO that a plain volume accepts.
  int sector_bytes = 0;
  if (::ioctl(volume_.fd.get(), BLKSSZGET, &sector_bytes) != 0)
    return fail_errno(errno, "get the sector size of " + volume_.path);
  parameters.sector_size = static_cast<std::uint32_t>(std::min(sector_bytes, kMaxSectorBytes));
  RETURN_IF_ERROR(check(crypt_format(device, CRYPT_LUKS2, "aes", "xts-plain64", nullptr, nullptr,
                                     kKeyBytes, &parameters),
                        "format"));
  failpoint("mounter.header");
  RETURN_IF_ERROR(check(crypt_keyslot_add_by_volume_key(device, CRYPT_ANY_SLOT, nullptr, 0,
                                                        passphrase.data(), passphrase.size()),
                        "format"));
  return check(
      crypt_activate_by_volume_key(device, name.c_str(), nullptr, 0, activation_flags(volume_)),
      "open");
}

Status LuksHeader::change_passphrase(std::string_view old_passphrase,
                                     std::string_view new_passphrase) {
  constexpr std::string_view kAction = "change the passphrase of";
  Result<int> old_keyslot = activate("", old_passphrase);
  const Result<int> new_keyslot = activate("", new_passphrase);
  // HMAC pads its key with zeros, so two passphrases can differ and still open the same keyslot.
  if (old_keyslot && new_keyslot && *old_keyslot == *new_keyslot)
    return fail(Code::kInvalidArgument,
                "new_passphrase is equivalent to old_passphrase: choose another one");
  // Success would hide that the two passphrases were swapped.
  if (new_keyslot && !old_keyslot && old_keyslot.error().reason == reason::kWrongPassphrase)
    return fail(Code::kFailedPrecondition,
                "nothing was changed: the old passphrase does not open encrypted volume {}, and "
                "the new one already does",
                volume_.name)
        .because(reason::kWrongPassphrase);
  if (!new_keyslot) {
    RETURN_IF_ERROR(old_keyslot);
    RETURN_IF_ERROR(check(crypt_set_pbkdf_type(device_.get(), &kPbkdf), kAction));
    RETURN_IF_ERROR(check(crypt_keyslot_add_by_passphrase(
                              device_.get(), CRYPT_ANY_SLOT, old_passphrase.data(),
                              old_passphrase.size(), new_passphrase.data(), new_passphrase.size()),
                          kAction));
    failpoint("mounter.added");
  }
  // Somebody may have added the old passphrase to several keyslots.
  for (; old_keyslot; old_keyslot = activate("", old_passphrase))
    RETURN_IF_ERROR(check(crypt_keyslot_destroy(device_.get(), *old_keyslot), kAction));
  if (old_keyslot.error().reason == reason::kWrongPassphrase) return {};
  return std::unexpected(old_keyslot.error());
}

}  // namespace lvmd::mounts::mounter
