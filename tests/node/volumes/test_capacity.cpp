// Compares the bounds for the size of a new volume with lvcreate, on empty PVs and in groups whose
// free space is scattered at random.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <map>
#include <random>
#include <sstream>
#include <string>
#include <vector>

#include "lvmd/lvm/command/lvm_session.hpp"
#include "lvmd/model/capacity/available.hpp"
#include "tests/node/support/loop_group.hpp"
#include "tests/node/support/served_group.hpp"
#include "tests/node/support/shell.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::system_tests;
namespace contract = lvmd::contract;
namespace lvm = lvmd::lvm;
namespace model = lvmd::model;
using Words = std::vector<std::string>;

namespace {

constexpr const char* kGroup = "vg_scattered";
constexpr std::uint64_t kExtent = std::uint64_t{256} << 10U;
constexpr int kPvExtents = 40;

// Each PV has 40 extents: LVM keeps the first MiB for itself.
class ScatteredGroup {
 public:
  explicit ScatteredGroup(int pvs)
      : group_{kGroup, pvs, {.device = "11M", .extent = "256k", .metadata = "512k"}} {
    for (int i = 0; i < pvs; ++i) devices_.push_back(group_.device(i));
  }

  [[nodiscard]] const LoopGroup& group() const { return group_; }
  [[nodiscard]] const Words& devices() const { return devices_; }

  // Takes pieces of each PV at random.
  void scatter(std::mt19937& random) {
    const auto number = [&random](int from, int to) {
      return std::uniform_int_distribution{from, to}(random);
    };
    Words ranges;
    int taken = 0;
    for (const std::string& device : devices_)
      for (int at = number(0, 12); at < kPvExtents - 8;) {
        const int length = number(1, 6);
        ranges.push_back(fmt::format("{}:{}-{}", device, at, at + length - 1));
        taken += length;
        at += length + number(1, 12);
      }
    must(fmt::format("lvcreate -q -an -Zn -Wn -n taken -l {} {} {}", taken, kGroup,
                     fmt::join(ranges, " ")));
  }

  // As LVM reports it: the PVs in the group's order with their free areas.
  [[nodiscard]] model::VolumeGroup state() const {
    model::VolumeGroup group{.id = {},
                             .name = kGroup,
                             .extent_size = {kExtent},
                             .physical_volumes = {},
                             .logical_volumes = {}};
    for (const std::string& device : group_.access().devices) {
      model::PhysicalVolume pv;
      pv.id = device;
      pv.device = device;
      std::istringstream segments{
          output_of(fmt::format("pvs --noheadings --segments -o pvseg_start,pvseg_size,lv_name "
                                "--separator ' ' {} | sort -n",
                                device))};
      for (std::string line; std::getline(segments, line);) {
        std::istringstream fields{line};
        std::uint64_t start = 0;
        std::uint64_t size = 0;
        std::string lv;
        fields >> start >> size >> lv;
        pv.size.value += size;
        if (!lv.empty()) continue;
        pv.free.value += size;
        pv.free_areas.push_back({size});
      }
      group.physical_volumes.push_back(std::move(pv));
    }
    return group;
  }

 private:
  LoopGroup group_;
  Words devices_;
};

// How lvcreate ends, by LVM's library, which is in a hurry where the program isn't: 0, or 5 when it
// refuses.
int lvcreate(lvm::LvmRunner& lvm, const Words& words, std::uint64_t extents) {
  Words options;
  Words devices;
  for (const std::string& word : words) (word.starts_with('/') ? devices : options).push_back(word);
  lvm::LvmCommand command{"lvcreate"};
  command.flag("-y").flag("--test").option("-n", "probe").option("-l", std::to_string(extents));
  const auto outcome = lvm.run(command.configured(options).operand(kGroup).configured(devices));
  REQUIRE(outcome);
  UNSCOPED_INFO(fmt::format("lvcreate of {}: {}", extents, outcome->explanation()));
  return outcome->exit_code;
}

std::string describe(const model::VolumeGroup& group) {
  Words areas;
  for (const model::PhysicalVolume& pv : group.physical_volumes) {
    Words lengths;
    for (const model::Extents area : pv.free_areas) lengths.push_back(std::to_string(area.value));
    areas.push_back(fmt::format("{}", fmt::join(lengths, "+")));
  }
  return fmt::format("{}", fmt::join(areas, ", "));
}

std::uint64_t free_of(const model::VolumeGroup& group) {
  std::uint64_t extents = 0;
  for (const model::PhysicalVolume& pv : group.physical_volumes) extents += pv.free.value;
  return extents;
}

enum class Pvs : std::uint8_t { kEmpty, kFragmented };

// Checks one group. `seed % 4` selects between 3 and 6 PVs.
void check_offers(Pvs pvs, unsigned seed) {
  std::mt19937 random{seed};
  const auto lvm = lvm::LvmSession::open();
  REQUIRE(lvm);
  ScatteredGroup group{3 + static_cast<int>(seed % 4)};
  if (pvs == Pvs::kFragmented) group.scatter(random);
  const model::VolumeGroup state = group.state();
  const std::string first = group.devices().front();
  const std::string last = group.devices().back();
  const std::vector<Words> layouts{
      {},
      {"-i2"},
      {"-i3", "-I64k"},
      {"-m1"},
      {"-m2", "--nosync"},
      {"--type=raid0", "-i2"},
      {"--type=raid5", "-i2"},
      {"--type=raid6", "-i3"},
      {"--type=raid10", "-i2", "-m1"},
      {"--type=mirror", "-m1"},
      {"--type=mirror", "-m1", "--mirrorlog=core"},
      {"--alloc=contiguous"},
      {"--alloc=cling", "-i2"},
      {"--alloc=cling", "-m1"},
      {"--alloc=contiguous", "--type=mirror", "-m1"},
      {"--alloc=anywhere", "-i2"},
      {"-i2", last, first},
  };
  for (const Words& words : layouts) {
    model::DeviceClass device_class;
    device_class.spare = {0};
    device_class.lvcreate_options = words;
    const auto available = model::available(state, device_class);
    REQUIRE(available);
    const std::uint64_t extents = available->value / kExtent;
    const model::Layout layout = model::layout_of(words);
    const std::uint64_t row = layout.stripes;
    INFO(fmt::format("seed {}: {} of [{}]: {} extents", seed, fmt::join(words, " "),
                     describe(state), extents));
    if (extents > 0) CHECK(lvcreate(**lvm, words, extents) == 0);
    if (extents > row) {
      const std::uint64_t smaller = (1 + random() % (extents / row - 1)) * row;
      CHECK(lvcreate(**lvm, words, smaller) == 0);
    }
    const bool exact = words.empty() || (pvs == Pvs::kEmpty && layout.policy != "anywhere");
    const std::uint64_t most =
        exact ? extents : model::max_possible_size(state, layout).value / kExtent;
    // If only a mirror's log lacks space, lvcreate does not fail, but makes the volume too small.
    const std::uint64_t needed = (most / row + 1) * layout.areas() + layout.logs;
    if (layout.logs == 0 || needed <= free_of(state))
      CHECK(lvcreate(**lvm, words, most + row) == 5);
  }
}

}  // namespace

TEST_CASE("lvcreate agrees with the bounds in a fragmented group [P-AVAIL-2, P-AVAIL-20]",
          "[.][long]") {
  check_offers(Pvs::kFragmented, 474645343);
}

TEST_CASE("lvcreate agrees with the bounds in many fragmented groups [P-AVAIL-2]", "[.][long]") {
  static const unsigned kFirstSeed = std::random_device{}();
  const unsigned round = GENERATE(range(0U, 4U));
  // Each section adds to the report. Without that, the runner takes the long case for a hang.
  DYNAMIC_SECTION("round " << round) { check_offers(Pvs::kFragmented, kFirstSeed + round); }
}

TEST_CASE("the available space is exact for equal empty PVs [P-AVAIL-2]", "[.][long]") {
  for (unsigned seed = 0; seed < 4; ++seed) check_offers(Pvs::kEmpty, seed);
}

TEST_CASE("LVM decides if a size above GetFreeBytes fits [P-AVAIL-2, P-CREATE-5, P-CREATE-6]",
          "[.][long]") {
  using contract::kMiB;
  // Each PV has 10 extents of 1 MiB.
  ServedGroup served{"vg_bound",
                     3,
                     "  - {name: bound, volume-group: vg_bound, spare-gb: 0, stripe: 2}\n",
                     {},
                     {.device = "11M"}};
  contract::Client& client = served.client();
  const auto offers = [&](std::int64_t size) {
    return eventually([&] { return contract::free_bytes(client, "bound") == size; });
  };
  CHECK(offers(20 * kMiB));
  const auto refused = client.create(contract::create_request("bound", "above", 22 * kMiB));
  INFO(refused.message);
  CHECK(refused.code == lvmd::Code::kResourceExhausted);
  CHECK(refused.says(fmt::format("free={}", 20 * kMiB)));

  // This leaves free areas of 10, 4 + 2 and 2 extents.
  must(fmt::format("lvcreate -q -an -Zn -Wn -n taken -l 12 vg_bound {}:4-7 {}:0-7",
                   served.group().device(1), served.group().device(2)));
  must("vgchange -q --alloc contiguous vg_bound");
  CHECK(offers(8 * kMiB));
  must("vgchange -q --alloc normal vg_bound");
  CHECK(offers(12 * kMiB));
  const auto created = client.create(contract::create_request("bound", "above", 14 * kMiB));
  REQUIRE(created.ok());
  CHECK(created.response.volume().size_bytes() == 14 * kMiB);
  CHECK(client.remove(contract::remove_request("bound", "above")).ok());
}

TEST_CASE("lvcreate fails and lvremove works in a group with a missing PV [P-STATE-5]",
          "[.][long]") {
  const auto lvm = lvm::LvmSession::open();
  REQUIRE(lvm);
  const ScatteredGroup group{3};
  must(fmt::format("lvcreate -q -an -Zn -Wn -n stays -l 2 {} {}", kGroup, group.devices()[0]));
  group.group().detach(2);
  CHECK(eventually([&] {
    return shell(fmt::format("vgs --noheadings -o vg_missing_pv_count {} 2>/dev/null | grep -qw 1",
                             kGroup))
               .exit_code == 0;
  }));
  CHECK(lvcreate(**lvm, {}, 1) == 5);
  CHECK(shell(fmt::format("lvremove -q -y {}/stays", kGroup)).exit_code == 0);
  must(fmt::format("vgreduce -q --removemissing {}", kGroup));
}
