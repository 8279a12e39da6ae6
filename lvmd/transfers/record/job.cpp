#include "lvmd/transfers/record/job.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "lvmd/model/names.hpp"
#include "lvmd/transfers/record/location.hpp"
#include "lvmd/transfers/record/record_name.hpp"

namespace lvmd::transfers {
namespace {

constexpr int kMaxCertificates = 1 << 20;
constexpr std::size_t kMaxSecret = 8192;
constexpr std::size_t kSnapshotIdLength = 64;

Status check_device(const internal::VolumeDevice& device) {
  RETURN_IF_ERROR(model::check_lv_name("volume_group", device.volume_group()));
  return model::check_lv_name("name", device.name());
}

Status check_repository(const v1::Repository& repository) {
  RETURN_IF_ERROR(check_location("repository.location", repository.location()));
  if (repository.ca_certificates().size() > kMaxCertificates)
    return fail(Code::kInvalidArgument, "repository.ca_certificates has more than {} bytes",
                kMaxCertificates);
  for (const auto& [name, value] : repository.options())
    RETURN_IF_ERROR(check_option("repository.options", name, value));
  return {};
}

// Each secret becomes one line of a file that restic reads. Errors never contain the value.
Status check_line(std::string_view field, std::string_view value) {
  if (value.size() > kMaxSecret)
    return fail(Code::kInvalidArgument, "{} has more than {} bytes", field, kMaxSecret);
  if (std::ranges::any_of(value, [](char c) { return c == '\n' || c == '\r' || c == '\0'; }))
    return fail(Code::kInvalidArgument, "{} contains a line break", field);
  return {};
}

// Checks a value for the AWS credentials file, where it is enclosed in backticks.
Status check_key_value(std::string_view field, std::string_view value) {
  RETURN_IF_ERROR(check_line(field, value));
  const auto is_plain = [](char c) { return c > ' ' && c < '\x7f' && c != '`' && c != '%'; };
  if (!std::ranges::all_of(value, is_plain))
    return fail(Code::kInvalidArgument,
                "{} contains a space, '%', '`', a control character or a non-ASCII character",
                field);
  return {};
}

Status check_credentials(const v1::Credentials& credentials, std::string_view location) {
  if (credentials.password().empty())
    return fail(Code::kInvalidArgument, "credentials.password is empty");
  // restic trims whitespace at both ends of the password file.
  if (credentials.password().front() == ' ' || credentials.password().back() == ' ' ||
      credentials.password().front() == '\t' || credentials.password().back() == '\t')
    return fail(Code::kInvalidArgument, "credentials.password begins or ends with whitespace");
  const std::array<std::pair<std::string_view, const std::string*>, 3> lines{
      {{"credentials.password", &credentials.password()},
       {"credentials.rest_user", &credentials.rest_user()},
       {"credentials.rest_password", &credentials.rest_password()}}};
  for (const auto& [field, value] : lines) RETURN_IF_ERROR(check_line(field, *value));
  const std::array<std::pair<std::string_view, const std::string*>, 3> keys{
      {{"credentials.access_key_id", &credentials.access_key_id()},
       {"credentials.secret_access_key", &credentials.secret_access_key()},
       {"credentials.session_token", &credentials.session_token()}}};
  for (const auto& [field, value] : keys) RETURN_IF_ERROR(check_key_value(field, *value));
  // Without keys restic would request the host's own keys from the cloud's metadata service.
  if (location.starts_with("s3:") &&
      (credentials.access_key_id().empty() || credentials.secret_access_key().empty()))
    return fail(Code::kInvalidArgument,
                "credentials.access_key_id and credentials.secret_access_key are required for an "
                "S3 repository");
  return {};
}

Status check_stream(const v1::Stream& stream) {
  constexpr std::uint64_t kUnit = 64U << 10U;
  constexpr std::uint64_t kLargestSize = std::uint64_t{1} << 62U;
  constexpr std::uint64_t kLargestAlignment = std::uint64_t{1} << 32U;
  const auto invalid = [](std::string_view field, std::uint64_t value) {
    return fail(Code::kInvalidArgument, "stream.{} {} is not valid", field, value);
  };
  const std::uint64_t size = stream.size_bytes();
  if (size == 0 || size % 512 != 0 || size > kLargestSize) return invalid("size_bytes", size);
  if (stream.alignment() == 0 || stream.alignment() % kUnit != 0 ||
      stream.alignment() > kLargestAlignment)
    return invalid("alignment", stream.alignment());
  if (stream.position() > 2 * size || stream.position() % size % kUnit != 0)
    return invalid("position", stream.position());
  if (!v1::Stream::Check_IsValid(stream.check()))
    return invalid("check", static_cast<std::uint32_t>(stream.check()));
  return stream.base().empty() ? Status{} : model::check_lv_name("stream.base", stream.base());
}

// Both values become tags, which restic reads like a line of CSV.
Status check_index(const internal::MoverJob& job) {
  // [P-XFER-33]
  constexpr std::size_t kMaxEntry = 16000;
  const auto is_plain = [](char c) { return c > ' ' && c < '\x7f' && c != ',' && c != '"'; };
  const std::string& path = job.index_path();
  const std::string& location = job.repository().location();
  if (path.empty()) return {};
  if (!std::ranges::all_of(path, is_plain) || !location.ends_with("/" + path) ||
      !check_location("", location.substr(0, location.size() - path.size()) + "index"))
    return fail(Code::kInvalidArgument,
                "index_path must be the end of repository.location, after a slash");
  if (job.index_entry().size() > kMaxEntry || !std::ranges::all_of(job.index_entry(), is_plain))
    return fail(Code::kInvalidArgument,
                "index_entry must have at most {} printable ASCII characters other than spaces, "
                "commas and quotes",
                kMaxEntry);
  return {};
}

bool is_snapshot_id(std::string_view id) {
  return id.size() >= 8 && id.size() <= kSnapshotIdLength && std::ranges::all_of(id, [](char c) {
           return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
         });
}

Status check_restore(const internal::MoverJob& job) {
  if (!internal::RestoreState_IsValid(job.restore_state()))
    return fail(Code::kInvalidArgument, "the restore state {} is unknown",
                static_cast<int>(job.restore_state()));
  if (job.snapshot_id().empty() == job.backup_id().empty())
    return fail(Code::kInvalidArgument, "exactly one of snapshot_id and backup_id must be set");
  if (!job.backup_id().empty()) return model::check_transfer_id("backup_id", job.backup_id());
  if (!is_snapshot_id(job.snapshot_id()))
    return fail(Code::kInvalidArgument,
                "snapshot_id \"{}\" is not a restic snapshot id: it must have 8 to {} "
                "lowercase hexadecimal digits",
                job.snapshot_id().substr(0, kSnapshotIdLength), kSnapshotIdLength);
  return {};
}

}  // namespace

bool needs_volume(v1::Operation operation) {
  return operation == v1::OPERATION_BACKUP || operation == v1::OPERATION_RESTORE ||
         is_stream(operation);
}

bool obeys_limit(const internal::MoverJob& job) {
  return !is_stream(job.operation()) ||
         (job.operation() == v1::OPERATION_SEND && !job.has_base() && !job.sealed());
}

Status check_settings(const internal::MoverSettings& settings) {
  for (const std::string* path :
       {&settings.restic_path(), &settings.record_directory(), &settings.cache_directory()})
    if (!path->starts_with('/'))
      return fail(Code::kInvalidArgument, "settings: \"{}\" is not an absolute path", *path);
  for (const std::string& root : settings.local_roots())
    if (!root.starts_with('/') || root.size() < 2)
      return fail(Code::kInvalidArgument,
                  "settings.local_roots: \"{}\" is not an absolute path below /", root);
  if (settings.stall_seconds() == 0)
    return fail(Code::kInvalidArgument, "settings.stall_seconds is 0");
  return {};
}

Status check_job(const internal::MoverJob& job) {
  RETURN_IF_ERROR(check_key({.operation = job.operation(), .id = job.id()}));
  if (needs_volume(job.operation())) RETURN_IF_ERROR(check_device(job.device()));
  if (is_stream(job.operation())) return check_stream(job.stream());
  if (!v1::Mode_IsValid(job.mode()))
    return fail(Code::kInvalidArgument, "mode {} is unknown", static_cast<int>(job.mode()));
  RETURN_IF_ERROR(check_repository(job.repository()));
  if (!job.schedule().empty())
    RETURN_IF_ERROR(model::check_transfer_id("schedule", job.schedule()));
  if (!job.source().empty()) RETURN_IF_ERROR(model::check_lvm_tag("source", job.source()));
  RETURN_IF_ERROR(check_index(job));
  RETURN_IF_ERROR(check_credentials(job.credentials(), job.repository().location()));
  if (job.operation() == v1::OPERATION_RESTORE) RETURN_IF_ERROR(check_restore(job));
  if (job.operation() == v1::OPERATION_DELETE ||
      (job.operation() == v1::OPERATION_CHECK && !job.backup_id().empty()))
    return model::check_transfer_id("backup_id", job.backup_id());
  return {};
}

}  // namespace lvmd::transfers
