// Recovery against a model of LVM that crashes after each step of a change, and then again after
// each step of the recovery.
#include "lvmd/model/capacity/retention.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/volumes/worker/recovery/recovery.hpp"
#include "sample_group.hpp"
#include "tests/local/unit/filesystem/mount_table/scratch_tree.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/recovery/changes.hpp"
#include "tests/support/recovery/model_executor.hpp"

namespace lvmd::volumes::worker::test::crashes {
namespace {

struct Events final : WorkerEventSink {
  void step_started(std::string_view /*what*/,
                    std::optional<std::chrono::seconds> /*limit*/) override {}
  void step_ended() override {}
  void hidden_changed(const std::vector<std::string>& /*volumes*/) override {}
  void warnings_changed(const std::vector<std::string>& now) override { warnings = now; }
  void erasure_changed(const std::string& /*text*/, std::uint64_t /*remaining_bytes*/,
                       std::uint64_t /*failures*/) override {}

  std::vector<std::string> warnings;
};

// A line for each LV, with all that its user would notice.
std::set<std::string> view_of(const ModelHost& host) {
  std::set<std::string> view;
  for (const model::LogicalVolume& lv : host.group.logical_volumes) {
    if (!host.contents.contains(lv.id)) continue;
    const std::string& content = host.contents.at(lv.id);
    if (model::is_removed(lv)) {
      view.insert((model::is_kept(lv) ? "kept: " : "under erasure: ") + content);
      continue;
    }
    std::string line = fmt::format("{}, {} MiB: {}", lv.name, lv.size.value / kMiB, content);
    if (!lv.writable) line += ", read-only";
    if (!lv.is_active() || lv.skips_activation()) line += ", inactive";
    if (lv.device && lv.device->suspended) line += ", suspended";
    if (host.outdated_sizes.contains(lv.id)) line += ", with a small device";
    if (model::find_value(lv.tags, model::kRemovedKey)) line += ", marked as removed";
    view.insert(line);
  }
  return view;
}

class World {
 public:
  World() { host.group.logical_volumes = {volume("pool0", model::LvRole::kThinPool, 50)}; }

  [[nodiscard]] IntentLog intents() const { return IntentLog::open(state_.path, "vg0").value(); }

  // Does what the worker does with a plan. Returns false if it has crashed after `steps`.
  bool execute(const Plan& plan, std::optional<int> steps = std::nullopt) try {
    ModelExecutor executor{host, steps};
    IntentLog log = intents();
    REQUIRE(log.begin(plan.intent));
    executor.end_step();
    // Catch2 would take a Crash inside REQUIRE for a failure.
    Status done;
    for (const lvm::LvmCommand& command : plan.commands)
      if (done) done = executor.run(command);
    if (done && plan.intent.hides_volume())
      done = executor.make_ready(host.at(plan.intent.volume), plan.intent);
    REQUIRE(done);
    REQUIRE(log.end(plan.intent.volume));
    return true;
  } catch (const Crash&) {
    return false;
  }

  // Does what a new worker does. Returns false if it has crashed after `steps`.
  bool recover(std::optional<int> steps = std::nullopt) try {
    ModelExecutor executor{host, steps};
    IntentLog log = intents();
    const model::ClassCatalog classes = two_classes();
    events.warnings.clear();
    Recovery recovery{classes, log, executor, events};
    recovery.resume();
    if (!host.is_locked) recovery.run();
    return true;
  } catch (const Crash&) {
    return false;
  }

  // Makes the changes before the one with this name, and returns the plan of that one.
  Plan prepare(const std::string& name) {
    for (const Change& change : all_changes()) {
      // Each volume gets new data, so that an older or a foreign content is noticed.
      for (const model::LogicalVolume& lv : host.group.logical_volumes)
        if (host.contents.contains(lv.id) && lv.writable && !model::is_removed(lv))
          host.contents[lv.id] = fmt::format("{} before {}", lv.name, change.name);
      const auto plan = change.plan(host.group);
      INFO(change.name << ": " << (plan ? "" : plan.error().message));
      REQUIRE(plan);
      if (change.name == name) return *plan;
      execute(*plan);
    }
    throw std::out_of_range{name};
  }

  ModelHost host{.group = sample_group()};
  Events events;

 private:
  filesystem::ScratchTree state_;
};

// Returns the number of steps after which the change has crashed.
int crash_everywhere(World& world, const Plan& plan, bool reboots) {
  const ModelHost start = world.host;
  const auto before = view_of(start);
  world.execute(plan);
  const auto after = view_of(world.host);
  REQUIRE(before != after);

  for (int first = 1;; ++first) {
    bool has_recovered = false;
    for (int second = 1; !has_recovered; ++second) {
      CAPTURE(first, second);
      world.host = start;
      if (world.execute(plan, first)) return first - 1;
      if (reboots) world.host.reboot();
      has_recovered = world.recover(second);
      if (!has_recovered) {
        if (reboots) world.host.reboot();
        world.recover();
      }
      const auto found = view_of(world.host);
      CAPTURE(before, after, found, world.events.warnings);
      REQUIRE((found == before || found == after));
      REQUIRE(world.events.warnings.empty());
      REQUIRE(world.intents().empty());
    }
  }
}

TEST_CASE(
    "after crashes at any two steps, a change is complete or undone [P-INTENT-1, P-INTENT-4, "
    "P-INTENT-6, P-REVERT-3, P-KEEP-8]",
    "[worker]") {
  const bool reboots = GENERATE(false, true);
  for (const Change& change : all_changes()) {
    CAPTURE(change.name, reboots);
    World world;
    const Plan plan = world.prepare(change.name);
    CHECK(crash_everywhere(world, plan, reboots) > static_cast<int>(plan.commands.size()));
  }
}

TEST_CASE("recovery leaves another volume of the same name alone [P-INTENT-1]", "[worker]") {
  const std::string name = GENERATE("create thick", "remove", "remove with an erasure", "keep");
  CAPTURE(name);
  World world;
  const Plan plan = world.prepare(name);
  // The crash follows the first step of the first command.
  world.execute(plan, 2);
  model::LogicalVolume& other = world.host.at(plan.intent.volume);
  other.id = "made by hand";
  other.tags.clear();
  world.host.contents[other.id] = "precious";
  const auto before = view_of(world.host);
  world.recover();
  CHECK(view_of(world.host) == before);
  CHECK(world.intents().empty());
}

TEST_CASE("recovery does not continue a removal that may be wrong by now [P-INTENT-2]",
          "[worker]") {
  World world;
  const Plan plan = world.prepare("remove");
  const auto before = view_of(world.host);
  // The crash follows the record.
  world.execute(plan, 1);
  SECTION("the record is old") {
    world.host.group.seqno += 1000;
    world.recover();
    CHECK(world.events.warnings.size() == 1);
    CHECK_FALSE(world.intents().empty());
  }
  SECTION("the volume group is another one") {
    world.host.group.id = "another";
    world.recover();
  }
  SECTION("the volume is in use") {
    world.host.at(plan.intent.volume).device->open_count = 1;
    world.recover();
    CHECK(world.intents().empty());
  }
  CHECK(view_of(world.host) == before);
}

TEST_CASE("recovery removes a snapshot whose source may have been written to [P-INTENT-6]",
          "[worker]") {
  World world;
  const Plan plan = world.prepare("snapshot");
  world.host.at("t").device->open_count = 1;
  const ModelHost start = world.host;
  for (int steps = 1; !world.execute(plan, steps); ++steps) {
    CAPTURE(steps);
    world.recover();
    CHECK(view_of(world.host) == view_of(start));
    world.host = start;
  }
}

TEST_CASE("recovery resumes no device while another process holds LVM's lock [P-INTENT-4]",
          "[worker]") {
  World world;
  // The crash follows the suspension.
  world.execute(world.prepare("expand thick"), 2);
  world.host.is_locked = true;
  world.recover();
  CHECK(world.host.at("a").device->suspended);
  world.host.is_locked = false;
  world.recover();
  CHECK_FALSE(world.host.at("a").device->suspended);
}

}  // namespace
}  // namespace lvmd::volumes::worker::test::crashes
