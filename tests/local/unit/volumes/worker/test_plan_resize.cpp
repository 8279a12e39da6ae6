#include "sample_group.hpp"
#include "tests/support/catch_runner/catch.hpp"

using lvmd::Code;
using lvmd::volumes::worker::plan_resize;
using namespace lvmd::volumes::worker::test;
namespace model = lvmd::model;

namespace {

auto plan(std::string name, std::string device_class, std::uint64_t size) {
  return plan_resize(
      sample_group(), classes_of_vg0(),
      {.name = std::move(name), .device_class = std::move(device_class), .size = {size}});
}

}  // namespace

TEST_CASE("a volume grows to the size rounded up to extents [P-RESIZE-5, P-SIZE-4]", "[worker]") {
  CHECK(lines(*plan("plain", "ssd", 4 * kExtent + 1)) ==
        std::vector<std::string>{"lvresize -y -l 5 vg0/plain"});
  CHECK(lines(*plan("thin1", "thin", 12 * kExtent)) ==
        std::vector<std::string>{"lvresize -y -l 12 vg0/thin1"});
}

TEST_CASE("the current size or less, including 0, changes nothing [P-RESIZE-2]", "[worker]") {
  const auto planned = plan("plain", "ssd", GENERATE(0U, 1U, 4 * kExtent));
  REQUIRE(planned);
  CHECK(planned->commands.empty());
}

TEST_CASE("only the growth needs space [P-RESIZE-3]", "[worker]") {
  CHECK(plan("plain", "ssd", 204 * kExtent));
  const auto refused = plan("plain", "ssd", 204 * kExtent + 1);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kResourceExhausted);
  CHECK(plan("thin1", "thin", 100 * kExtent));
  CHECK_FALSE(plan("thin1", "thin", 101 * kExtent));
}

TEST_CASE("growing a volume that is not in the class is NOT_FOUND [P-RESIZE-1]", "[worker]") {
  struct Row {
    const char* name;
    const char* device_class;
  };
  const auto row = GENERATE(Row{"nowhere", "ssd"}, Row{"thin1", "ssd"}, Row{"plain", "thin"},
                            Row{"pool0", "ssd"}, Row{"lvol0_pmspare", "ssd"});
  const auto refused = plan(row.name, row.device_class, 20 * kExtent);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kNotFound);
}

TEST_CASE("expansion is computed with the layout of the volume, not of the class [P-RESIZE-3]",
          "[worker]") {
  auto raid = volume("raid", model::LvRole::kPlain, 4);
  raid.segment_type = "raid1";
  raid.stripes = 2;
  const auto group = with(sample_group(), raid);
  const auto grown = [&group](std::uint64_t size) {
    return plan_resize(group, classes_of_vg0(),
                       {.name = "raid", .device_class = "striped", .size = {size}});
  };
  // The size is not rounded to the two images; two images need twice the space.
  CHECK(lines(*grown(4 * kExtent + 1)) == std::vector<std::string>{"lvresize -y -l 5 vg0/raid"});
  CHECK(grown(104 * kExtent));
  CHECK(grown(105 * kExtent).error().code == Code::kResourceExhausted);
}

TEST_CASE("a thin volume does not grow above the high-water mark of its pool [P-THIN-1]",
          "[worker]") {
  auto catalog = classes_of_vg0();
  catalog.device_classes[3].thin_pool->metadata_high_water_percent = 50;
  auto group = sample_group();
  group.logical_volumes[2].usage = model::PoolUsage{.data_percent = 1, .metadata_percent = 50};
  const auto refused = plan_resize(
      group, catalog, {.name = "thin1", .device_class = "thin", .size = {12 * kExtent}});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kResourceExhausted);
  CHECK_THAT(refused.error().message, Catch::Contains("has a metadata usage of"));
}

TEST_CASE("an encrypted volume grows to the requested size plus its header [P-CRYPT-1]",
          "[worker]") {
  auto encrypted = volume("secret", model::LvRole::kPlain, 6);
  encrypted.tags = {"lvmd.v1:encryption=luks2"};
  const auto group = with(sample_group(), encrypted);
  const auto commands = [&group](std::uint64_t size) {
    return lines(plan_resize(group, classes_of_vg0(),
                             {.name = "secret", .device_class = "ssd", .size = {size}})
                     .value());
  };
  CHECK(commands(0).empty());
  CHECK(commands(2 * kExtent).empty());
  CHECK(commands(2 * kExtent + 1) == std::vector<std::string>{"lvresize -y -l 7 vg0/secret"});
}

TEST_CASE("one command extends the data or the metadata of a pool [P-GROW-1]", "[worker]") {
  auto group = with(with(sample_group(), volume("pool0_tdata", model::LvRole::kInternal, 50)),
                    volume("pool0_tmeta", model::LvRole::kInternal, 1));
  model::ThinPoolTarget pool{.name = "pool0", .autoextend = model::Autoextend{}};
  const auto commands = [&](double data, double metadata) {
    group.logical_volumes[2].usage =
        model::PoolUsage{.data_percent = data, .metadata_percent = metadata};
    const auto plan = lvmd::volumes::worker::plan_pool_extension(group, pool);
    for (const auto& command : plan.commands)
      CHECK_FALSE((command.contacts_dmeventd() || command.waits_for_udev()));
    return lines(plan);
  };
  CHECK(commands(69, 69).empty());
  CHECK(commands(70, 10) == std::vector<std::string>{"lvextend -l +10 -y vg0/pool0"});
  CHECK(commands(70, 70) ==
        std::vector<std::string>{"lvextend --poolmetadatasize +4194304b -y vg0/pool0"});
  pool.autoextend->max_size = {50 * kExtent};
  CHECK(commands(99, 10).empty());
}
