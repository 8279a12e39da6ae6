#include "lvmd/volumes/service/lv_service.hpp"

#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "internal/worker.pb.h"
#include "lib/base/reason.hpp"
#include "lib/base/result.hpp"
#include "lvmd/model/names.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/volumes/service/owner_service.hpp"
#include "lvmd/volumes/service/request_checks.hpp"
#include "lvmd/volumes/service/responses.hpp"

namespace lvmd::volumes {
namespace {

// TopoLVM's requests have no fields for the initial mutable tags, so clients send them as gRPC
// metadata. This key sets the owner of the new volume [P-OWNER-2].
inline constexpr const char* kOwnerMetadata = "lvmd-owner";
// The id of the restore that will fill the new volume. Valid only for CreateLV [P-XFER-25].
inline constexpr const char* kRestoreMetadata = "lvmd-restore";
// The claim for which the volume is created, as "NAMESPACE/NAME" [P-TAG-10].
inline constexpr const char* kClaimMetadata = "lvmd-claim";

Result<std::optional<std::string>> value_of(const server::Context& context, const char* key) {
  const auto [begin, end] = context.client_metadata().equal_range(key);
  if (begin == end) return std::nullopt;
  if (std::next(begin) != end)
    return fail(Code::kInvalidArgument, "the gRPC metadata key {} is set more than once", key)
        .because(reason::kInvalidTag)
        .with(key::kField, key);
  return std::string{begin->second.data(), begin->second.size()};
}

using Changed = ChangeResult::value_type;

}  // namespace

Status add_mutable_tags(const server::Context& context, internal::WorkerRequest& request) {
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

template <typename Request>
server::UnaryReactor* LvService::change(std::string_view method, server::Context& context,
                                        const Request& request, ChangeCall::Fill fill) {
  server::CallRecord record = host_.record(method, context, log::Priority::kInfo);
  record.set_volume(request.name());
  return guarded(context, record, [&]() -> server::UnaryReactor* {
    auto checked = check(*backend_.catalog(), request);
    if (!checked) return respond(context, record, std::unexpected(checked.error()));
    if (auto marked = add_mutable_tags(context, checked->request); !marked)
      return respond(context, record, marked);
    return submit_change(backend_, host_, context, record, method, std::move(*checked),
                         std::move(fill));
  });
}

server::UnaryReactor* LvService::CreateLV(server::Context* context,
                                          const proto::CreateLVRequest* request,
                                          proto::CreateLVResponse* response) {
  return change("CreateLV", *context, *request, [response](const Changed& lv) {
    if (lv) fill(*response->mutable_volume(), *lv);
  });
}

server::UnaryReactor* LvService::RemoveLV(server::Context* context,
                                          const proto::RemoveLVRequest* request,
                                          proto::Empty* /*response*/) {
  return change("RemoveLV", *context, *request, [](const Changed& /*lv*/) {});
}

server::UnaryReactor* LvService::ResizeLV(server::Context* context,
                                          const proto::ResizeLVRequest* request,
                                          proto::ResizeLVResponse* response) {
  return change("ResizeLV", *context, *request, [response](const Changed& lv) {
    if (lv) response->set_size_bytes(static_cast<std::int64_t>(model::usable_size(*lv).value));
  });
}

server::UnaryReactor* LvService::CreateLVSnapshot(server::Context* context,
                                                  const proto::CreateLVSnapshotRequest* request,
                                                  proto::CreateLVSnapshotResponse* response) {
  return change("CreateLVSnapshot", *context, *request, [response](const Changed& lv) {
    if (lv) fill(*response->mutable_snapshot(), *lv);
  });
}

}  // namespace lvmd::volumes
