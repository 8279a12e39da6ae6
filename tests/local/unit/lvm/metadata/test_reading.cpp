#include <string>
#include <vector>

#include "lvmd/lvm/metadata/reading.hpp"
#include "tests/local/unit/lvm/metadata/pv_image.hpp"
#include "tests/local/unit/lvm/metadata/sample_text.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::metadata;
using namespace lvmd::metadata::test;

namespace {

// A reading of one device, identified by the offset in its header.
MetadataTexts reading_at(std::uint64_t offset, bool intact) {
  const MdaHeader header{.area_size = 65536,
                         .text = TextLocation{.offset = offset, .size = 100, .checksum = 1}};
  MetadataTexts reading;
  reading.scan.devices = {{.path = "/dev/pv",
                           .identity = {},
                           .pv_id = "id",
                           .areas = {{.range = {4096, 65536}, .header = header}}}};
  reading.intact = intact;
  return reading;
}

// Returns the readings one after another and counts them.
struct Script {
  std::vector<MetadataTexts> readings;
  std::size_t used = 0;

  std::optional<MetadataTexts> settle_all() {
    return read_until_stable([this] { return readings.at(used++); });
  }
};

}  // namespace

TEST_CASE("a consistent metadata read needs no retry", "[metadata]") {
  Script script{{reading_at(512, true)}};
  CHECK(script.settle_all());
  CHECK(script.used == 1);
}

TEST_CASE("a header that changes during the reading is read again", "[metadata]") {
  Script script{{reading_at(512, false), reading_at(1024, false), reading_at(1536, true)}};
  const auto reading = script.settle_all();
  REQUIRE(reading);
  CHECK(reading->intact);
  CHECK(script.used == 3);
}

TEST_CASE("a read that fails again with unchanged headers reports damage", "[metadata]") {
  Script script{{reading_at(512, false), reading_at(1024, false), reading_at(1024, false)}};
  const auto reading = script.settle_all();
  REQUIRE(reading);
  CHECK_FALSE(reading->intact);
  CHECK(script.used == 3);
}

TEST_CASE("headers that keep changing end the reading after several attempts", "[metadata]") {
  Script script;
  for (std::uint64_t offset = 1; offset <= 100; ++offset)
    script.readings.push_back(reading_at(512 * offset, false));
  CHECK_FALSE(script.settle_all());
  CHECK(script.used < 20);
}

TEST_CASE("a header that changes between scan and text makes the reading not intact",
          "[metadata]") {
  const ScratchDirectory directory;
  PvImage image{directory.file("pv"), kPv0Id};
  const std::vector<std::string> paths{image.path()};
  image.commit(sample_text(), 0, 512);
  Scan before = scan_devices(paths);
  // The place of the first text is reused, as LVM does after several commits.
  image.commit(sample_with("seqno = 42", "seqno = 44"), 0, 512);
  const MetadataTexts torn = read_texts(std::move(before), "vg1");
  CHECK_FALSE(torn.intact);
  CHECK(torn.texts.empty());
  const MetadataTexts whole = read_texts(scan_devices(paths), "vg1");
  CHECK(whole.intact);
  CHECK(whole.texts.size() == 1);
}

TEST_CASE("identical metadata copies are read once", "[metadata]") {
  const ScratchDirectory directory;
  PvImage first{directory.file("pv0"), kPv0Id};
  PvImage second{directory.file("pv1"), kPv1Id};
  first.commit(sample_text(), 0, 512);
  second.commit(sample_text(), 0, 4096);
  const std::vector<std::string> paths{first.path(), second.path()};
  CHECK(read_texts(scan_devices(paths), "vg1").texts.size() == 1);
}
