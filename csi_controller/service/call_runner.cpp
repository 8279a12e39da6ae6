#include "csi_controller/service/call_runner.hpp"

#include <fmt/format.h>
#include <grpcpp/server_context.h>

#include <algorithm>

namespace lvmd::controller {
namespace {

constexpr std::string_view kMethodKey = "CSI_METHOD";
constexpr std::string_view kSubjectKey = "CSI_SUBJECT";

}  // namespace

CallLimit CallRunner::limit_of(const grpc::ServerContext& context) {
  // If the client sets no deadline, gRPC reports the maximum time point.
  const auto now = std::chrono::system_clock::now();
  const auto latest = now + kMaxCallDuration;
  const auto left = std::min(context.deadline(), latest) - now - kDeadlineMargin;
  return {.deadline = std::chrono::steady_clock::now() +
                      std::chrono::duration_cast<std::chrono::nanoseconds>(left),
          .is_cancelled = [&context] { return context.IsCancelled(); }};
}

grpc::Status CallRunner::end(const CallInfo& call, Time begin, const Status& result) const {
  const auto duration = std::chrono::steady_clock::now() - begin;
  const Code code = result ? Code::kOk : result.error().code;
  const auto priority = result ? call.priority : log::Priority::kWarning;
  if (!log::is_suppressed(priority)) {
    const auto usec = std::chrono::duration_cast<std::chrono::microseconds>(duration).count();
    const std::string message = result ? fmt::format("{} {}: OK", call.method, call.subject)
                                       : fmt::format("{} {}: {}: {}", call.method, call.subject,
                                                     to_string(code), describe(result.error()));
    log::write(priority, message,
               {{kMethodKey, std::string{call.method}},
                {kSubjectKey, call.subject},
                {log::kCode, std::string{to_string(code)}},
                {log::kDuration, fmt::format("{}", usec)}});
  }
  if (ended_) ended_(call.method, code, duration);
  if (result) return grpc::Status::OK;
  return {static_cast<grpc::StatusCode>(code), describe(result.error())};
}

}  // namespace lvmd::controller
