#include "tests/node/support/torture/relay.hpp"

#include <google/protobuf/util/json_util.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <chrono>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "csi.pb.h"
#include "lvmd/v1/status.pb.h"
#include "lvmd/v1/transfer.pb.h"
#include "lvmd/v1/volume.pb.h"
#include "tests/node/support/torture/calls.hpp"

namespace lvmd::torture {
namespace {

namespace protobuf = ::google::protobuf;

// As kubelet's.
constexpr std::chrono::minutes kRelayDeadline{2};

std::unique_ptr<protobuf::Message> new_message(const protobuf::Descriptor* type) {
  return std::unique_ptr<protobuf::Message>{
      protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New()};
}

nlohmann::json call_method(const std::shared_ptr<grpc::Channel>& channel,
                           const protobuf::MethodDescriptor& method,
                           const protobuf::Message& request, const nlohmann::json& metadata) {
  grpc::TemplatedGenericStub<protobuf::Message, protobuf::Message> stub{channel};
  grpc::CompletionQueue queue;
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kRelayDeadline);
  for (const auto& [key, value] : metadata.items())
    context.AddMetadata(key, value.get<std::string>());
  const std::string path = "/" + method.service()->full_name() + "/" + method.name();
  const auto call = stub.PrepareUnaryCall(&context, path, request, &queue);
  const auto response = new_message(method.output_type());
  grpc::Status status;
  call->StartCall();
  call->Finish(response.get(), &status, &status);
  void* tag = nullptr;
  bool ok = false;
  queue.Next(&tag, &ok);

  const Outcome outcome = outcome_of(status);
  nlohmann::json answer{{"code", outcome.code}, {"message", outcome.message}};
  protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;
  options.preserve_proto_field_names = true;
  std::string text;
  if (status.ok() && protobuf::util::MessageToJsonString(*response, &text, options).ok())
    answer["response"] = nlohmann::json::parse(text);
  return answer;
}

}  // namespace

bool relay(std::istream& calls, std::ostream& answers) {
  // The linker drops the descriptors of files to which nothing refers.
  protobuf::LinkMessageReflection<::csi::v1::NodeStageVolumeRequest>();
  protobuf::LinkMessageReflection<v1::GetStatusRequest>();
  protobuf::LinkMessageReflection<v1::StartBackupRequest>();
  protobuf::LinkMessageReflection<v1::CreateVolumeRequest>();
  std::map<std::string, std::shared_ptr<grpc::Channel>> channels;
  for (std::string line; std::getline(calls, line);) {
    const auto call = nlohmann::json::parse(line);
    const auto* const method = protobuf::DescriptorPool::generated_pool()->FindMethodByName(
        call.at("method").get<std::string>());
    const auto request = method != nullptr ? new_message(method->input_type()) : nullptr;
    if (method == nullptr ||
        !protobuf::util::JsonStringToMessage(call.at("request").dump(), request.get()).ok()) {
      std::cerr << "torture-client: this is not a call: " << line << '\n';
      return false;
    }
    const std::string socket = call.at("socket");
    if (!channels.contains(socket)) channels[socket] = connect(socket);
    const auto answer = call_method(channels[socket], *method, *request, call.at("metadata"));
    // Idle channels would keep reconnecting while lvmd is away.
    if (answer.at("code") == "UNAVAILABLE") channels.clear();
    answers << answer.dump() << '\n' << std::flush;
  }
  return true;
}

}  // namespace lvmd::torture
