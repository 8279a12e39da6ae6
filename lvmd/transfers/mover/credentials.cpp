#include "lvmd/transfers/mover/credentials.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <utility>

#include "lib/base/files.hpp"
#include "lib/base/utf8.hpp"

namespace lvmd::transfers::mover {
namespace {

constexpr std::size_t kMaxText = 1000;
constexpr std::string_view kRedacted = "***";

std::string one_line(std::string_view text) {
  std::string line;
  while (!text.empty()) {
    const std::size_t length = character_size(text);
    if (line.size() + std::max<std::size_t>(length, 1) > kMaxText) break;
    const char c = text.front();
    if (length == 0) {
      line += '?';
    } else if (length == 1 && (c < ' ' || c == '\x7f')) {
      if (!line.empty() && line.back() != ' ') line += ' ';
    } else {
      line += text.substr(0, length);
    }
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  while (line.ends_with(' ')) line.pop_back();
  return line;
}

}  // namespace

Redactor::Redactor(const v1::Credentials& credentials) {
  for (const std::string* secret :
       {&credentials.password(), &credentials.access_key_id(), &credentials.secret_access_key(),
        &credentials.session_token(), &credentials.rest_user(), &credentials.rest_password()}) {
    add(*secret);
    add(percent_encoded(*secret));
  }
  std::ranges::sort(secrets_, [](const std::string& left, const std::string& right) {
    return left.size() > right.size();
  });
}

void Redactor::add(std::string_view secret) {
  if (!secret.empty()) secrets_.emplace_back(secret);
}

std::string Redactor::operator()(std::string_view text) const {
  std::string clean{text};
  for (const std::string& secret : secrets_)
    for (std::size_t at = 0; (at = clean.find(secret, at)) != std::string::npos;
         at += kRedacted.size())
      clean.replace(at, secret.size(), kRedacted);
  return one_line(clean);
}

namespace {

Result<UniqueFd> secret_file(std::string_view content) {
  // The name is visible only in /proc and reveals nothing.
  UniqueFd fd{::memfd_create("lvmd", MFD_CLOEXEC | MFD_ALLOW_SEALING)};
  if (!fd) return fail_errno(errno, "memfd_create");
  RETURN_IF_ERROR(write_all(fd.get(), content, "write to a memfd"));
  if (::fcntl(fd.get(), F_ADD_SEALS, F_SEAL_WRITE | F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0)
    return fail_errno(errno, "seal a memfd");
  return fd;
}

}  // namespace

std::string percent_encoded(std::string_view text) {
  std::string encoded;
  for (const char c : text) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                       c == '-' || c == '.' || c == '_' || c == '~';
    if (plain)
      encoded += c;
    else
      encoded += fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return encoded;
}

std::string repository_url(std::string_view location, const v1::Credentials& credentials) {
  constexpr std::string_view kScheme = "://";
  if (!location.starts_with("rest:") || credentials.rest_user().empty())
    return std::string{location};
  const std::size_t host = location.find(kScheme) + kScheme.size();
  return fmt::format("{}{}:{}@{}", location.substr(0, host),
                     percent_encoded(credentials.rest_user()),
                     percent_encoded(credentials.rest_password()), location.substr(host));
}

std::string aws_credentials_file(const v1::Credentials& credentials) {
  if (credentials.access_key_id().empty()) return {};
  // Between backticks no character has a special meaning, not even '#'.
  std::string file =
      fmt::format("[default]\naws_access_key_id = `{}`\naws_secret_access_key = `{}`\n",
                  credentials.access_key_id(), credentials.secret_access_key());
  if (!credentials.session_token().empty())
    file += fmt::format("aws_session_token = `{}`\n", credentials.session_token());
  return file;
}

Result<SecretFiles> SecretFiles::make(std::string_view location, const v1::Repository& repository,
                                      const v1::Credentials& credentials) {
  SecretFiles files;
  files.location_ = location;
  const auto store = [](std::optional<UniqueFd>& into, std::string_view content) -> Status {
    if (content.empty()) return {};
    ASSIGN_OR_RETURN(into, secret_file(content));
    return {};
  };
  RETURN_IF_ERROR(store(files.repository_, repository_url(location, credentials)));
  RETURN_IF_ERROR(store(files.password_, credentials.password()));
  RETURN_IF_ERROR(store(files.aws_, aws_credentials_file(credentials)));
  RETURN_IF_ERROR(store(files.certificates_, repository.ca_certificates()));
  if (!files.repository_ || !files.password_)
    return fail(Code::kInvalidArgument, "the repository location or password is empty");
  return files;
}

std::optional<std::string> SecretFiles::aws_file() const {
  if (!aws_) return std::nullopt;
  return path(*aws_);
}

std::optional<std::string> SecretFiles::certificate_file() const {
  if (!certificates_) return std::nullopt;
  return path(*certificates_);
}

std::vector<int> SecretFiles::descriptors() const {
  std::vector<int> all;
  for (const std::optional<UniqueFd>* file : {&repository_, &password_, &aws_, &certificates_})
    if (*file) all.push_back((*file)->get());
  return all;
}

std::string SecretFiles::path(const UniqueFd& fd) {
  return fmt::format("/proc/self/fd/{}", fd.get());
}

}  // namespace lvmd::transfers::mover
