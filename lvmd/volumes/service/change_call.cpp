#include "lvmd/volumes/service/change_call.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <string>
#include <utility>

#include "lib/base/reason.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/service/owner_service.hpp"

namespace lvmd::volumes {
namespace {

// TopoLVM's requests have no fields for the initial mutable tags, so clients send them as gRPC
// metadata. This key sets the owner of the new volume [P-OWNER-2].
inline constexpr const char* kOwnerMetadata = "lvmd-owner";
// The id of the restore that will fill the new volume. Valid only for CreateLV [P-XFER-25].
inline constexpr const char* kRestoreMetadata = "lvmd-restore";
// The claim for which the volume is created, as "NAMESPACE/NAME" [P-TAG-10].
inline constexpr const char* kClaimMetadata = "lvmd-claim";
// For RemoveLV: the id of the move of which the volume must be a spare copy [P-MOVE-9].
inline constexpr const char* kSpareMetadata = "lvmd-spare-of";

Result<std::optional<std::string>> value_of(const server::Context& context, const char* key) {
  const auto [begin, end] = context.client_metadata().equal_range(key);
  if (begin == end) return std::nullopt;
  if (std::next(begin) != end)
    return fail(Code::kInvalidArgument, "the gRPC metadata key {} is set more than once", key)
        .because(reason::kInvalidTag)
        .with(key::kField, key);
  return std::string{begin->second.data(), begin->second.size()};
}

std::string remover_of(const server::Context& context, const server::CallRecord& record) {
  constexpr std::size_t kMaxProgram = 32;
  std::string agent = value_of(context, "user-agent").value_or("").value_or("");
  const auto end =
      std::ranges::find_if(agent, [](unsigned char c) { return std::isalnum(c) == 0 && c != '-'; });
  agent.erase(end, agent.end());
  return fmt::format("{}:{}", record.peer() ? std::to_string(record.peer()->uid) : "unknown",
                     agent.substr(0, kMaxProgram));
}

Status add_metadata(const server::Context& context, internal::WorkerRequest& request) {
  ASSIGN_OR_RETURN(const auto move, value_of(context, kSpareMetadata));
  if (move && request.has_remove()) {
    RETURN_IF_ERROR(model::check_transfer_id(kSpareMetadata, *move));
    request.mutable_remove()->set_spare_of(*move);
  }
  if (!request.has_create() && !request.has_snapshot()) return {};
  auto& tags = request.has_create() ? *request.mutable_create()->mutable_mutable_tags()
                                    : *request.mutable_snapshot()->mutable_mutable_tags();
  ASSIGN_OR_RETURN(const auto owner, value_of(context, kOwnerMetadata));
  if (owner) {
    RETURN_IF_ERROR(check_owner(kOwnerMetadata, *owner));
    tags.Add(model::owner_tag(*owner));
  }
  ASSIGN_OR_RETURN(const auto claim, value_of(context, kClaimMetadata));
  if (claim && !claim->empty()) {
    RETURN_IF_ERROR(model::check_lvm_tag(kClaimMetadata, model::claim_tag(*claim)));
    tags.Add(model::claim_tag(*claim));
  }
  ASSIGN_OR_RETURN(const auto backup, value_of(context, kBackupMetadata));
  if (backup) {
    // lvmd removes such a volume by itself, so it must not be one that takes writes.
    if (request.snapshot().access_type() != "ro")
      return fail(Code::kInvalidArgument,
                  "the gRPC metadata key {} is for read-only snapshots only", kBackupMetadata)
          .because(reason::kInvalidCombination)
          .with(key::kField, kBackupMetadata);
    RETURN_IF_ERROR(model::check_transfer_id(kBackupMetadata, *backup));
    tags.Add(model::backup_tag(*backup));
  }
  ASSIGN_OR_RETURN(const auto restore, value_of(context, kRestoreMetadata));
  if (!restore) return {};
  if (request.has_snapshot())
    return fail(Code::kInvalidArgument,
                "the gRPC metadata key {} is for CreateLV only: a restore needs a blank volume, "
                "and a snapshot is not blank",
                kRestoreMetadata)
        .because(reason::kInvalidCombination)
        .with(key::kField, kRestoreMetadata);
  RETURN_IF_ERROR(model::check_transfer_id(kRestoreMetadata, *restore));
  tags.Add(model::restore_begun_tag(*restore));
  return {};
}

}  // namespace

server::UnaryReactor* submit_change(Backend& backend, server::Host& host, server::Context& context,
                                    server::CallRecord record, std::string_view method,
                                    CheckedChange change, ChangeCall::Fill fill) {
  if (auto tagged = add_metadata(context, change.request); !tagged)
    return respond(context, record, tagged);
  if (change.request.has_remove())
    change.request.mutable_remove()->set_remover(remover_of(context, record));
  record.set_volume_group(change.volume_group);
  change.request.set_unprivileged(!record.is_from_root());
  std::string what = fmt::format("{} {}/{}", method, change.volume_group, change.volume);
  const auto worker = backend.worker(change.volume_group);
  if (worker == nullptr)
    return respond(
        context, record,
        fail(Code::kUnavailable,
             "volume group {} was removed from the configuration during the call: try again",
             change.volume_group)
            .because(reason::kReloaded)
            .with(key::kVg, change.volume_group));
  if (auto begun = host.begin_call(); !begun) return respond(context, record, begun);
  auto* const call = new ChangeCall{std::move(record), std::move(fill), host.calls()};
  worker->submit(std::move(change.request), std::move(what), call->completion());
  return call;
}

}  // namespace lvmd::volumes
