// The socket of csi-controller.
#include <grpcpp/security/credentials.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <string>

#include "csi_controller/app/sidecar_server.hpp"
#include "tests/local/rpc/controller_rig.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd;
using namespace lvmd::rpc;
namespace csi_v1 = lvmd::controller::csi_v1;

namespace {

// A new directory, which is removed at the end of the case.
class Directory {
 public:
  Directory() {
    std::string form = std::filesystem::temp_directory_path() / "csi-controller-XXXXXX";
    REQUIRE(::mkdtemp(form.data()) != nullptr);
    path_ = form;
  }
  Directory(const Directory&) = delete;
  Directory& operator=(const Directory&) = delete;
  ~Directory() { std::filesystem::remove_all(path_); }

  [[nodiscard]] std::string socket() const { return path_ / "csi.sock"; }

 private:
  std::filesystem::path path_;
};

// A socket whose process has died.
void leave_socket(const std::string& path) {
  const UniqueFd fd{::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  REQUIRE(path.size() < sizeof address.sun_path);
  std::memcpy(address.sun_path, path.data(), path.size());
  REQUIRE(::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0);
}

}  // namespace

TEST_CASE("the sidecars connect to a Unix socket, also after a crash left one [C-SERVE-3]",
          "[rpc][csi]") {
  const Directory directory;
  leave_socket(directory.socket());
  const controller::test::FakeObjects objects;
  controller::CallRunner runner;
  controller::IdentityService identity{runner, objects, {}, "1.2.3"};
  const auto server = controller::serve_sidecars(directory.socket(), {&identity});
  REQUIRE(server);
  const auto stub = csi_v1::Identity::NewStub(
      grpc::CreateChannel("unix:" + directory.socket(), grpc::InsecureChannelCredentials()));
  CHECK(send(*stub, &csi_v1::Identity::Stub::GetPluginInfo).response.name() == "topolvm.io");
  (*server)->Shutdown();
}

TEST_CASE(
    "the server keeps a regular file at the socket path, and reports a missing directory "
    "[C-SERVE-3]",
    "[rpc][csi]") {
  const Directory directory;
  const controller::test::FakeObjects objects;
  controller::CallRunner runner;
  controller::IdentityService identity{runner, objects, {}, "1.2.3"};
  std::ofstream{directory.socket()} << "precious";
  const auto refused = controller::serve_sidecars(directory.socket(), {&identity});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kFailedPrecondition);
  CHECK(std::filesystem::file_size(directory.socket()) == 8);
  const std::string nowhere = directory.socket() + ".d/csi.sock";
  const auto failed = controller::serve_sidecars(nowhere, {&identity});
  REQUIRE_FALSE(failed);
  CHECK(failed.error().message.contains(nowhere));
}
