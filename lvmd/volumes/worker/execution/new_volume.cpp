#include "lvmd/volumes/worker/execution/new_volume.hpp"

#include <fmt/format.h>

#include "lvmd/filesystem/content/signatures.hpp"
#include "lvmd/volumes/worker/execution/event_sink.hpp"
#include "lvmd/volumes/worker/execution/volume_node.hpp"
#include "lvmd/volumes/worker/plan/commands.hpp"

namespace lvmd::volumes::worker {

namespace {

// A new thin volume reads as zeros. Writing zeros would allocate space in the pool.
Status expect_blank(const std::string& node) {
  ASSIGN_OR_RETURN(const auto found, filesystem::signatures(node));
  return found.empty() ? Status{} : filesystem::make_blank(node);
}

}  // namespace

std::optional<lvm::LvmCommand> next_step(const model::VolumeGroup& group,
                                         const model::LogicalVolume& lv, const Intent& intent) {
  const std::string path = fmt::format("{}/{}", group.name, lv.name);
  if (intent.creation.access_type == "ro" && lv.writable)
    return lvm::LvmCommand{"lvchange"}.flag("-y").option("-p", "r").operand(path);
  if (!lv.is_active()) return activate_command(path, lv);
  if (lv.size < intent.creation.size)
    return resize_command(group.name, lv.name,
                          {intent.creation.size.value / group.extent_size.value},
                          /*udev_sync=*/true);
  return std::nullopt;
}

Status make_ready(const model::LogicalVolume& lv, const Intent& intent, LvmExecutor& executor) {
  if (!lv.is_active()) return fail(Code::kInternal, "{} is not active", lv.path);
  if (intent.kind == Intent::Kind::kCreate) {
    ASSIGN_OR_RETURN(const auto node, kernel_node(*lv.device));
    const auto step = executor.report_step("blkid", lv.name, kProbeTimeout);
    RETURN_IF_ERROR(lv.role == model::LvRole::kThin ? expect_blank(node)
                                                    : filesystem::make_blank(node));
  }
  await_removals(lv, executor);
  const VolumeLinks links = links_of(executor.volume_group(), lv.name);
  RETURN_IF_ERROR(make_links(links, *lv.device));
  if (intent.kind == Intent::Kind::kCreate && lv.role != model::LvRole::kThin)
    executor.scan_later(lv);
  return {};
}

}  // namespace lvmd::volumes::worker
