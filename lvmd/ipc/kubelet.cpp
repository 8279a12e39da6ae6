#include "lvmd/ipc/kubelet.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "lib/base/reason.hpp"

namespace lvmd::ipc {
namespace {

using Kind = std::pair<filesystem::TargetKind, internal::KubeletTarget::Kind>;

constexpr std::array kKinds{
    Kind{filesystem::TargetKind::kStaging, internal::KubeletTarget::STAGING},
    Kind{filesystem::TargetKind::kBlockStaging, internal::KubeletTarget::BLOCK_STAGING},
    Kind{filesystem::TargetKind::kPodMount, internal::KubeletTarget::POD_MOUNT},
    Kind{filesystem::TargetKind::kPodDevice, internal::KubeletTarget::POD_DEVICE},
};

}  // namespace

internal::KubeletTarget to_proto(const filesystem::KubeletTarget& target) {
  internal::KubeletTarget message;
  for (const auto& [ours, theirs] : kKinds)
    if (ours == target.kind) message.set_kind(theirs);
  message.set_volume(target.volume);
  message.set_pod(target.pod);
  return message;
}

internal::KubeletRoot to_proto(const filesystem::KubeletRoot& root) {
  internal::KubeletRoot message;
  message.set_path(root.path);
  message.set_driver(root.driver);
  message.mutable_extra_mount_options()->Assign(root.extra_mount_options.begin(),
                                                root.extra_mount_options.end());
  return message;
}

Result<filesystem::KubeletTarget> from_proto(const internal::KubeletTarget& target) {
  const auto* const kind = std::ranges::find(kKinds, target.kind(), &Kind::second);
  if (kind == kKinds.end())
    return fail(Code::kInvalidArgument, "a kubelet target path has the unknown kind {}",
                static_cast<int>(target.kind()))
        .because(reason::kInvalidTarget);
  filesystem::KubeletTarget ours{
      .kind = kind->first, .volume = target.volume(), .pod = target.pod()};
  RETURN_IF_ERROR(filesystem::check_kubelet_target(ours));
  return ours;
}

filesystem::KubeletRoot from_proto(const internal::KubeletRoot& root) {
  return {.path = root.path(),
          .driver = root.driver(),
          .extra_mount_options = {root.extra_mount_options().begin(),
                                  root.extra_mount_options().end()}};
}

}  // namespace lvmd::ipc
