// The host's configuration of LVM, lvm.conf(5), and the settings of lvmd.
#include <string>

#include "tests/node/support/fixture.hpp"
#include "tests/node/support/lvmlocal.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

using namespace lvmd::contract;
using namespace lvmd::system_tests;

namespace {

// The configuration for hosts with the tag "rack".
class TagConfiguration {
 public:
  explicit TagConfiguration(const std::string& content) : tag_{"tags {\\n rack { }\\n}\\n"} {
    must("printf '" + content + "' > /etc/lvm/lvm_rack.conf");
  }
  TagConfiguration(const TagConfiguration&) = delete;
  TagConfiguration& operator=(const TagConfiguration&) = delete;
  ~TagConfiguration() { static_cast<void>(shell("rm -f /etc/lvm/lvm_rack.conf")); }

 private:
  Lvmlocal tag_;
};

// Of a new volume, in sectors, or "auto". The kernel must have what the metadata has.
std::string read_ahead(Scratch& scratch) {
  const std::string name = scratch.name("striped");
  const auto made = scratch.client.create(create_request("striped", name, 8 * kMiB));
  INFO(made.message);
  REQUIRE(made.ok());
  const std::string in_metadata =
      output_of("lvs --noheadings -o lv_read_ahead vg_striped/" + name + " | tr -d ' '");
  if (in_metadata != "auto")
    CHECK(output_of("blockdev --getra /dev/vg_striped/" + name) == in_metadata);
  return in_metadata;
}

}  // namespace

TEST_CASE("a change follows the host's configuration of LVM, and each change of it [P-RUN-26]",
          "[.][long]") {
  Scratch scratch;
  REQUIRE(read_ahead(scratch) == "auto");
  SECTION("in lvmlocal.conf") {
    {
      const Lvmlocal none{"activation {\\n readahead = \"none\"\\n}\\n"};
      CHECK(read_ahead(scratch) == "0");
    }
    CHECK(read_ahead(scratch) == "auto");
  }
  SECTION("in the file of a host tag, which LVM reads last") {
    {
      const TagConfiguration none{
          // Of a host with a tag, LVM activates only what is in this list.
          "activation {\\n readahead = \"none\"\\n volume_list = [ \"vg_striped\" ]\\n}\\n"};
      CHECK(read_ahead(scratch) == "0");
    }
    CHECK(read_ahead(scratch) == "auto");
  }
}

TEST_CASE("archive and backup are where the host wants them when a change returns [P-RUN-24]",
          "[system]") {
  Scratch scratch;
  const Lvmlocal elsewhere{
      R"(backup {\n archive_dir = "/var/lib/archives"\n backup_dir = "/var/lib/backups"\n}\n)"};
  const std::string name = scratch.name("striped");
  REQUIRE(scratch.client.create(create_request("striped", name, 8 * kMiB)).ok());
  must("grep -F '" + name + " {' /var/lib/backups/vg_striped");
  REQUIRE(scratch.client.remove(remove_request("striped", name)).ok());
  must(
      "vgcfgrestore --yes --test --file $(grep -l 'before.*lvremove' /var/lib/archives/*) "
      "vg_striped");
}
