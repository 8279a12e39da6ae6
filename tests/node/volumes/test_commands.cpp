// The commands that a person types: grpcurl through reflection, lvmd's own sub-commands.

#include "tests/node/support/fixture.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd::contract;
using namespace lvmd::system_tests;

namespace {

Done grpcurl(const std::string& data, const std::string& method,
             const std::string& socket = kSocket) {
  return shell("grpcurl -plaintext -d '" + data + "' unix://" + socket + " " + method);
}

}  // namespace

TEST_CASE("grpcurl lists the services without a proto file [P-HEALTH-5, P-WIRE-1, P-WIRE-5]",
          "[system]") {
  const std::string services =
      output_of(std::string{"grpcurl -plaintext unix://"} + kSocket + " list");
  for (const char* const name : {"proto.LVService", "proto.VGService", "grpc.health.v1.Health"})
    CHECK(services.contains(name));
  const std::string reading =
      output_of(std::string{"grpcurl -plaintext unix://"} + kReadOnlySocket + " list");
  CHECK(reading.contains("proto.VGService"));
  CHECK_FALSE(reading.contains("proto.LVService"));
}

TEST_CASE("each call works through reflection", "[.][long]") {
  Scratch scratch;
  const std::string thick = scratch.name("thick");
  const std::string thin = scratch.name("thin");
  const std::string snap = scratch.name("thin");
  const auto ok = [](const Done& done) {
    INFO(done.output);
    CHECK(done.exit_code == 0);
    return done.output;
  };
  ok(grpcurl(R"({"name":")" + thick + R"(","size_bytes":8388608})", "proto.LVService/CreateLV"));
  ok(grpcurl(R"({"name":")" + thin + R"(","device_class":"thin","size_bytes":8388608})",
             "proto.LVService/CreateLV"));
  ok(grpcurl(R"({"name":")" + snap + R"(","device_class":"thin","source_volume":")" + thin +
                 R"(","access_type":"ro"})",
             "proto.LVService/CreateLVSnapshot"));
  CHECK(ok(grpcurl(R"({"name":")" + thick + R"(","size_bytes":16777216})",
                   "proto.LVService/ResizeLV"))
            .contains("16777216"));
  CHECK(ok(grpcurl(R"({"device_class":"thin"})", "proto.VGService/GetLVList")).contains(snap));
  CHECK(ok(grpcurl("{}", "proto.VGService/GetFreeBytes")).contains("free_bytes"));
  const Done watch = shell(std::string{"timeout 3 grpcurl -plaintext unix://"} + kSocket +
                           " proto.VGService/Watch");
  CHECK(watch.output.contains("device_class"));
  ok(grpcurl(R"({"name":")" + snap + R"(","device_class":"thin"})", "proto.LVService/RemoveLV"));
  const Done gone =
      grpcurl(R"({"name":")" + snap + R"(","device_class":"thin"})", "proto.LVService/RemoveLV");
  CHECK(gone.exit_code != 0);
  CHECK(gone.output.contains("Code: NotFound"));
}

TEST_CASE("each example of the manual for volumes works as pasted", "[.][long]") {
  const Done done =
      shell("/usr/libexec/lvmd/tests/grpcurl_examples.sh /usr/libexec/lvmd/tests/grpcurl.md");
  INFO(done.output);
  CHECK(done.exit_code == 0);
}

TEST_CASE("lvmd refuses a user outside the socket's group [P-SOCK-4]", "[system]") {
  const std::string call = "grpcurl -plaintext -max-time 5 unix://";
  must(
      "id outsider >/dev/null 2>&1 || useradd -M outsider; id reader >/dev/null 2>&1 || useradd -M "
      "-G lvmd-ro reader");
  CHECK(shell("setpriv --reuid outsider --regid outsider --init-groups " + call + kSocket + " list")
            .exit_code != 0);
  CHECK(shell("setpriv --reuid reader --regid reader --init-groups " + call + kSocket + " list")
            .exit_code != 0);
  CHECK(shell("setpriv --reuid reader --regid reader --init-groups " + call + kReadOnlySocket +
              " list")
            .exit_code == 0);
}

TEST_CASE("lvmd supports --version, --help and check-config", "[system]") {
  CHECK(output_of("lvmd --version").starts_with("lvmd "));
  CHECK(output_of("lvmd --help").contains("check-config"));
  CHECK(output_of("lvmd check-config /etc/topolvm/lvmd.yaml").contains("ok"));
  must("sed 's/default: true/default: maybe/' /etc/topolvm/lvmd.yaml > /run/wrong.yaml");
  const Done wrong = shell("lvmd check-config /run/wrong.yaml");
  CHECK(wrong.exit_code == 1);
  CHECK(wrong.output.starts_with("/run/wrong.yaml:3: device-classes[0].default: "));
}

TEST_CASE("entries in the journal carry fields [E-SEEN-1]", "[system]") {
  Scratch scratch;
  const std::string name = scratch.name("thick");
  REQUIRE(scratch.client.create(create_request("thick", name, 8 * kMiB)).ok());
  CHECK(eventually([&] {
    return !output_of("journalctl --no-pager -o cat LVMD_VG=vg_thick LVMD_LV=" + name).empty();
  }));
}
