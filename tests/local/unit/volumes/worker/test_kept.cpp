#include <fmt/format.h>

#include "lvmd/model/capacity/available.hpp"
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/erasure.hpp"
#include "lvmd/volumes/worker/plan/kept.hpp"
#include "sample_group.hpp"
#include "tests/support/catch_runner/catch.hpp"

using lvmd::Code;
using namespace lvmd::volumes::worker;
using namespace lvmd::volumes::worker::test;
using namespace std::chrono_literals;
namespace model = lvmd::model;

namespace {

constexpr std::chrono::sys_seconds kRemoved{1'000'000s};

model::ClassCatalog keeping() {
  model::ClassCatalog catalog = classes_of_vg0();
  for (auto& each : catalog.device_classes) each.keep_removed = 24h;
  return catalog;
}

// A greater number is younger. `kind` is the last character of the reserved name.
model::LogicalVolume removed(int number, bool is_thin, std::uint64_t extents = 10,
                             char kind = 'c') {
  auto lv = volume(fmt::format("{}{:011x}{}", model::kErasurePrefix, number, kind),
                   is_thin ? model::LvRole::kThin : model::LvRole::kPlain, extents);
  lv.id = std::to_string(number);
  lv.attr = "-wi------k";
  lv.tags = {model::removal_tag({.at = kRemoved, .remover = "0:lvmctl", .name = "data"})};
  if (!is_thin) lv.extents = {{0, extents}};
  return lv;
}

model::LogicalVolume& at(model::VolumeGroup& group, std::string_view name) {
  return *std::ranges::find(group.logical_volumes, name, &model::LogicalVolume::name);
}

void set_free(model::VolumeGroup& group, std::uint64_t extents) {
  for (auto& pv : group.physical_volumes) pv.free_areas = {pv.free = {extents / 2}};
}

std::string released(const model::VolumeGroup& group,
                     const model::Circumstances& circumstances = {},
                     const model::ClassCatalog& catalog = keeping()) {
  const auto next = model::next_release(group, catalog, circumstances);
  return next ? next->lv->id : "none";
}

bool is_kept_at_removal(const model::VolumeGroup& group, const char* name,
                        const char* device_class) {
  const auto plan = plan_remove(group, keeping(), {.name = name, .device_class = device_class});
  REQUIRE(plan);
  return !plan->intent.keep.empty();
}

}  // namespace

TEST_CASE("a removal records the former name before it frees it [P-KEEP-1]", "[worker]") {
  auto group = sample_group();
  at(group, "plain").tags = {"lvmd.v1:removed=outdated"};
  const auto plan =
      plan_remove(group, keeping(),
                  {.name = "plain", .device_class = "ssd", .remover = "0:lvmctl", .now = kRemoved});
  REQUIRE(plan);
  CHECK(lines(*plan) ==
        std::vector<std::string>{"lvchange -a n vg0/plain",
                                 "lvchange --addtag=lvmd.v1:removed=1000000/1086400/0:lvmctl/plain "
                                 "--deltag=lvmd.v1:removed=outdated vg0/plain -k y",
                                 "lvrename vg0/plain vg0/e7a5ed00-0000-8000-8000-00000000001c"});
  CHECK(intent_from_text(to_text(plan->intent)) == plan->intent);
}

TEST_CASE("only volumes are kept, and only if LVM can rename them [P-KEEP-1]", "[worker]") {
  using Change = void (*)(model::VolumeGroup&, model::LogicalVolume&);
  const auto [change, expected] = GENERATE(table<Change, bool>(
      {{[](auto&, auto& lv) { lv.origin = "source"; }, true},
       {[](auto&, auto& lv) { lv.segment_type = "raid1"; }, true},
       {[](auto&, auto& lv) { lv.writable = false; }, true},
       {[](auto&, auto& lv) {
          lv.writable = false;
          lv.origin = "source";
        },
        false},
       {[](auto&, auto& lv) {
          lv.writable = false;
          lv.origin = "source";
          lv.tags = {"lvmd.v1:sealed=m", "lvmd.v1:retired=m"};
        },
        true},
       {[](auto&, auto& lv) {
          lv.tags = {"lvmd.v1:class=thin", "lvmd.v1:size=1", "lvmd.v1:access=ro"};
        },
        false},
       {[](auto&, auto& lv) { lv.tags = {"lvmd.v1:round=m"}; }, false},
       {[](auto&, auto& lv) { lv.tags = {"lvmd.v1:restore=m"}; }, false},
       {[](auto&, auto& lv) { lv.tags = {"lvmd.v1:restore=m", "lvmd.v1:accepted=1"}; }, true},
       {[](auto&, auto& lv) { lv.segment_type = "writecache"; }, false},
       {[](auto& group, auto&) { group.physical_volumes[1].missing = true; }, false},
       {[](auto& group, auto&) { group.copies.max_text_size = {4096}; }, false}}));
  auto group = sample_group();
  change(group, at(group, "thin1"));
  CHECK(is_kept_at_removal(group, "thin1", "thin") == expected);
}

TEST_CASE("a damaged record neither hides a kept volume nor ends its time at once [P-KEEP-2]",
          "[worker]") {
  auto lv = removed(1, false);
  CHECK(model::removal_of(lv).name == "data");
  CHECK(model::removal_of(lv).remover == "0:lvmctl");
  for (const char* const value :
       {"x", "1/2", "2/1/a/b", "-1/2/a/b", "1/99999999999999999999/a/b", "1/2/a/"}) {
    lv.tags = {model::private_tag(model::kRemovedKey, value)};
    const model::RemovalRecord record = model::removal_of(lv);
    CHECK((record.name == lv.name && record.until - record.at == 24h));
  }
}

TEST_CASE("the space of removed volumes is offered only by a class that keeps them [P-KEEP-3]",
          "[worker]") {
  auto group = sample_group();
  set_free(group, 200);
  const auto extents = [&group](const model::ClassCatalog& catalog, const char* name) {
    return model::offered(group, *catalog.find_device_class(name))->value / kExtent;
  };
  auto erasing = removed(1, false, 8, '0');
  erasing.tags.clear();
  group = with(group, erasing);
  CHECK(extents(classes_of_vg0(), "ssd") == 200);
  CHECK(extents(keeping(), "ssd") == 208);

  auto both_disks = removed(2, false, 40);
  both_disks.extents = {{0, 20}, {1, 20}};
  group = with(with(group, both_disks), removed(3, true, 80));
  CHECK(extents(keeping(), "ssd") == 248);
  CHECK(extents(keeping(), "striped") == 240);
  CHECK(extents(keeping(), "thin") == 90);
  CHECK(model::available(model::after_erasures(group), keeping().device_classes[0])->value ==
        208 * kExtent);
  // A thin volume may be empty, so a move cannot count on its size.
  at(group, "pool0").usage = {.data_percent = 60};
  CHECK(model::after_releases(group).find("pool0")->usage->data_percent == 60);
}

// The expectations are properties that follow from the rule, for every combination.
TEST_CASE("lvmd releases only what helps, the oldest first, until no cause is left [P-KEEP-4]",
          "[worker]") {
  const unsigned thin_ones = GENERATE(range(0U, 16U));
  const double usage = GENERATE(0.0, 69.9, 70.0, 100.0);
  const std::uint64_t free = GENERATE(0U, 60U, 78U, 80U);
  const bool lacks_disk = GENERATE(false, true);
  const std::string blocked = GENERATE("", "0");
  const std::string expired = GENERATE("", "2");
  CAPTURE(thin_ones, usage, free, lacks_disk, blocked, expired);
  auto group = sample_group();
  set_free(group, free);
  group.physical_volumes[1].missing = lacks_disk;
  at(group, "pool0").usage = {.data_percent = usage};
  for (int number = 0; number < 4; ++number)
    group = with(group, removed(number, ((thin_ones >> number) & 1U) != 0));

  const model::Circumstances circumstances{.expired = {expired}, .blocked = {blocked}};
  const auto has_cause = [&](const model::LogicalVolume& lv) {
    if (!model::is_kept(lv) || lv.id == blocked) return false;
    if (!lv.pool.empty() && usage >= 70) return true;
    return !lacks_disk &&
           (lv.id == expired ||
            (lv.pool.empty() && model::after_erasures(group).free().value < 80 * kExtent));
  };
  while (const auto next = model::next_release(group, keeping(), circumstances)) {
    REQUIRE(has_cause(*next->lv));
    for (const model::LogicalVolume& older : group.logical_volumes)
      if (older.name < next->lv->name && older.pool == next->lv->pool)
        CHECK_FALSE(has_cause(older));
    const model::LogicalVolume lv = *next->lv;
    std::erase(group.logical_volumes, lv);
    if (lv.pool.empty()) group = with(group, removed(std::stoi(lv.id), false, 10, '0'));
  }
  CHECK(std::ranges::none_of(group.logical_volumes, has_cause));
}

TEST_CASE("each need of live volumes releases a kept one [P-KEEP-4]", "[worker]") {
  auto group = with(with(sample_group(), removed(1, true)), removed(2, false));
  set_free(group, 100);
  auto catalog = keeping();
  model::ThinPoolTarget& pool = *catalog.device_classes[3].thin_pool;
  at(group, "pool0").usage = {.data_percent = 60, .metadata_percent = 20};
  REQUIRE(released(group) == "none");
  SECTION("a request") {
    CHECK(released(group, {.requested = ""}) == "2");
    CHECK(released(group, {.requested = "pool0"}) == "1");
    CHECK(released(group, {.requested = "other"}) == "none");
  }
  SECTION("a high-water mark") {
    pool.data_high_water_percent = 60;
    CHECK(released(group, {}, catalog) == "1");
  }
  SECTION("the metadata of the pool") {
    at(group, "pool0").usage->metadata_percent = 70;
    CHECK(released(group) == "1");
  }
  SECTION("a pool waits for a discard, unless it is nearly full") {
    group = with(group, removed(0, true, 10, 'd'));
    at(group, "pool0").usage->data_percent = 89;
    CHECK(released(group) == "none");
    at(group, "pool0").usage->data_percent = 90;
    CHECK(released(group) == "1");
  }
  SECTION("a pool that cannot grow") {
    pool.autoextend = {.threshold_percent = 60, .reserve = {100 * kExtent}};
    for (const char* const part : {"pool0_tdata", "pool0_tmeta"})
      group = with(group, volume(part, model::LvRole::kInternal, 1));
    CHECK(released(group, {}, catalog) == "1");
    std::erase(group.logical_volumes, removed(1, true));
    CHECK(released(group, {}, catalog) == "2");
    pool.autoextend->max_size = {50 * kExtent};
    CHECK(released(group, {}, catalog) == "none");
  }
  SECTION("the removal of a disk") {
    at(group, removed(2, false).name).tags.emplace_back("lvmd.v1:release=disk");
    CHECK(released(group) == "2");
  }
  SECTION("the metadata of the group") {
    group.copies = {.max_text_size = {40'000}, .free = {9'999}};
    CHECK(released(group) == "1");
    CHECK(released(with(group, removed(0, false, 1, '0'))) == "none");
  }
  SECTION("their number") {
    for (int number = 3; number <= model::kMaxKeptVolumes; ++number)
      group = with(group, removed(number, true));
    CHECK(released(group) == "none");
    CHECK(released(with(group, removed(999, true))) == "1");
  }
}

TEST_CASE("a wrong clock neither empties the list nor keeps a volume forever [P-KEEP-5]",
          "[worker]") {
  const auto group = with(with(sample_group(), removed(1, true)), removed(2, false));
  const auto count = [&group](auto wall_at_start, auto wall, auto running) {
    model::Expiry expiry;
    expiry.observe(group, {.wall = kRemoved + wall_at_start, .steady = {}});
    const model::Expiry::Now now{.wall = kRemoved + wall,
                                 .steady = std::chrono::steady_clock::time_point{running}};
    expiry.observe(group, now);
    return expiry.expired(now).size();
  };
  CHECK(count(0h, 24h - 1s, 24h - 1s) == 0);
  CHECK(count(0h, 24h, 24h) == 2);
  CHECK(count(20h, 24h, 4h) == 2);
  // The clock jumps while lvmd runs.
  CHECK(count(0h, 9000h, 23h) == 0);
  CHECK(count(0h, -9000h, 24h) == 2);
  // It is ahead at the start, and is then corrected or not.
  CHECK(count(9000h, 9000h, 9min) == 0);
  CHECK(count(9000h, 9000h, 10min) == 1);
  CHECK(count(9000h, 9000h, 20min) == 2);
  CHECK(count(9000h, 2h, 1h) == 0);
}

TEST_CASE("a volume returns without its owner, and a retired one stays inactive [P-KEEP-6]",
          "[worker]") {
  auto lv = removed(1, true, 90);
  const std::string tag = lv.tags.front();
  const std::string path = "vg0/" + lv.name;
  lv.tags.emplace_back("lvmd.v1:owner=files");
  const auto plan = [&lv](const char* name, const char* id = "1") {
    return plan_undelete(with(sample_group(), lv), keeping(), {.id = id, .name = name});
  };
  CHECK(lines(*plan("data")) ==
        std::vector<std::string>{"lvchange -a n " + path,
                                 "lvchange --deltag=lvmd.v1:owner=files " + path,
                                 "lvrename " + path + " vg0/data", "lvchange -y -a y vg0/data -K",
                                 "lvchange --deltag=" + tag + " vg0/data -k n"});
  CHECK(plan("plain").error().code == Code::kAlreadyExists);
  CHECK(plan(lv.name.c_str()).error().code == Code::kInvalidArgument);
  CHECK(plan("data", "2").error().code == Code::kNotFound);
  SECTION("the volume of a deleted claim") {
    lv.tags = {tag, "lvmd.v1:pv=released=true&name=pvc", "lvmd.v1:release=disk"};
    CHECK(lines(*plan("data")).at(1) ==
          "lvchange --addtag=lvmd.v1:pv=name=pvc --deltag=lvmd.v1:release=disk "
          "--deltag=lvmd.v1:pv=released=true&name=pvc " +
              path);
  }
  SECTION("retired") {
    lv.tags = {tag, "lvmd.v1:retired=m"};
    CHECK(lines(*plan("data")).size() == 3);
    CHECK(lines(*plan("data")).back() == "lvchange --deltag=" + tag + " vg0/data");
  }
  SECTION("beyond the ratio of the pool") {
    lv.size.value += kExtent;
    CHECK(plan("data").error().code == Code::kResourceExhausted);
  }
  SECTION("a repeated request") {
    lv.name = "data";
    CHECK(plan("data")->commands.empty());
    CHECK(plan("other").error().code == Code::kNotFound);
  }
}

TEST_CASE("a release erases as the class demands, and zeroes without a class [P-KEEP-7]",
          "[worker]") {
  const auto lv = removed(1, false);
  const auto group = with(sample_group(), lv);
  CHECK(lines(*plan_release(group, keeping(), lv)).back().starts_with("lvremove "));
  CHECK(lines(*plan_release(group, {}, lv)).back().ends_with("-000000000010"));
  CHECK(find_kept(with(sample_group(), removed(1, false, 10, '0')), "1").error().code ==
        Code::kNotFound);
}
