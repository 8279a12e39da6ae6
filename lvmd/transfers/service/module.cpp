#include "lvmd/transfers/service/module.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/log.hpp"
#include "lib/base/reason.hpp"
#include "lvmd/server/latest_stream.hpp"
#include "lvmd/server/pending_call.hpp"
#include "lvmd/server/rpc.hpp"
#include "lvmd/transfers/record/record.hpp"
#include "lvmd/transfers/record/record_name.hpp"
#include "lvmd/transfers/service/temporary_snapshots.hpp"
#include "lvmd/transfers/service/transfer_checks.hpp"
#include "lvmd/transfers/service/transfer_control.hpp"
#include "lvmd/v1/transfer.grpc.pb.h"
#include "lvmd/volumes/service/change_call.hpp"

namespace lvmd::transfers {
namespace {

class TransferService final : public v1::TransferService::CallbackService {
 public:
  // The references must outlive it.
  TransferService(server::Host& host, volumes::Backend& backend, TransferControl& control)
      : host_(host), backend_(backend), control_(control), snapshots_(backend, control.index()) {}

  server::UnaryReactor* StartBackup(server::Context* context, const v1::StartBackupRequest* request,
                                    v1::Transfer* response) override;
  server::UnaryReactor* StartRestore(server::Context* context,
                                     const v1::StartRestoreRequest* request,
                                     v1::Transfer* response) override;
  server::UnaryReactor* DeleteBackup(server::Context* context,
                                     const v1::DeleteBackupRequest* request,
                                     v1::Transfer* response) override;
  server::UnaryReactor* StartCheck(server::Context* context, const v1::StartCheckRequest* request,
                                   v1::Transfer* response) override;
  server::UnaryReactor* StartStream(server::Context* context, const v1::StartStreamRequest* request,
                                    v1::Transfer* response) override;
  server::UnaryReactor* Get(server::Context* context, const v1::TransferName* request,
                            v1::Transfer* response) override;
  server::UnaryReactor* List(server::Context* context, const v1::ListTransfersRequest* request,
                             v1::ListTransfersResponse* response) override;
  grpc::ServerWriteReactor<v1::Transfer>* Watch(server::Context* context,
                                                const v1::TransferName* request) override;
  server::UnaryReactor* Cancel(server::Context* context, const v1::TransferName* request,
                               v1::Transfer* response) override;

 private:
  template <typename Request>
  server::UnaryReactor* start(std::string_view method, server::Context& context,
                              const Request& request, const std::string& device_class,
                              v1::Transfer& response);

  server::Host& host_;
  volumes::Backend& backend_;
  TransferControl& control_;
  TemporarySnapshots snapshots_;
};

TransferKey key_of(const v1::TransferName& name) {
  return {.operation = name.operation(), .id = name.id()};
}

void set_transfer(server::CallRecord& record, const TransferKey& key) {
  record.set_subject({.log_field = log::kTransfer, .key = key::kTransfer, .text = describe(key)});
}

// The call completes with the supervisor's reply. Cancelling the call does not stop the transfer.
server::PendingCall<v1::Transfer>* wait_for_supervisor(const server::CallRecord& record,
                                                       v1::Transfer& response,
                                                       server::InFlight& in_flight) {
  return new server::PendingCall<v1::Transfer>{
      record, [&response](const v1::Transfer& transfer) { response = transfer; }, in_flight};
}

Status check_volume_access(const volumes::Backend& backend, const server::CallRecord& record,
                           const v1::Transfer& transfer) {
  if (record.is_from_root() || transfer.name().empty()) return {};
  ASSIGN_OR_RETURN(const auto group, backend.read_model().group(transfer.volume_group()));
  const model::LogicalVolume* const lv = group->find(transfer.name());
  return lv == nullptr ? Status{} : model::check_access(volumes::caller_of(record), *lv);
}

using Stream = server::LatestStream<v1::Transfer>;

// The stream closes after the message that reports the end of the transfer.
Stream::Source source_of(TransferIndex& index, const TransferKey& key) {
  return {.add = [&index, key](Stream::Subscriber& subscriber) { index.add(key, subscriber); },
          .remove = [&index](Stream::Subscriber& subscriber) { index.remove(subscriber); },
          .is_last = [](const v1::Transfer& sent) { return has_ended(sent.phase()); }};
}

template <typename Request>
server::UnaryReactor* TransferService::start(std::string_view method, server::Context& context,
                                             const Request& request,
                                             const std::string& device_class,
                                             v1::Transfer& response) {
  server::CallRecord record = host_.record(method, context, log::Priority::kInfo);
  return guarded(context, record, [&]() -> server::UnaryReactor* {
    const auto catalog = backend_.catalog();
    auto checked = check(*catalog, control_.local_roots(), request);
    if (!checked) return respond(context, record, std::unexpected(checked.error()));
    SecretJob job{std::move(*checked)};
    record.set_volume(job->device().name());
    record.set_volume_group(job->device().volume_group());
    set_transfer(record, {job->operation(), job->id()});
    // Checked before the volume, because the snapshot of a finished backup may have been removed.
    auto repeated = control_.find_duplicate(*job);
    if (!repeated) return respond(context, record, std::unexpected(repeated.error()));
    if (*repeated) {
      response = **std::move(repeated);
      return respond(context, record, {});
    }
    if (auto located = locate_volume(*catalog, backend_.read_model(), device_class,
                                     volumes::caller_of(record), *job);
        !located)
      return respond(context, record, located);
    if (auto begun = host_.begin_call(); !begun) return respond(context, record, begun);
    auto* const call = wait_for_supervisor(record, response, host_.calls());
    control_.begin(std::move(*job), call->completion());
    return call;
  });
}

server::UnaryReactor* TransferService::StartBackup(server::Context* context,
                                                   const v1::StartBackupRequest* request,
                                                   v1::Transfer* response) {
  snapshots_.renew(request->id());
  return start("StartBackup", *context, *request, request->device_class(), *response);
}

server::UnaryReactor* TransferService::StartRestore(server::Context* context,
                                                    const v1::StartRestoreRequest* request,
                                                    v1::Transfer* response) {
  return start("StartRestore", *context, *request, request->device_class(), *response);
}

server::UnaryReactor* TransferService::DeleteBackup(server::Context* context,
                                                    const v1::DeleteBackupRequest* request,
                                                    v1::Transfer* response) {
  return start("DeleteBackup", *context, *request, "", *response);
}

server::UnaryReactor* TransferService::StartCheck(server::Context* context,
                                                  const v1::StartCheckRequest* request,
                                                  v1::Transfer* response) {
  return start("StartCheck", *context, *request, "", *response);
}

server::UnaryReactor* TransferService::StartStream(server::Context* context,
                                                   const v1::StartStreamRequest* request,
                                                   v1::Transfer* response) {
  return start("StartStream", *context, *request, request->device_class(), *response);
}

server::UnaryReactor* TransferService::Get(server::Context* context,
                                           const v1::TransferName* request,
                                           v1::Transfer* response) {
  server::CallRecord record = host_.record("GetTransfer", *context, log::Priority::kDebug);
  return guarded(*context, record, [&] {
    if (auto valid = check(*request); !valid) return respond(*context, record, valid);
    set_transfer(record, key_of(*request));
    const auto found = control_.index().look_up(key_of(*request));
    if (!found)
      return respond(*context, record, std::unexpected(transfer_not_found(key_of(*request))));
    *response = found->transfer();
    return respond(*context, record, {});
  });
}

server::UnaryReactor* TransferService::List(server::Context* context,
                                            const v1::ListTransfersRequest* /*request*/,
                                            v1::ListTransfersResponse* response) {
  const server::CallRecord record = host_.record("ListTransfers", *context, log::Priority::kDebug);
  return guarded(*context, record, [&] {
    for (v1::Transfer& transfer : control_.index().list()) {
      transfer.clear_backups();
      response->add_transfers()->Swap(&transfer);
    }
    return respond(*context, record, {});
  });
}

grpc::ServerWriteReactor<v1::Transfer>* TransferService::Watch(server::Context* context,
                                                               const v1::TransferName* request) {
  server::CallRecord record = host_.record("WatchTransfer", *context, log::Priority::kDebug);
  if (auto valid = check(*request); !valid)
    return Stream::refused(std::move(record), valid.error(), host_.streams());
  set_transfer(record, key_of(*request));
  return new Stream{source_of(control_.index(), key_of(*request)), std::move(record),
                    host_.streams()};
}

server::UnaryReactor* TransferService::Cancel(server::Context* context,
                                              const v1::TransferName* request,
                                              v1::Transfer* response) {
  server::CallRecord record = host_.record("CancelTransfer", *context, log::Priority::kInfo);
  return guarded(*context, record, [&]() -> server::UnaryReactor* {
    if (auto valid = check(*request); !valid) return respond(*context, record, valid);
    set_transfer(record, key_of(*request));
    if (const auto found = control_.index().look_up(key_of(*request)))
      if (auto permitted = check_volume_access(backend_, record, found->transfer()); !permitted)
        return respond(*context, record, permitted);
    if (auto begun = host_.begin_call(); !begun) return respond(*context, record, begun);
    auto* const call = wait_for_supervisor(record, *response, host_.calls());
    control_.cancel(key_of(*request), call->completion());
    return call;
  });
}

constexpr std::array<std::pair<v1::Phase, std::string_view>, 5> kPhases{
    {{v1::PHASE_PENDING, "pending"},
     {v1::PHASE_RUNNING, "running"},
     {v1::PHASE_SUCCEEDED, "succeeded"},
     {v1::PHASE_FAILED, "failed"},
     {v1::PHASE_CANCELLED, "cancelled"}}};

// Returns `lvmd_transfers` [P-METRIC-6]. It includes zero samples, so that changes are visible.
prometheus::MetricFamily transfer_metric(const std::vector<v1::Transfer>& transfers) {
  prometheus::MetricFamily family{.name = "lvmd_transfers",
                                  .help = "Transfers with a record, by operation and phase.",
                                  .type = prometheus::MetricType::Gauge,
                                  .metric = {}};
  for (const v1::Operation operation : kOperations)
    for (const auto& each : kPhases) {
      const v1::Phase phase = each.first;
      prometheus::ClientMetric& metric = family.metric.emplace_back();
      metric.label = {{.name = "operation", .value = std::string{operation_name(operation)}},
                      {.name = "phase", .value = std::string{each.second}}};
      metric.gauge.value = static_cast<double>(
          std::ranges::count_if(transfers, [operation, phase](const v1::Transfer& transfer) {
            return transfer.operation() == operation && transfer.phase() == phase;
          }));
    }
  return family;
}

class ServerModule final : public server::Module {
 public:
  ServerModule(server::Host& host, const internal::ServerSetup& setup, volumes::Backend& backend)
      : link_([&host](const internal::ChildEvent& event) { return host.send(event); }),
        control_(setup.transfers(), link_, backend),
        service_(host, backend, control_) {}

  std::vector<grpc::Service*> services(server::SocketKind kind) override {
    if (kind != server::SocketKind::kFull) return {};
    return {&service_};
  }

  Result<bool> handle(server::SupervisorFrame& frame) override {
    const internal::ControlFrame& message = frame.message;
    if (message.has_transfer()) {
      link_.handle_reply(message.transfer());
    } else if (message.has_restic()) {
      control_.set_restic(message.restic());
    } else {
      return false;
    }
    return true;
  }
  void supervisor_lost() override { link_.supervisor_lost(); }

  std::vector<prometheus::MetricFamily> metrics() override {
    return {transfer_metric(control_.index().list())};
  }
  void stop(const Error& reason) override { control_.index().end(reason); }

 private:
  SupervisorLink link_;
  TransferControl control_;
  TransferService service_;
};

}  // namespace

std::unique_ptr<server::Module> make_server_module(server::Host& host,
                                                   const internal::ServerSetup& setup,
                                                   volumes::Backend& backend) {
  return std::make_unique<ServerModule>(host, setup, backend);
}

}  // namespace lvmd::transfers
