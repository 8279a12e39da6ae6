// The client interface of lvmd's TransferService. A transfer is a backup of a volume to a restic
// repository, a restore, or the deletion of a backup. See docs/internals/protocol.md, P-XFER-*.
#pragma once

#include <functional>
#include <string>

#include "lib/api/snapshot_class.hpp"
#include "lib/api/transfer.hpp"
#include "lib/base/result.hpp"
#include "lib/client/volume_service.hpp"

namespace lvmd::client {

// The URL of a repository, and the settings to access it. `settings.location` is not used.
struct RepositoryAccess {
  std::string location;
  LocationSettings settings;
};

struct TransferRequest {
  std::string id{};
  // Not used by a deletion.
  VolumeName volume{};
  RepositoryAccess repository{};
  // The backup to restore. One of the two may be empty. A deletion uses only backup_id.
  std::string snapshot_id{};
  std::string backup_id{};
  // Only for a backup, as in StartBackupRequest.
  std::string source{};
  std::string index_path{};
  std::string index_entry{};
  std::int64_t data_time = 0;
};

// Thread-safe. A failed call returns lvmd's code and message, or Unavailable if lvmd is
// unreachable. Only check() and watch() wait for a transfer, which runs in the background.
class TransferService {
 public:
  TransferService() = default;
  TransferService(const TransferService&) = delete;
  TransferService& operator=(const TransferService&) = delete;
  virtual ~TransferService() = default;

  // Idempotent: returns the existing transfer if it runs or has succeeded. Restarts a failed one.
  [[nodiscard]] virtual Result<Transfer> start(Operation operation,
                                               const TransferRequest& request) = 0;

  // Checks whether the repository is usable and waits for the result. Joins a running check of
  // `id`. If `backup_id` is not empty, also looks for that backup, without reading its data.
  [[nodiscard]] virtual Result<Transfer> check(const std::string& id,
                                               const RepositoryAccess& repository,
                                               const BackupId& backup_id = {}) = 0;

  // Returns NotFound if lvmd does not know the transfer.
  [[nodiscard]] virtual Result<Transfer> get(const TransferName& name) = 0;
  [[nodiscard]] virtual Result<Transfer> cancel(const TransferName& name) = 0;

  // Calls `callback` with the current state of the transfer, and with each change. Returns when the
  // transfer has ended, lvmd has become unavailable, or stop() was called.
  using Callback = std::function<void(const Transfer&)>;
  [[nodiscard]] virtual Status watch(const TransferName& name, const Callback& callback) = 0;

  // Makes all current and future calls return Cancelled. The transfers continue.
  virtual void stop() = 0;
};

}  // namespace lvmd::client
