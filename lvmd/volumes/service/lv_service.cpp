#include "lvmd/volumes/service/lv_service.hpp"

#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/service/responses.hpp"

namespace lvmd::volumes {

server::UnaryReactor* LvService::CreateLV(server::Context* context,
                                          const proto::CreateLVRequest* request,
                                          proto::CreateLVResponse* response) {
  return handle_change(backend_, host_, "CreateLV", *context, *request, [response](const auto& lv) {
    if (lv) fill(*response->mutable_volume(), *lv);
  });
}

server::UnaryReactor* LvService::RemoveLV(server::Context* context,
                                          const proto::RemoveLVRequest* request,
                                          proto::Empty* /*response*/) {
  return handle_change(backend_, host_, "RemoveLV", *context, *request);
}

server::UnaryReactor* LvService::ResizeLV(server::Context* context,
                                          const proto::ResizeLVRequest* request,
                                          proto::ResizeLVResponse* response) {
  return handle_change(backend_, host_, "ResizeLV", *context, *request, [response](const auto& lv) {
    if (lv) response->set_size_bytes(static_cast<std::int64_t>(model::usable_size(*lv).value));
  });
}

server::UnaryReactor* LvService::CreateLVSnapshot(server::Context* context,
                                                  const proto::CreateLVSnapshotRequest* request,
                                                  proto::CreateLVSnapshotResponse* response) {
  return handle_change(
      backend_, host_, "CreateLVSnapshot", *context, *request,
      [response](const auto& lv) {
        if (lv) fill(*response->mutable_snapshot(), *lv);
      },
      context->client_metadata().contains(kBackupMetadata));
}

}  // namespace lvmd::volumes
