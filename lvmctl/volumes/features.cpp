#include "lvmctl/volumes/features.hpp"

#include <fcntl.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "lib/api/quantity.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/volumes/volumes.hpp"
#include "lvmd/v1/mount.grpc.pb.h"
#include "lvmd/v1/volume.grpc.pb.h"

namespace lvmd::cli {
namespace {

bool has_limit_options(const IoLimitOptions& io_limits) {
  return !std::ranges::all_of(io_limits, &std::string::empty);
}

}  // namespace

Status check_features(const v1::NodeStatus& node, const VolumeAttributes& attributes,
                      const IoLimitOptions& io_limits) {
  for (const std::string_view name : features_of(attributes, has_limit_options(io_limits)))
    if (!std::ranges::contains(node.features(), name))
      return fail(Code::kFailedPrecondition,
                  "the running lvmd {} does not have the feature {}: upgrade and restart it",
                  node.version(), name);
  return {};
}

Result<IoLimits> requested_limits(const IoLimitOptions& io_limits, IoLimits limits) {
  for (std::size_t i = 0; i < kIoLimitKinds.size(); ++i) {
    const IoLimitKind& kind = kIoLimitKinds[i];
    if (io_limits[i].empty()) continue;
    ASSIGN_OR_RETURN(limits.*kind.member,
                     parse_io_limit(kind, fmt::format("--{}", kind.parameter), io_limits[i]));
  }
  return limits;
}

Status set_limits(Daemon& daemon, const client::VolumeName& volume, const IoLimits& limits) {
  auto request = client::make_volume_request<v1::SetIoLimitsRequest>(volume);
  request.set_io_limits(to_string(limits));
  ASSIGN_OR_RETURN(const auto set,
                   daemon.call<v1::VolumeService>(&v1::VolumeService::Stub::SetIoLimits, request));
  if (!set.problem().empty()) note("warning: " + set.problem());
  return {};
}

std::string describe_feature_users(const v1::NodeStatus& node) {
  std::vector<std::string> users;
  for (const v1::VolumeGroupStatus& group : node.volume_groups())
    for (const v1::VolumeStatus& volume : group.volumes()) {
      VolumeAttributes used = get_attributes(volume);
      for (const AttributeKind& kind : kAttributeKinds)
        if (kind.only_affects_formatting && !volume.fs_type().empty()) (used.*kind.member).clear();
      const auto names = features_of(used, !volume.io_limits().empty());
      if (!names.empty())
        users.push_back(fmt::format("{} ({})",
                                    volume.claim().empty() ? volume.name() : volume.claim(),
                                    fmt::join(names, ", ")));
    }
  return fmt::format("{}", fmt::join(users, ", "));
}

Status limit_volume(const GlobalOptions& global, const LimitOptions& options) {
  if (!has_limit_options(options.io_limits))
    return fail(Code::kInvalidArgument, "no limit was given: see `lvmctl limit --help`");
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  RETURN_IF_ERROR(check_features(node, {}, options.io_limits));
  ASSIGN_OR_RETURN(const auto volume, find_volume(node, options.volume, ""));
  RETURN_IF_ERROR(check_is_ours(volume, options.force, "set a VolumeAttributesClass on"));
  ASSIGN_OR_RETURN(const auto before, parse_io_limits("io_limits", volume.status.io_limits()));
  ASSIGN_OR_RETURN(const auto limits, requested_limits(options.io_limits, before));
  RETURN_IF_ERROR(set_limits(daemon, volume.key(), limits));
  return report(
      daemon, global, volume.key(),
      fmt::format("The IO limits of volume {} are: {}.", volume.name(), to_string(limits)));
}

Status change_passphrase(const GlobalOptions& global, const PassphraseOptions& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto volume, daemon.volume(options.volume, ""));
  if (!volume.status.encrypted())
    return fail(Code::kFailedPrecondition, "volume {} is not encrypted", volume.name());
  auto request = client::make_volume_request<v1::ChangePassphraseRequest>(volume.key());
  ASSIGN_OR_RETURN(
      *request.mutable_old_passphrase(),
      read_passphrase("--key-file", options.key_file, "Passphrase of " + volume.name(), false));
  ASSIGN_OR_RETURN(*request.mutable_new_passphrase(),
                   read_passphrase("--new-key-file", options.new_key_file, "New passphrase", true));
  RETURN_IF_ERROR(
      daemon.call<v1::MountService>(&v1::MountService::Stub::ChangePassphrase, request));
  note("Existing snapshots, clones and backups keep the old passphrase.");
  if (!volume.status.claim().empty())
    note("Put the new passphrase into the Secret of the claim before its next pod starts.");
  return report(daemon, global, volume.key(),
                fmt::format("Changed the passphrase of volume {}.", volume.name()));
}

}  // namespace lvmd::cli
