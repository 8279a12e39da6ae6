// The pure functions of lvmctl. tests/node/lvmctl/test_lvmctl.py runs its commands.
#include <chrono>
#include <cstdint>
#include <string>

#include "lib/cli/output.hpp"
#include "lib/cli/terminal.hpp"
#include "lvmctl/doctor/bundle.hpp"
#include "lvmctl/doctor/objects.hpp"
#include "lvmctl/host/daemon.hpp"
#include "lvmctl/host/host_config.hpp"
#include "lvmctl/volumes/trim.hpp"
#include "tests/support/catch_runner/catch.hpp"

namespace lvmctl_cases {
namespace {

namespace cli = ::lvmd::cli;
using ::lvmd::Code;

constexpr std::uint64_t kMebi = std::uint64_t{1} << 20U;
constexpr std::uint64_t kGibi = std::uint64_t{1} << 30U;

TEST_CASE("a size argument has a unit and is absolute", "[lvmctl]") {
  CHECK(cli::parse_size("SIZE", "10Gi").value() == 10 * kGibi);
  CHECK(cli::parse_size("SIZE", "10GiB").value() == 10 * kGibi);
  CHECK(cli::parse_size("SIZE", "1.5Gi").value() == 1536 * kMebi);
  for (const char* const wrong : {"", "B", "10", "500m", "10g", "+1Gi", "-1Gi", "1 Gi", "9Ei"}) {
    CAPTURE(wrong);
    const auto size = cli::parse_size("--size", wrong);
    REQUIRE_FALSE(size.has_value());
    CHECK(size.error().code == Code::kInvalidArgument);
    CHECK(size.error().message.starts_with("--size "));
  }
}

TEST_CASE("a size is shown rounded down", "[lvmctl]") {
  CHECK(cli::format_size(0) == "0");
  CHECK(cli::format_size(1023) == "1023");
  CHECK(cli::format_size(1536 * kMebi) == "1.5Gi");
  CHECK(cli::format_size(10 * kGibi - 1) == "9.9Gi");
  CHECK(cli::format_size(UINT64_MAX) == "15.9Ei");
}

TEST_CASE("a table is aligned and has no control characters", "[lvmctl]") {
  const cli::Row heading{"NAME", "TAG", "END"};
  const cli::Row row{"longer", "", "a\nb\033c"};
  CHECK(cli::table({heading, row}) == "NAME    TAG  END\nlonger  -    a?b?c\n");
}

TEST_CASE("YAML keeps the types of JSON", "[lvmctl]") {
  const auto document = cli::Json::parse(R"({"name": "no", "size": 1, "ok": true, "tags": []})");
  CHECK(cli::serialize(document, cli::Format::kYaml) ==
        "name: \"no\"\nsize: 1\nok: true\ntags: []\n");
}

TEST_CASE("a line of progress has only what is known", "[lvmctl]") {
  const std::chrono::seconds elapsed{64};
  CHECK(cli::progress_line("copying", kGibi, 4 * kGibi, elapsed, true) ==
        "copying [#####---------------]  25%  1Gi of 4Gi  16Mi/s  3m13s left");
  CHECK(cli::progress_line("copying", 0, kGibi, elapsed, false) == "copying  0 of 1Gi");
  CHECK(cli::progress_line("copying", kGibi, 0, elapsed, true) == "copying  1Gi  16Mi/s");
  CHECK(cli::progress_line("opening", 0, 0, elapsed, true) == "opening");
}

TEST_CASE("a key stays a string in YAML", "[lvmctl]") {
  CHECK(cli::serialize({{"n", 1}, {"012", 2}, {"name", 3}}, cli::Format::kYaml) ==
        "\"n\": 1\n\"012\": 2\nname: 3\n");
}

TEST_CASE("a flag of kubelet is found in each form, and the last one counts", "[lvmctl]") {
  CHECK(cli::flag_value({"kubelet", "--root-dir=/a", "--root-dir", "/b"}, "root-dir") == "/b");
  CHECK(cli::flag_value({"k3s", "agent", "--kubelet-arg=root-dir=/a"}, "root-dir") == "/a");
  CHECK(cli::flag_value({"k3s", "--kubelet-arg", "root-dir=/a"}, "root-dir") == "/a");
  CHECK(cli::flag_value({"kubelet", "--root-dirs=/a", "--root-dir"}, "root-dir").empty());
}

TEST_CASE("the configuration of k3s stands for flags [P-DISK-16]", "[lvmctl]") {
  const auto flags = cli::flags_of_k3s_config(
      "node-name: \"edge-1\"  # a comment\nkubelet-arg+:\n  - v=2\n  - root-dir=/a\nlabel: {a: "
      "b}\n");
  CHECK(cli::flag_value(flags, "node-name") == "edge-1");
  CHECK(cli::flag_value(flags, "root-dir") == "/a");
  for (const char* const text : {"", "a: [", "[a, b]", "word"})
    CHECK(cli::flags_of_k3s_config(text).empty());
}

TEST_CASE("only a healthy volume in a pool with room is trimmed [P-TRIM-1]", "[lvmctl]") {
  const std::string state = GENERATE("ok", "out_of_data_space", "read_only", "failed", "inactive");
  const double percent = GENERATE(99.0, 100.0);
  const std::string reason = GENERATE("", "FileSystemErrors");
  ::lvmd::v1::VolumeGroupStatus group;
  auto& pool = *group.add_thin_pools();
  pool.set_name("pool");
  pool.set_state(state);
  pool.set_data_percent(percent);
  auto& volume = *group.add_volumes();
  volume.set_thin_pool("pool");
  volume.mutable_condition()->set_reason(reason);
  CHECK(cli::obstacle_to_trim(group, volume).empty() ==
        (state == "ok" && percent < 100 && reason.empty()));
}

TEST_CASE("doctor names the objects of TopoLVM that lvmd would refuse [P-DISK-17]", "[lvmctl]") {
  cli::HostConfig config;
  config.device_classes = {"", "ssd"};
  const auto problem = [&config](const char* fields) {
    auto object = cli::Json::parse(R"({"kind": "StorageClass", "provisioner": "topolvm.io"})");
    object.update(cli::Json::parse(fields));
    const auto found = cli::problems_of_objects({{"items", cli::Json::array({object})}}, config);
    if (!found) return found.error().message;
    return found->empty() ? "" : found->front().message;
  };
  CHECK(problem("{}").empty());
  CHECK(problem(R"({"parameters": {"topolvm.io/device-class": "ssd", "other": "x",
                "csi.storage.k8s.io/fstype": "xfs"}, "mountOptions": ["noatime"]})")
            .empty());
  CHECK(problem(R"({"parameters": {"topolvm.io/device-class": "hdd"}})").contains("class hdd"));
  CHECK(problem(R"({"parameters": {"topolvm.io/deviceClass": "ssd"}})").contains("ignores"));
  CHECK(
      problem(R"({"parameters": {"topolvm.io/lvcreate-option-class": "r"}})").contains("class r"));
  CHECK(problem(R"({"parameters": {"csi.storage.k8s.io/fstype": "f2fs"}})").contains("f2fs"));
  CHECK(problem(R"({"mountOptions": ["journal_path=/dev/a"]})").contains("journal_path"));
  CHECK(problem(R"({"provisioner": "topolvm.cybozu.com"})").contains("would serve topolvm.io"));
  CHECK(problem(R"({"provisioner": "other"})").contains("no object"));
  CHECK(problem(R"({"kind": "PersistentVolume", "spec": {"csi": {"driver": "topolvm.io",
                "fsType": "xfs"}, "mountOptions": ["logdev=/dev/a"]}})")
            .contains("logdev"));
}

TEST_CASE("a volume is found by its name, path or claim, and is never guessed", "[lvmctl]") {
  ::lvmd::v1::NodeStatus node;
  for (const char* const name : {"a", "b"}) {
    auto& group = *node.add_volume_groups();
    group.set_name(name);
    group.add_disks();
    group.add_volumes()->set_name("data");
  }
  node.mutable_volume_groups(1)->mutable_volumes(0)->set_claim("shop/db");
  auto& device_class = *node.add_device_classes();
  device_class.set_name("ssd");
  device_class.set_volume_group("a");
  const auto found = [&node](const char* name, const char* in_class) {
    const auto volume = cli::find_volume(node, name, in_class);
    return volume ? volume->path() : std::string{::lvmd::to_string(volume.error().code)};
  };
  CHECK(found("b/data", "") == "/dev/b/data");
  CHECK(found("/dev/a/data", "") == "/dev/a/data");
  CHECK(found("shop/db", "") == "/dev/b/data");
  CHECK(found("data", "ssd") == "/dev/a/data");
  CHECK(found("data", "") == "INVALID_ARGUMENT");
  CHECK(found("", "") == "NOT_FOUND");
  node.add_volume_groups()->set_name("unreadable");
  CHECK(found("other", "") == "UNAVAILABLE");
}

TEST_CASE("the configuration of a bundle has no comments and no unknown values", "[lvmctl]") {
  const std::string redacted = cli::redact_config(
      "# s3cret\nlvm-command-prefix: [env, A=s3cret, lvm]\n"
      "device-classes:\n  - {name: ssd, volume-group: vg0, token: s3cret}\n");
  CHECK(redacted.contains("vg0"));
  CHECK_FALSE(redacted.contains("s3cret"));
  CHECK_FALSE(cli::redact_config("token: [s3cret").contains("s3cret"));
}

}  // namespace
}  // namespace lvmctl_cases
