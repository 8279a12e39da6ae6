#include "lvmctl/backups/repository.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <thread>

#include "lib/base/attributes.hpp"
#include "lib/base/files.hpp"
#include "lib/base/reason.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/volumes/volumes.hpp"
#include "lvmd/v1/transfer.grpc.pb.h"

namespace lvmd::cli {
namespace {

using TransferStub = v1::TransferService::Stub;

constexpr std::chrono::milliseconds kPollInterval{200};
constexpr std::chrono::seconds kRestartTimeout{60};

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
volatile std::sig_atomic_t interrupted = 0;

Result<std::string> read_option_file(std::string_view option, const std::string& path) {
  const std::string what = fmt::format("cannot read {} {}", option, path);
  const UniqueFd fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
  auto text = fd ? read_all(fd.get(), what) : fail_errno(errno, what);
  if (text) return std::move(*text);
  const bool is_denied = text.error().code == Code::kPermissionDenied;
  return fail(is_denied ? Code::kPermissionDenied : Code::kInvalidArgument, "{}",
              text.error().message);
}

// restic ignores white space around the password in a file.
std::string trimmed(const std::string& text) {
  constexpr std::string_view kSpace = " \t\r\n";
  const std::size_t first = text.find_first_not_of(kSpace);
  if (first == std::string::npos) return {};
  return text.substr(first, text.find_last_not_of(kSpace) - first + 1);
}

Error error_of(const v1::Transfer& transfer) {
  if (transfer.phase() == v1::PHASE_CANCELLED)
    return make_error(Code::kCancelled, "the transfer was cancelled");
  const std::string& cause = transfer.error().reason();
  if (cause == "RepositoryNotFound")
    return make_error(Code::kNotFound, "there is no repository at {}: correct --repository",
                      transfer.repository());
  if (cause == "WrongPassword")
    return make_error(Code::kPermissionDenied,
                      "the password does not open the repository {}: use the one with which it "
                      "was created",
                      transfer.repository());
  if (cause == "AccessDenied" && transfer.repository().starts_with('/') &&
      transfer.operation() == v1::OPERATION_CHECK)
    return make_error(Code::kPermissionDenied,
                      "lvmd reads only a repository that belongs to root: run `chown -R root: {}`",
                      transfer.repository());
  Code code = transfer.error().transient() ? Code::kUnavailable : Code::kFailedPrecondition;
  if (cause == "SectorSize") code = Code::kOutOfRange;
  if (cause == "SnapshotNotFound") code = Code::kNotFound;
  if (cause == "AccessDenied") code = Code::kPermissionDenied;
  return make_error(code, "{}", transfer.error().message());
}

}  // namespace

std::uint64_t usable_bytes(const v1::Backup& backup) {
  return backup.size_bytes() -
         (backup.encrypted() ? std::min(kLuksHeaderBytes, backup.size_bytes()) : 0);
}

bool has_deferred_signal() { return interrupted != 0; }

void defer_signals() {
  struct sigaction action{};
  action.sa_handler = [](int /*signal*/) { interrupted = 1; };
  action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
  for (const int signal : {SIGINT, SIGTERM}) ::sigaction(signal, &action, nullptr);
  for (const int signal : {SIGHUP, SIGPIPE}) static_cast<void>(std::signal(signal, SIG_IGN));
}

Result<RepositoryAccess> read_access(const RepositoryOptions& options) {
  if (options.location.empty())
    return fail(Code::kInvalidArgument,
                "no repository is given: pass --repository, such as "
                "/var/lib/lvmd/repositories/main or s3:https://HOST/BUCKET");
  if (options.location.starts_with("rest:") && options.location.contains('@'))
    return fail(Code::kInvalidArgument,
                "other users can see arguments: put the account into RESTIC_REST_USERNAME and "
                "RESTIC_REST_PASSWORD, and not into the URL");
  RepositoryAccess opened;
  std::string location = options.location;
  while (location.size() > 1 && location.starts_with('/') && location.ends_with('/'))
    location.pop_back();
  opened.repository.set_location(location);
  if (!options.ca_file.empty()) {
    ASSIGN_OR_RETURN(*opened.repository.mutable_ca_certificates(),
                     read_option_file("--cacert", options.ca_file));
  }
  for (const std::string& option : options.options) {
    const std::size_t equals = option.find('=');
    if (equals == std::string::npos)
      return fail(Code::kInvalidArgument, "--option \"{}\" has no value: write NAME=VALUE", option);
    (*opened.repository.mutable_options())[option.substr(0, equals)] = option.substr(equals + 1);
  }
  v1::Credentials& credentials = opened.credentials;
  std::string password = environment("RESTIC_PASSWORD");
  if (!options.password_file.empty()) {
    ASSIGN_OR_RETURN(password, read_option_file("--password-file", options.password_file));
  } else if (password.empty() && ::isatty(STDIN_FILENO) != 0) {
    ASSIGN_OR_RETURN(password, ask_password(fmt::format("Password of {}: ", location)));
    opened.password_was_typed = true;
  }
  credentials.set_password(trimmed(password));
  if (credentials.password().empty())
    return fail(Code::kInvalidArgument,
                "the repository needs a password: pass --password-file with a file that has one");
  if (location.starts_with("s3:")) {
    credentials.set_access_key_id(environment("AWS_ACCESS_KEY_ID"));
    credentials.set_secret_access_key(environment("AWS_SECRET_ACCESS_KEY"));
    credentials.set_session_token(environment("AWS_SESSION_TOKEN"));
    if (credentials.access_key_id().empty() || credentials.secret_access_key().empty())
      return fail(Code::kInvalidArgument,
                  "an S3 repository needs keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
  } else if (location.starts_with("rest:")) {
    credentials.set_rest_user(environment("RESTIC_REST_USERNAME"));
    credentials.set_rest_password(environment("RESTIC_REST_PASSWORD"));
  }
  return opened;
}

Result<Repository> Repository::open(Daemon& daemon, const RepositoryOptions& options) {
  ASSIGN_OR_RETURN(auto access, read_access(options));
  return Repository{daemon, std::move(access)};
}

template <typename Method, typename Request>
Result<v1::Transfer> Repository::run(Method start, Request request, bool shows_progress) {
  *request.mutable_repository() = access_.repository;
  *request.mutable_credentials() = access_.credentials;
  if (request.id().empty()) request.set_id("lvmctl-" + new_uuid());
  for (bool has_waited = false; interrupted == 0; has_waited = true) {
    auto started = daemon_->call<v1::TransferService>(start, request);
    if (started) return wait(*std::move(started), shows_progress);
    const Error& error = started.error();
    const bool is_starting =
        error.reason == reason::kResticUnusable && error.code == Code::kUnavailable;
    if (error.reason != reason::kTooManyTransfers && !is_starting) return started;
    if (!has_waited && !is_starting) note("waiting for other transfers to end");
    std::this_thread::sleep_for(std::chrono::seconds{1});
  }
  return fail(Code::kCancelled, "the transfer was cancelled");
}

Result<v1::Transfer> Repository::wait(v1::Transfer transfer, bool shows_progress) {
  v1::TransferName name;
  name.set_operation(transfer.operation());
  name.set_id(transfer.id());
  ProgressDisplay display;
  auto last_response = std::chrono::steady_clock::now();
  bool is_cancelled = false;
  while (transfer.phase() == v1::PHASE_PENDING || transfer.phase() == v1::PHASE_RUNNING) {
    if (shows_progress && !transfer.step().empty())
      display.update(transfer.step(), transfer.progress().done_bytes(),
                     transfer.progress().total_bytes());
    std::this_thread::sleep_for(kPollInterval);
    const bool cancels = interrupted != 0 && !is_cancelled;
    auto next = daemon_->call<v1::TransferService>(
        cancels ? &TransferStub::Cancel : &TransferStub::Get, name);
    const auto now = std::chrono::steady_clock::now();
    if (next) {
      transfer = *std::move(next);
      last_response = now;
      is_cancelled = is_cancelled || cancels;
    } else if (next.error().code != Code::kUnavailable || now - last_response > kRestartTimeout) {
      return next;
    }
  }
  if (transfer.phase() != v1::PHASE_SUCCEEDED) return std::unexpected(error_of(transfer));
  return transfer;
}

Status Repository::confirm_new_password() {
  if (!access_.password_was_typed) return {};
  const auto backups = list();
  if (backups) return {};
  if (backups.error().code != Code::kNotFound) return std::unexpected(backups.error());
  ASSIGN_OR_RETURN(const auto again, ask_password("The repository is new. Repeat the password: "));
  if (trimmed(again) == access_.credentials.password()) return {};
  return fail(Code::kInvalidArgument, "the two passwords differ: run the command again");
}

Result<std::vector<v1::Backup>> Repository::list(const std::string& id) {
  v1::StartCheckRequest request;
  request.set_backup_id(id);
  request.set_list_backups(true);
  ASSIGN_OR_RETURN(const auto listed,
                   run(&TransferStub::StartCheck, request, /*shows_progress=*/false));
  return std::vector<v1::Backup>{listed.backups().begin(), listed.backups().end()};
}

Result<v1::Backup> Repository::find(const std::string& id) {
  ASSIGN_OR_RETURN(const auto backups, list(id));
  if (!backups.empty() && !id.empty()) return backups.back();
  return fail(Code::kNotFound,
              "there is no backup \"{}\" in {}: `lvmctl backup list` shows the ids", id,
              location());
}

Result<std::vector<v1::Backup>> Repository::select(const std::string& id) {
  if (id.empty()) return list();
  ASSIGN_OR_RETURN(auto backup, find(id));
  return std::vector{std::move(backup)};
}

Status Repository::verify(const std::string& id) {
  v1::StartCheckRequest request;
  request.set_backup_id(id);
  RETURN_IF_ERROR(run(&TransferStub::StartCheck, request, /*shows_progress=*/true));
  return {};
}

Status Repository::remove(const std::string& id) {
  v1::DeleteBackupRequest request;
  request.set_backup_id(id);
  RETURN_IF_ERROR(run(&TransferStub::DeleteBackup, request, /*shows_progress=*/true));
  return {};
}

Result<v1::Transfer> Repository::back_up(v1::StartBackupRequest request) {
  return run(&TransferStub::StartBackup, std::move(request), /*shows_progress=*/true);
}

Result<v1::Transfer> Repository::restore(v1::StartRestoreRequest request) {
  return run(&TransferStub::StartRestore, std::move(request), /*shows_progress=*/true);
}

}  // namespace lvmd::cli
