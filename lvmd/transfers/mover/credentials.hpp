// Passes repository credentials to restic in anonymous files (memfd), and keeps them out of
// messages [P-XFER-5, P-XFER-12].
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "internal/transfer.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"

namespace lvmd::transfers::mover {

// Removes secrets from log and error messages. Immutable, and therefore thread-safe.
class Redactor {
 public:
  // Redacts each value of the credentials, also in its percent-encoded form.
  explicit Redactor(const v1::Credentials& credentials);

  // Replaces each secret with *** and truncates the text to 1,000 bytes. The result is one line of
  // valid UTF-8: control characters become spaces, and invalid bytes become '?'.
  [[nodiscard]] std::string operator()(std::string_view text) const;

 private:
  void add(std::string_view secret);

  // Sorted by descending length, because one secret may be part of another.
  std::vector<std::string> secrets_;
};

// Percent-encodes every byte except letters, digits, '-', '.', '_' and '~', for use in a URL.
[[nodiscard]] std::string percent_encoded(std::string_view text);

// Returns `location`. For a restic REST server, inserts the user and password, if any, in the URL.
[[nodiscard]] std::string repository_url(std::string_view location,
                                         const v1::Credentials& credentials);

// Returns an AWS credentials file with a default profile, or "" if there is no access key.
[[nodiscard]] std::string aws_credentials_file(const v1::Credentials& credentials);

// Owns the anonymous files. restic inherits descriptors() and opens them through /proc/self/fd, so
// each open starts at offset 0.
class SecretFiles {
 public:
  // `location` is the repository as restic sees it: for a local one, its path in the sandbox.
  // Returns InvalidArgument if the location or the password is empty.
  [[nodiscard]] static Result<SecretFiles> make(std::string_view location,
                                                const v1::Repository& repository,
                                                const v1::Credentials& credentials);

  // The `location` of make().
  [[nodiscard]] const std::string& location() const { return location_; }
  // These return paths such as "/proc/self/fd/7", or nullopt if the file is not needed.
  [[nodiscard]] std::string repository_file() const { return path(*repository_); }
  [[nodiscard]] std::string password_file() const { return path(*password_); }
  [[nodiscard]] std::optional<std::string> aws_file() const;
  [[nodiscard]] std::optional<std::string> certificate_file() const;
  [[nodiscard]] std::vector<int> descriptors() const;

 private:
  [[nodiscard]] static std::string path(const UniqueFd& fd);

  std::string location_;
  std::optional<UniqueFd> repository_;
  std::optional<UniqueFd> password_;
  std::optional<UniqueFd> aws_;
  std::optional<UniqueFd> certificates_;
};

}  // namespace lvmd::transfers::mover
