// The main loop of lvmd-observer, the process that monitors one volume group (VG) and sends its
// state to lvmd-server. The loop reads the VG after a write to a PV (inotify) or a device-mapper
// uevent. Some changes cause no event, so every 5 s it also reads the start of each PV (P-STATE-8)
// and polls the status of thin pools, RAID volumes and mirrors. The only thing that it changes
// is the reserved chunks of pools.
//
// Before each step that waits for a disk or for LVM, the loop reports the step to the server. The
// server can then name the step if the observer hangs.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "internal/control.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/ipc/channel.hpp"
#include "lvmd/ipc/state_stream.hpp"
#include "lvmd/lvm/devmapper/device_mapper.hpp"
#include "lvmd/lvm/devmapper/pv_watch.hpp"
#include "lvmd/lvm/devmapper/uevent_listener.hpp"
#include "lvmd/lvm/state/vg_discovery.hpp"
#include "lvmd/volumes/observer/disk_sizes.hpp"
#include "lvmd/volumes/observer/group_search.hpp"
#include "lvmd/volumes/observer/observation.hpp"
#include "lvmd/volumes/observer/reserved_chunks.hpp"

namespace lvmd::volumes::observer {

class ObserverLoop {
 public:
  ObserverLoop(const internal::ObserverSetup& setup, model::ClassCatalog catalog,
               ipc::Channel control, ipc::Channel server, devmapper::UeventListener uevents,
               devmapper::PvWatch pv_watch);

  // Runs until the supervisor or the server closes its channel. Returns an error if the first
  // message cannot be sent or poll(2) fails. Call it only once.
  [[nodiscard]] Status run();

 private:
  [[nodiscard]] Status wait_for_events();
  void on_control();
  void on_server();
  void on_pv_written();
  void on_uevents();
  // Returns true if the event may change which devices LVM finds for the VG.
  [[nodiscard]] bool affects_devices(const devmapper::BlockEvent& event);
  // Returns true if the device may have become, or may no longer be, a duplicate of a PV.
  [[nodiscard]] bool affects_duplicates(const devmapper::BlockEvent& event);
  // Runs all work that is due, and sends the state if it has changed.
  void work();
  void discover();
  void query_monitoring();
  // Reads the first 4 KiB of each PV.
  void probe();
  // Reads the md arrays and their members, also while the VG is unavailable for an outdated one.
  void probe_arrays();
  void check_reserved_chunks(Clock::time_point now);
  void push(model::VgState state);
  void watch_candidates(std::span<const devmapper::BlockEvent> events);
  void watch_devices();
  [[nodiscard]] int timeout() const;

  // Reports a step to the server while the guard exists. Also reports slow steps to the supervisor.
  class StepGuard;
  void send_to_server(const internal::ObserverEvent& event);
  void send_to_supervisor(const internal::ChildEvent& event);

  model::ClassCatalog catalog_;
  ipc::Channel control_;
  ipc::Channel server_;
  ipc::StateWriter states_;
  devmapper::UeventListener uevents_;
  devmapper::PvWatch pv_watch_;
  std::vector<std::string> lvm_;
  state::VgDiscovery discovery_;
  Observation observation_;
  GroupSearch search_;
  // The devices to watch while the VG is absent: its former PVs and each device that had a uevent.
  // uevents are not enough, because udevd misses writes to a device while it handles its event.
  std::set<std::string> candidates_;
  DiskSizes disk_sizes_;
  devmapper::DeviceMapper device_mapper_;
  ReservedChunks reserved_chunks_;
  Clock::time_point last_check_;
  // PVs that the last probe() could not read.
  std::vector<std::string> unreadable_;
  // What the last probe_arrays() has found below each PV.
  std::map<std::string, std::vector<model::Array>> arrays_;
  // /proc/mdstat, which reports a failed member at once. A later record would miss more writes.
  UniqueFd md_events_;
  // When to return free heap memory to the kernel.
  std::optional<Clock::time_point> trim_due_;
  bool stopping_ = false;
};

}  // namespace lvmd::volumes::observer
