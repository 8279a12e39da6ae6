// Asks LVM which devices belong to a volume group (VG), and reads the VG's state from them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/lvm/state/vg_discovery.hpp"
#include "lvmd/lvm/state/vg_reader.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"

namespace lvmd::volumes::worker {

// Not thread-safe.
class GroupReader {
 public:
  // `lvm` is the command line that runs LVM to find the VG's PVs. `lvm_path` is the binary for `lvm
  // fullreport`.
  GroupReader(std::string volume_group, std::vector<std::string> lvm, std::string lvm_path,
              WorkerEventSink& events);

  // Queries LVM for the VG's devices and system ID (P-STATE-7). Returns Unavailable if LVM cannot
  // use the VG or times out.
  [[nodiscard]] Result<model::VgAccess> refresh_access();
  // Makes the next read() query LVM again, because the host may have changed [P-STATE-16].
  void doubt_access() { is_in_doubt_ = true; }
  // Returns the result of the last refresh_access().
  [[nodiscard]] const Result<model::VgAccess>& access() const { return access_; }

  // Reads the VG, or only its metadata header if nothing has changed. Queries LVM again if the last
  // query failed or a PV is missing.
  [[nodiscard]] model::VgState read();

  // Returns the host's LVM settings as of the last query.
  [[nodiscard]] const state::LvmSettings& settings() const { return discovery_.settings(); }
  // Queries the settings again. Keeps the previous ones if LVM fails.
  [[nodiscard]] Status refresh_settings();
  // Takes LVM's lock on the VG. Returns nullopt if another process holds it.
  [[nodiscard]] Result<std::optional<UniqueFd>> try_lock_vg();

 private:
  std::string volume_group_;
  WorkerEventSink& events_;
  state::VgDiscovery discovery_;
  state::VgReader reader_;
  Result<model::VgAccess> access_;
  bool is_in_doubt_ = false;
  // The result of the last query that succeeded.
  model::VgAccess last_good_access_;
};

}  // namespace lvmd::volumes::worker
