#include "lvmd/volumes/worker/execution/group_reader.hpp"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "lib/base/state_directory.hpp"
#include "lvmd/lvm/command/vg_lock.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"

namespace lvmd::volumes::worker {
namespace {

// The query has its own timeout. This margin lets it expire before the step counts as stuck.
constexpr std::chrono::seconds kGrace{5};

}  // namespace

GroupReader::GroupReader(std::string volume_group, std::vector<std::string> lvm,
                         std::string lvm_path, WorkerEventSink& events)
    : volume_group_(std::move(volume_group)),
      events_(events),
      discovery_(volume_group_, std::move(lvm), vg_uuid_file(kStateDirectory, volume_group_)),
      reader_(volume_group_, std::move(lvm_path)),
      access_(fail(Code::kUnavailable, "volume group {} has not been queried yet", volume_group_)) {
}

Result<model::VgAccess> GroupReader::refresh_access() {
  const StepDeadline deadline{events_, fmt::format("vgs {}", volume_group_),
                              discovery_.next_limit() + kGrace};
  is_in_doubt_ = false;
  access_ = discovery_.query(discovery_.next_limit());
  if (access_) {
    last_good_access_ = *access_;
    return access_;
  }
  // After a timeout, a device may hang, so it must not be read.
  if (access_.error().code != Code::kDeadlineExceeded && !last_good_access_.devices.empty())
    reader_.add_rename_hint(last_good_access_, access_.error());
  access_.error().code = Code::kUnavailable;
  return access_;
}

Status GroupReader::refresh_settings() { return discovery_.refresh_settings(); }

Result<std::optional<UniqueFd>> GroupReader::try_lock_vg() {
  RETURN_IF_ERROR(refresh_settings());
  return lvm::try_lock_vg(volume_group_, settings().locking_dir);
}

model::VgState GroupReader::read() {
  if (!access_ || is_in_doubt_) static_cast<void>(refresh_access());
  if (!access_)
    return {.name = volume_group_,
            .observed_at = monotonic_now(),
            .group = std::unexpected(access_.error())};
  model::VgState state = reader_.read(*access_);
  // LVM may use a PV again that was missing at the last query.
  if (!state.group || reader_.devices_incomplete() || reader_.devices_replaced() ||
      !model::check_complete(*state.group)) {
    const auto before = access_;
    if (refresh_access() && access_ != before) state = reader_.read(*access_);
  }
  return state;
}

}  // namespace lvmd::volumes::worker
