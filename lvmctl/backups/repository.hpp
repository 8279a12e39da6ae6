// A repository of backups, which lvmctl reaches through the transfers of lvmd.
#pragma once

#include <string>
#include <vector>

#include "lvmctl/host/daemon.hpp"
#include "lvmd/v1/transfer.pb.h"

namespace lvmd::cli {

// The size of the volume, without the header of an encrypted one.
[[nodiscard]] std::uint64_t usable_bytes(const v1::Backup& backup);

// From this call on, SIGINT and SIGTERM cancel the running transfer instead of ending the process,
// and SIGHUP and SIGPIPE are ignored, so that the caller can clean up. A second signal ends it.
void defer_signals();
// Whether such a signal has arrived.
[[nodiscard]] bool has_deferred_signal();

struct RepositoryOptions {
  std::string location;
  std::string password_file;
  std::string ca_file;
  // Each is NAME=VALUE.
  std::vector<std::string> options;
};

struct RepositoryAccess {
  v1::Repository repository;
  v1::Credentials credentials;
  bool password_was_typed = false;
};

// Collects the credentials from files, the environment or the terminal.
[[nodiscard]] Result<RepositoryAccess> read_access(const RepositoryOptions& options);

// Each method starts a transfer, shows its progress and waits for its end, also across a restart of
// lvmd. It returns the reason of a failed transfer, and Cancelled after a signal. Not thread-safe.
class Repository {
 public:
  // `daemon` must outlive the result.
  [[nodiscard]] static Result<Repository> open(Daemon& daemon, const RepositoryOptions& options);

  [[nodiscard]] const std::string& location() const { return access_.repository.location(); }

  // If the password was typed and the repository does not exist yet, asks for it again: nobody
  // could read the backups after a typing error.
  [[nodiscard]] Status confirm_new_password();

  // All backups, oldest first, or those with the id. Returns NotFound if there is no repository.
  [[nodiscard]] Result<std::vector<v1::Backup>> list(const std::string& id = "");
  // Returns NotFound if there is no such backup.
  [[nodiscard]] Result<v1::Backup> find(const std::string& id);
  // Like list() if `id` is empty, and otherwise like find().
  [[nodiscard]] Result<std::vector<v1::Backup>> select(const std::string& id);
  // Reads all data of the backup.
  [[nodiscard]] Status verify(const std::string& id);
  [[nodiscard]] Status remove(const std::string& id);

  // These two add the repository and the credentials to the request.
  [[nodiscard]] Result<v1::Transfer> back_up(v1::StartBackupRequest request);
  [[nodiscard]] Result<v1::Transfer> restore(v1::StartRestoreRequest request);

 private:
  Repository(Daemon& daemon, RepositoryAccess access)
      : daemon_(&daemon), access_(std::move(access)) {}

  template <typename Method, typename Request>
  [[nodiscard]] Result<v1::Transfer> run(Method start, Request request, bool shows_progress);
  [[nodiscard]] Result<v1::Transfer> wait(v1::Transfer transfer, bool shows_progress);

  Daemon* daemon_;
  RepositoryAccess access_;
};

}  // namespace lvmd::cli
