#include "lvmctl/features.hpp"

#include <fcntl.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "lib/api/quantity.hpp"
#include "lib/base/attributes.hpp"
#include "lib/base/files.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmctl/terminal.hpp"
#include "lvmctl/volumes.hpp"
#include "lvmd/v1/mount.grpc.pb.h"
#include "lvmd/v1/volume.grpc.pb.h"

namespace lvmd::ctl {
namespace {

bool has_limit_options(const Options& options) {
  return !std::ranges::all_of(options.io_limits, &std::string::empty);
}

}  // namespace

Status check_features(const v1::NodeStatus& node, const Options& options) {
  for (const std::string_view name : features_of(options.attributes, has_limit_options(options)))
    if (std::ranges::count(node.features(), name) == 0)
      return fail(Code::kFailedPrecondition,
                  "the running lvmd {} does not have the feature {}: upgrade and restart it",
                  node.version(), name);
  return {};
}

Result<IoLimits> requested_limits(const Options& options, IoLimits limits) {
  for (std::size_t i = 0; i < kIoLimitKinds.size(); ++i) {
    const IoLimitKind& kind = kIoLimitKinds[i];
    if (options.io_limits[i].empty()) continue;
    ASSIGN_OR_RETURN(limits.*kind.member, parse_io_limit(kind, fmt::format("--{}", kind.parameter),
                                                         options.io_limits[i]));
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

Result<std::string> read_passphrase(std::string_view option, const std::string& file,
                                    const std::string& prompt, bool is_new) {
  if (!file.empty()) {
    const UniqueFd fd{file == "-" ? ::dup(STDIN_FILENO)
                                  : ::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!fd) return fail(Code::kInvalidArgument, "{} {}", option, errno_error(errno, file).message);
    // The file can be endless, like /dev/urandom. lvmd refuses more than 8 KiB.
    constexpr std::size_t kMostBytes = 64U << 10U;
    return read_all(fd.get(), file, kMostBytes);
  }
  if (::isatty(STDIN_FILENO) == 0)
    return fail(Code::kInvalidArgument,
                "the volume is encrypted, and standard input is not a terminal: pass {}", option);
  ASSIGN_OR_RETURN(auto passphrase, ask_password(prompt + ": "));
  if (!is_new) return passphrase;
  ASSIGN_OR_RETURN(const auto again, ask_password("Repeat the passphrase: "));
  if (again != passphrase) return fail(Code::kInvalidArgument, "the passphrases differ: try again");
  return passphrase;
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

Status limit_volume(const Options& options) {
  if (!has_limit_options(options))
    return fail(Code::kInvalidArgument, "no limit was given: see `lvmctl limit --help`");
  ASSIGN_OR_RETURN(auto daemon, connect(options, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  RETURN_IF_ERROR(check_features(node, options));
  ASSIGN_OR_RETURN(const auto volume, find_volume(node, options.volume, ""));
  RETURN_IF_ERROR(check_is_ours(options, volume, "set a VolumeAttributesClass on"));
  ASSIGN_OR_RETURN(const auto before, parse_io_limits("io_limits", volume.status.io_limits()));
  ASSIGN_OR_RETURN(const auto limits, requested_limits(options, before));
  RETURN_IF_ERROR(set_limits(daemon, volume.key(), limits));
  return report(
      daemon, options, volume.key(),
      fmt::format("The IO limits of volume {} are: {}.", volume.name(), to_string(limits)));
}

Status change_passphrase(const Options& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(options, Daemon::Access::kWrite));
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
  return report(daemon, options, volume.key(),
                fmt::format("Changed the passphrase of volume {}.", volume.name()));
}

}  // namespace lvmd::ctl
