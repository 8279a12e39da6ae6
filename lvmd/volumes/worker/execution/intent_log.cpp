#include "lvmd/volumes/worker/execution/intent_log.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <iterator>
#include <system_error>

#include "lib/base/files.hpp"
#include "lib/base/state_directory.hpp"

namespace lvmd::volumes::worker {
namespace {

namespace fs = std::filesystem;

Status make_directory(const fs::path& path) {
  if (std::error_code error; !fs::exists(path.parent_path(), error))
    RETURN_IF_ERROR(make_directory(path.parent_path()));
  if (::mkdir(path.c_str(), 0700) == 0) return sync_directory(path.parent_path());
  if (errno == EEXIST) return {};
  return fail_errno(errno, path.string());
}

Status write_whole(const fs::path& path, std::string_view text) {
  return write_durably({.path = path, .temporary = path.parent_path() / kUnfinishedIntent}, text);
}

}  // namespace

Status write_record(const fs::path& file, std::string_view text) {
  RETURN_IF_ERROR(make_directory(file.parent_path()));
  return write_whole(file, text);
}

IntentLog::IntentLog(const fs::path& state_directory, std::string_view volume_group)
    : new_(intents_of_new_volumes(state_directory, volume_group)),
      existing_(intents_of_existing_volumes(state_directory, volume_group)),
      erasures_(erasures_directory(state_directory, volume_group)) {}

Result<IntentLog> IntentLog::open(const fs::path& state_directory, std::string_view volume_group) {
  IntentLog log{state_directory, volume_group};
  for (const fs::path& directory : {log.new_, log.existing_}) {
    RETURN_IF_ERROR(make_directory(directory));
    RETURN_IF_ERROR(log.read(directory));
  }
  return log;
}

Status IntentLog::read(const fs::path& directory) {
  std::error_code error;
  fs::directory_iterator entry{directory, error};
  for (; !error && entry != fs::directory_iterator{}; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name == kUnfinishedIntent) continue;
    auto intent = intent_from_text(read_text(entry->path()));
    const bool in_place = intent && intent->volume == name && path_of(name).empty() &&
                          directory == (intent->hides_volume() ? new_ : existing_);
    if (intent && !in_place)
      intent = fail(Code::kInternal,
                    "the record belongs to another volume, or the volume has two records");
    open_.insert_or_assign(name, std::move(intent));
  }
  if (error) return fail(Code::kInternal, "{}: {}", directory.string(), error.message());
  return {};
}

Status IntentLog::begin(const Intent& intent) {
  const fs::path path = (intent.hides_volume() ? new_ : existing_) / intent.volume;
  RETURN_IF_ERROR(write_whole(path, to_text(intent)));
  open_.insert_or_assign(intent.volume, intent);
  return {};
}

Status IntentLog::end(std::string_view volume) {
  for (const fs::path& directory : {new_, existing_}) {
    const fs::path path = directory / volume;
    if (::unlink(path.c_str()) == 0) {
      RETURN_IF_ERROR(sync_directory(path.parent_path()));
    } else if (errno != ENOENT) {
      return fail_errno(errno, path.string());
    }
  }
  if (const auto found = open_.find(volume); found != open_.end()) open_.erase(found);
  return {};
}

const std::map<std::string, Result<Intent>, std::less<>>& IntentLog::open_intents() {
  std::erase_if(open_, [this](const auto& item) {
    std::error_code error;
    return !fs::exists(path_of(item.first), error) && !error;
  });
  return open_;
}

std::vector<std::string> IntentLog::hidden() const {
  std::vector<std::string> names;
  for (const auto& [name, intent] : open_)
    if (!intent || intent->hides_volume()) names.push_back(name);
  return names;
}

fs::path IntentLog::path_of(std::string_view volume) const {
  const auto found = open_.find(volume);
  if (found == open_.end()) return {};
  // A record that cannot be read may be in either directory.
  const bool present =
      found->second ? !found->second->hides_volume() : fs::exists(existing_ / volume);
  return (present ? existing_ : new_) / volume;
}

}  // namespace lvmd::volumes::worker
