// The LUKS2 header of an encrypted volume, through libcryptsetup [P-CRYPT-2 to P-CRYPT-4]. The
// header is untrusted input: a restore or a disk can supply any bytes.
#pragma once

#include <libcryptsetup.h>
#include <sys/resource.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lib/base/unique_c.hpp"
#include "lvmd/mounts/mounter/volume.hpp"

namespace lvmd::mounts::mounter {

// While an object exists, the process can allocate only 12 MiB more, whatever the header requests.
// The caller must hold the lock of the volume, which must outlive the object. Not thread-safe.
class LuksHeader {
 public:
  explicit LuksHeader(const OpenVolume& volume);
  LuksHeader(const LuksHeader&) = delete;
  LuksHeader& operator=(const LuksHeader&) = delete;
  ~LuksHeader();

  // Reads the header and writes nothing. Returns FailedPrecondition if it is missing or damaged, or
  // has other parameters than format() uses.
  [[nodiscard]] Status load();

  // Instead of load(): replaces any header with a new one, and creates the mapping `name`.
  [[nodiscard]] Status format_and_activate(const std::string& name, std::string_view passphrase);

  // Returns the keyslot that the passphrase opens, and creates the mapping `name` unless that is
  // empty. Returns FailedPrecondition (WRONG_PASSPHRASE) if it opens none.
  [[nodiscard]] Result<int> activate(const std::string& name, std::string_view passphrase);

  // Adds the new passphrase before it removes the old one, so one of them always works. Returns
  // FailedPrecondition (WRONG_PASSPHRASE) if the old one opens no keyslot.
  [[nodiscard]] Status change_passphrase(std::string_view old_passphrase,
                                         std::string_view new_passphrase);

 private:
  [[nodiscard]] Status initialize();
  [[nodiscard]] bool is_acceptable(int keyslot) const;
  // Converts a result of the library.
  [[nodiscard]] Status check(int result, std::string_view action) const;

  const OpenVolume& volume_;
  UniqueC<crypt_device, &crypt_free> device_;
  // The last error message of the library.
  std::string message_;
  std::optional<rlimit> previous_limit_;
  std::optional<rlimit> previous_cpu_limit_;
};

}  // namespace lvmd::mounts::mounter
