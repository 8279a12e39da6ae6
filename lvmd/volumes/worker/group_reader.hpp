// Reads the state of the worker's group from the devices that LVM's query returned.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "lvmd/base/result.hpp"
#include "lvmd/base/unique_fd.hpp"
#include "lvmd/model/volume_group.hpp"
#include "lvmd/state/vg_discovery.hpp"
#include "lvmd/state/vg_reader.hpp"
#include "lvmd/volumes/worker/event_sink.hpp"

namespace lvmd::volumes::worker {

// One thread.
class GroupReader {
 public:
  // `lvm`: the command that runs the lvm program, as for VgDiscovery. `lvm_path`: the lvm program,
  // for its report.
  GroupReader(std::string volume_group, std::vector<std::string> lvm, std::string lvm_path,
              WorkerEventSink& events);

  // Queries LVM for the group's devices and system ID (P-STATE-7). Unavailable if LVM cannot use
  // the group or does not answer in time.
  [[nodiscard]] Result<model::VgAccess> refresh_access();
  // The result of the last query.
  [[nodiscard]] const Result<model::VgAccess>& access() const { return access_; }

  // Reads the group; reads only the metadata's header if nothing has changed. Queries LVM again if
  // the last query failed or a PV is missing.
  [[nodiscard]] model::VgState read();

  // The host's settings at the last query.
  [[nodiscard]] const state::LvmSettings& settings() const { return discovery_.settings(); }
  // Asks LVM for its settings again. Keeps the previous ones if LVM fails.
  [[nodiscard]] Status refresh_settings();
  // As lvm::take_vg_lock(), in the directory that LVM uses now.
  [[nodiscard]] Result<std::optional<UniqueFd>> take_lock();

 private:
  std::string volume_group_;
  WorkerEventSink& events_;
  state::VgDiscovery discovery_;
  state::VgReader reader_;
  Result<model::VgAccess> access_;
  // The result of the last query that succeeded.
  model::VgAccess access_before_;
};

}  // namespace lvmd::volumes::worker
