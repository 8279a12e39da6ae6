#include "lvmd/transfers/record/record_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <functional>
#include <string>
#include <system_error>

#include "lib/base/files.hpp"

namespace lvmd::transfers {
namespace {

namespace fs = std::filesystem;

struct flock whole_file() {
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  return lock;
}

}  // namespace

Result<RecordLock> RecordLock::try_lock(const fs::path& directory, const TransferKey& key) {
  RETURN_IF_ERROR(check_key(key));
  const fs::path path = directory / lock_name(key);
  for (;;) {
    UniqueFd fd{::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0640)};
    if (!fd) return fail_errno(errno, path.string());
    struct stat status{};
    if (::stat(directory.c_str(), &status) != 0) return fail_errno(errno, directory.string());
    if (::fchown(fd.get(), static_cast<uid_t>(-1), status.st_gid) != 0 ||
        ::fchmod(fd.get(), 0640) != 0)
      return fail_errno(errno, path.string());
    struct flock lock = whole_file();
    if (::fcntl(fd.get(), F_OFD_SETLK, &lock) != 0) {
      if (errno != EAGAIN && errno != EACCES) return fail_errno(errno, path.string());
      return fail(Code::kFailedPrecondition,
                  "another process is running the {} with id \"{}\" and has locked {}",
                  operation_name(key.operation), key.id, path.string());
    }
    // Removing a record also unlinks its lock file, and a lock on an unlinked file has no effect.
    if (is_same_file(fd.get(), path)) return RecordLock{std::move(fd)};
  }
}

Result<bool> is_locked(const fs::path& directory, const TransferKey& key) {
  RETURN_IF_ERROR(check_key(key));
  const fs::path path = directory / lock_name(key);
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)};
  if (!fd && errno == ENOENT) return false;
  if (!fd) return fail_errno(errno, path.string());
  struct flock lock = whole_file();
  if (::fcntl(fd.get(), F_OFD_GETLK, &lock) != 0) return fail_errno(errno, path.string());
  return lock.l_type != F_UNLCK;
}

bool is_live(const std::filesystem::path& directory, const internal::TransferRecord& record,
             Time now, std::chrono::seconds start_timeout) {
  const v1::Transfer& transfer = record.transfer();
  if (has_ended(transfer.phase())) return false;
  const auto locked = is_locked(directory, key_of(record));
  if (!locked || *locked) return true;
  const auto age = now - from_timestamp(transfer.start_time());
  // The age is negative if the clock was set back. The same timeout applies in that direction.
  return transfer.phase() == v1::PHASE_PENDING && age > -start_timeout && age < start_timeout;
}

namespace {

namespace fs = std::filesystem;

// This name cannot collide: records do not begin with a dot, and locks end in ".lock".
fs::path unfinished(const fs::path& directory, const TransferKey& key) {
  return directory / fmt::format(".{}.new", record_name(key));
}

// Everyone who may read the directory may read its files.
Status set_group_and_mode(int fd, const fs::path& directory, const fs::path& path) {
  struct stat status{};
  if (::stat(directory.c_str(), &status) != 0) return fail_errno(errno, directory.string());
  if (::fchown(fd, static_cast<uid_t>(-1), status.st_gid) != 0 || ::fchmod(fd, 0640) != 0)
    return fail_errno(errno, path.string());
  return {};
}

Status remove_file(const fs::path& path) {
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return {};
  return fail_errno(errno, path.string());
}

}  // namespace

Result<internal::TransferRecord> read_record(const fs::path& directory, const TransferKey& key) {
  RETURN_IF_ERROR(check_key(key));
  const fs::path path = directory / record_name(key);
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW)};
  if (!fd && errno == ENOENT)
    return fail(Code::kNotFound, "there is no {} with id \"{}\"", operation_name(key.operation),
                key.id);
  if (!fd) return fail_errno(errno, path.string());
  ASSIGN_OR_RETURN(const auto bytes, read_all(fd.get(), path.string()));
  auto record = from_bytes(bytes, key);
  if (!record) return fail(Code::kInternal, "{}: {}", path.string(), record.error().message);
  return record;
}

Status write_record(const fs::path& directory, const internal::TransferRecord& record) {
  ASSIGN_OR_RETURN(const auto bytes, to_bytes(record));
  const TransferKey key = key_of(record);
  const fs::path temporary = unfinished(directory, key);
  const fs::path path = directory / record_name(key);
  const UniqueFd fd{
      ::open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0640)};
  if (!fd) return fail_errno(errno, temporary.string());
  RETURN_IF_ERROR(set_group_and_mode(fd.get(), directory, temporary));
  RETURN_IF_ERROR(write_all(fd.get(), bytes, temporary.string()));
  if (::rename(temporary.c_str(), path.c_str()) != 0) return fail_errno(errno, path.string());
  return {};
}

Status remove_record(const fs::path& directory, const TransferKey& key) {
  RETURN_IF_ERROR(check_key(key));
  for (const fs::path& path :
       {directory / record_name(key), unfinished(directory, key), directory / lock_name(key)})
    RETURN_IF_ERROR(remove_file(path));
  return {};
}

Result<std::vector<ListedRecord>> list_records(const fs::path& directory) {
  std::vector<ListedRecord> records;
  std::error_code error;
  fs::directory_iterator entry{directory, error};
  if (error == std::errc::no_such_file_or_directory) return records;
  for (; !error && entry != fs::directory_iterator{}; entry.increment(error)) {
    const auto key = key_of_record(entry->path().filename().string());
    if (!key) continue;
    auto record = read_record(directory, *key);
    // The record was removed after the directory entry was read.
    if (!record && record.error().code == Code::kNotFound) continue;
    records.emplace_back(*key, std::move(record));
  }
  if (error) return fail(Code::kInternal, "{}: {}", directory.string(), error.message());
  std::ranges::sort(records, {}, &ListedRecord::first);
  return records;
}

Result<bool> record_interruption(const std::filesystem::path& directory, const TransferKey& key,
                                 Time now) {
  const auto lock = RecordLock::try_lock(directory, key);
  if (!lock && lock.error().code == Code::kFailedPrecondition) return false;
  RETURN_IF_ERROR(lock);
  ASSIGN_OR_RETURN(auto record, read_record(directory, key));
  if (has_ended(record.transfer().phase())) return false;
  RETURN_IF_ERROR(write_record(directory, as_interrupted(std::move(record), now)));
  return true;
}

std::vector<TransferKey> expired_keys(std::span<const ListedRecord> records, Time now) {
  std::vector<std::pair<Time, TransferKey>> ended;
  for (const auto& [key, record] : records)
    if (record && has_ended(record->transfer().phase()))
      ended.emplace_back(from_timestamp(record->transfer().completion_time()), key);
  std::ranges::sort(ended, std::ranges::greater{});
  std::vector<TransferKey> keys;
  for (std::size_t rank = 0; rank < ended.size(); ++rank)
    if (rank >= kMaxEndedRecords || now - ended[rank].first > kRecordRetention)
      keys.push_back(std::move(ended[rank].second));
  return keys;
}

Status remove_expired(const std::filesystem::path& directory, Time now) {
  ASSIGN_OR_RETURN(const auto records, list_records(directory));
  for (const TransferKey& key : expired_keys(records, now)) {
    // A mover that runs this transfer again holds the lock.
    const auto lock = RecordLock::try_lock(directory, key);
    if (!lock && lock.error().code == Code::kFailedPrecondition) continue;
    RETURN_IF_ERROR(lock);
    const auto record = read_record(directory, key);
    if (!record || !has_ended(record->transfer().phase())) continue;
    RETURN_IF_ERROR(remove_record(directory, key));
  }
  return {};
}

}  // namespace lvmd::transfers
