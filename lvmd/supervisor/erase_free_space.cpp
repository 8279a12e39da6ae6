#include "lvmd/supervisor/erase_free_space.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <thread>

#include "lib/base/files.hpp"
#include "lib/base/parse_number.hpp"
#include "lib/base/state_directory.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/config/config_file.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/supervisor/supervisor.hpp"

namespace lvmd::supervisor {
namespace {

Status check_erases_removals(const std::string& config_path, const std::string& volume_group) {
  ASSIGN_OR_RETURN(const auto parsed, config::load_config(config_path));
  if (!std::ranges::contains(parsed.config.volume_groups(), volume_group))
    return fail(Code::kNotFound, "no device class in {} uses the volume group \"{}\"", config_path,
                volume_group);
  return model::check_erase_is_zero(parsed.config.catalog, volume_group);
}

Status request_erasure(const std::filesystem::path& directory) {
  std::error_code error;
  if (std::filesystem::exists(directory / kFreeSpaceJob, error)) return {};
  std::filesystem::create_directories(directory, error);
  std::filesystem::remove(directory / kFreeSpaceDone, error);
  std::filesystem::remove(directory / kFreeSpaceProgress, error);
  const std::filesystem::path job = directory / kFreeSpaceJob;
  const UniqueFd fd{::open(job.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)};
  // syncfs() also writes the new directories.
  if (!fd || ::syncfs(fd.get()) != 0) return fail_errno(errno, job.string());
  return {};
}

// Returns 0 if the worker is not running.
pid_t pid_of_worker(const std::string& volume_group) {
  const std::string holder = first_line(fmt::format("{}/{}.lock", kRuntimeDirectory, volume_group));
  const pid_t pid = parse_number<pid_t>(holder).value_or(0);
  return pid > 0 && program_name(pid) == "lvmd-worker" ? pid : 0;
}

}  // namespace

Status erase_free_space(const std::string& config_path, const std::string& volume_group) {
  if (::geteuid() != 0) return fail(Code::kPermissionDenied, "only root may erase free space");
  RETURN_IF_ERROR(check_erases_removals(config_path, volume_group));
  const std::filesystem::path directory = erasures_directory(kStateDirectory, volume_group);
  RETURN_IF_ERROR(request_erasure(directory));
  std::error_code error;
  std::string shown;
  pid_t woken = 0;
  while (std::filesystem::exists(directory / kFreeSpaceJob, error)) {
    const pid_t pid = pid_of_worker(volume_group);
    if (pid != 0 && pid != woken) ::kill(pid, kErasureSignal);
    woken = pid;
    std::string progress = first_line(directory / kFreeSpaceProgress);
    if (pid == 0 || (progress.empty() && shown.empty()))
      progress = "waiting for lvmd; if this takes long, run `lvmd health`";
    if (!progress.empty() && progress != shown) {
      fmt::print("{}\n", progress);
      static_cast<void>(std::fflush(stdout));
      shown = progress;
    }
    std::this_thread::sleep_for(std::chrono::seconds{1});
  }
  if (!std::filesystem::exists(directory / kFreeSpaceDone, error))
    return fail(Code::kCancelled, "the erasure was cancelled: its job file in {} was removed",
                directory.string());
  fmt::print("the free space of volume group {} is zeroed\n", volume_group);
  return {};
}

}  // namespace lvmd::supervisor
