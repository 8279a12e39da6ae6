// A sequence with each kind of change, for the volume group `vg0` with the thin pool `pool0`.
#pragma once

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"
#include "lvmd/volumes/worker/plan/plan.hpp"
#include "lvmd/volumes/worker/plan/revert.hpp"

namespace lvmd::volumes::worker::test {

// The classes "thick" and "thin".
inline model::ClassCatalog two_classes(model::Erase erase = model::Erase::kNone,
                                       std::chrono::hours keep = {}) {
  model::DeviceClass thick;
  thick.name = "thick";
  thick.volume_group = "vg0";
  thick.spare = {0};
  thick.erase = erase;
  thick.keep_removed = keep;
  model::DeviceClass thin = thick;
  thin.name = "thin";
  thin.thin_pool = {.name = "pool0", .overprovision_ratio = 10.0};
  model::ClassCatalog catalog;
  catalog.device_classes = {thick, thin};
  return catalog;
}

struct Change {
  std::string name;
  std::function<Result<Plan>(const model::VolumeGroup&)> plan;
};

// Each change needs the result of those before it.
inline std::vector<Change> all_changes() {
  using Group = model::VolumeGroup;
  const auto size = [](std::uint64_t mib) { return model::Bytes{mib << 20U}; };
  const auto with = [](auto planner, const auto& request,
                       const model::ClassCatalog& classes = two_classes()) {
    return [=](const Group& group) { return planner(group, classes, request); };
  };
  const auto undelete = [](const Group& group) {
    const auto kept = std::ranges::find_if(group.logical_volumes, model::is_kept);
    return plan_undelete(group, two_classes(), {.id = kept->id, .name = "b"});
  };
  const auto discarding = two_classes(model::Erase::kDiscard);
  const auto keeping = two_classes(model::Erase::kZero, std::chrono::hours{24});
  return {
      {"create thick", with(plan_create, CreateRequest{"a", "thick", "", {}, size(8)})},
      {"create thin", with(plan_create, CreateRequest{"t", "thin", "", {}, size(8)})},
      {"snapshot", with(plan_snapshot, SnapshotRequest{"s", "thin", "t", "ro", {}, {}})},
      {"larger clone", with(plan_snapshot, SnapshotRequest{"c", "thin", "t", "rw", {}, size(16)})},
      {"expand thick", with(plan_resize, ResizeRequest{"a", "thick", size(16)})},
      {"expand thin", with(plan_resize, ResizeRequest{"t", "thin", size(16)})},
      {"revert", with(plan_revert, RevertRequest{"t", "thin", "s", "2026-01-01T00:00:00Z"})},
      {"revert with an erasure",
       with(plan_revert, RevertRequest{"t", "thin", "s", "2026-01-02T00:00:00Z"}, discarding)},
      {"keep", with(plan_remove, RemoveRequest{"a", "thick"}, keeping)},
      {"undelete", undelete},
      {"remove with an erasure", with(plan_remove, RemoveRequest{"b", "thick"}, discarding)},
      {"remove", with(plan_remove, RemoveRequest{"c", "thin"})},
  };
}

}  // namespace lvmd::volumes::worker::test
