#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include "lvmd/volumes/worker/execution/udev.hpp"
#include "tests/support/catch_runner/catch.hpp"

using namespace lvmd::volumes::worker;
using std::chrono_literals::operator""s;

namespace {

using lvmd::model::DeviceState;
using lvmd::model::LogicalVolume;

constexpr DeviceState kFive{.major = 253, .minor = 5};
constexpr DeviceState kSix{.major = 253, .minor = 6};

LogicalVolume volume(const std::string& name, const DeviceState& device) {
  LogicalVolume lv;
  lv.name = name;
  lv.device = device;
  return lv;
}

// The messages of kernel and udev, udevd's state, and a clock.
class UdevBacklogFixture {
 public:
  // Was started long enough ago for udevd to have seen earlier events.
  UdevBacklog backlog() {
    UdevBacklog backlog{[this] { return std::exchange(received_, {}); }, [this] { return busy; },
                        [this] { return now; }};
    now += UdevBacklog::kDeliveryDelay;
    return backlog;
  }
  // The kernel sends an event. Returns its number.
  std::uint64_t send(const std::string& action, unsigned minor) {
    received_.events.push_back(event(action, minor, ++seqnum_));
    return seqnum_;
  }
  void handle(unsigned minor, std::uint64_t seqnum) {
    auto handled = event("any", minor, seqnum);
    handled.handled = true;
    received_.events.push_back(handled);
  }
  void lose() { received_.lost = true; }

  bool busy = false;
  UdevBacklog::Clock::time_point now{};

 private:
  static lvmd::devmapper::BlockEvent event(const std::string& action, unsigned minor,
                                           std::uint64_t seqnum) {
    return {.action = action,
            .devname = "dm-" + std::to_string(minor),
            .dm_name = "",
            .dm_uuid = "",
            .major = 253,
            .minor = minor,
            .seqnum = seqnum};
  }

  lvmd::devmapper::BlockEvents received_;
  std::uint64_t seqnum_ = 100;
};

}  // namespace

TEST_CASE("a device number is free once udev has handled the removal [P-CREATE-11]") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  const auto change = fixture.send("change", 5);
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kFive)));
  const auto removal = fixture.send("remove", 5);
  fixture.send("add", 5);
  CHECK(backlog.has_pending_removal(volume("new", kFive)));
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kSix)));
  fixture.handle(5, change);
  CHECK(backlog.has_pending_removal(volume("new", kFive)));
  fixture.handle(5, removal);
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kFive)));
}

TEST_CASE("a reused device number is free after the second removal [P-CREATE-11]") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  const auto first = fixture.send("remove", 5);
  backlog.add_removed("data", kFive);
  fixture.send("add", 5);
  const auto second = fixture.send("remove", 5);
  fixture.handle(5, first);
  CHECK(backlog.has_pending_removal(volume("new", kFive)));
  CHECK(backlog.has_pending_removal(volume("data", kSix)));
  fixture.handle(5, second);
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kFive)));
  CHECK_FALSE(backlog.has_pending_removal(volume("data", kSix)));
}

TEST_CASE("a name is free when udev has handled the removal of its volume [P-CREATE-11]") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  const auto removal = fixture.send("remove", 5);
  backlog.add_removed("data", kFive);
  CHECK(backlog.has_pending_removal(volume("data", kSix)));
  CHECK_FALSE(backlog.has_pending_removal(volume("other", kSix)));
  fixture.handle(5, removal);
  CHECK_FALSE(backlog.has_pending_removal(volume("data", kSix)));
  // Another device gets the number.
  fixture.send("remove", 5);
  backlog.add_removed("other", kFive);
  CHECK_FALSE(backlog.has_pending_removal(volume("data", kSix)));
}

TEST_CASE("unseen events count as pending until udev is idle or a timeout [P-CREATE-11]") {
  UdevBacklogFixture fixture;
  fixture.busy = true;
  UdevBacklog backlog = fixture.backlog();
  CHECK(backlog.has_pending_removal(volume("new", kFive)));
  fixture.busy = false;
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kFive)));
  fixture.busy = true;
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kFive)));
  fixture.lose();
  CHECK(backlog.has_pending_removal(volume("new", kFive)));
  fixture.now += UdevBacklog::kUncertainPeriod;
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kFive)));
}

TEST_CASE("lost events count as pending for the delivery delay [P-CREATE-11]") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  fixture.lose();
  CHECK(backlog.has_pending_removal(volume("new", kFive)));
  fixture.now += UdevBacklog::kDeliveryDelay;
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kFive)));
}

TEST_CASE("the number of events has a limit, for a host without udevd") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  for (std::size_t event = 0; event < UdevBacklog::kMaxEvents; ++event) fixture.send("change", 5);
  CHECK(backlog.size() == UdevBacklog::kMaxEvents);
  fixture.send("change", 5);
  CHECK(backlog.size() == 0);
}

// The lost messages can be those of udev about events that were received.
TEST_CASE("the backlog is cleared when events are lost [P-CREATE-11]") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  fixture.send("remove", 5);
  backlog.add_removed("data", kFive);
  CHECK(backlog.size() == 1);
  for (unsigned minor = 6; minor < 60; ++minor) fixture.send("remove", minor);
  fixture.lose();
  CHECK(backlog.size() == 0);
  fixture.now += UdevBacklog::kDeliveryDelay;
  CHECK_FALSE(backlog.has_pending_removal(volume("new", kSix)));
  CHECK_FALSE(backlog.has_pending_removal(volume("data", kFive)));
  fixture.send("remove", 5);
  CHECK(backlog.has_pending_removal(volume("new", kFive)));
}

TEST_CASE("an event is pending until udev handles it or a later one of its device") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  CHECK(backlog.size() == 0);
  fixture.send("add", 5);
  const auto change = fixture.send("change", 5);
  fixture.send("change", 5);
  const auto other = fixture.send("change", 6);
  CHECK(backlog.size() == 4);
  fixture.handle(5, change);
  CHECK(backlog.size() == 2);
  fixture.handle(6, other);
  CHECK(backlog.size() == 1);
}

TEST_CASE("the backlog drops lost events and those before udevd stopped") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  const auto before = fixture.send("change", 5);
  backlog.forget_events();
  CHECK(backlog.size() == 0);
  fixture.send("change", 5);
  fixture.handle(5, before);
  CHECK(backlog.size() == 1);
  fixture.lose();
  CHECK(backlog.size() == 0);
}

TEST_CASE("changes wait for an idle udev after it has worked without a pause") {
  const bool pauses = GENERATE(false, true);
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  auto pending = fixture.send("change", 5);
  backlog.update();
  for (auto left = UdevBacklog::kBurstTime; left > 0s; --left) {
    CHECK(backlog.limit() == UdevBacklog::kBurstEvents);
    fixture.now += 1s;
    if (pauses) fixture.handle(5, pending);
    const auto earlier = std::exchange(pending, fixture.send("change", 5));
    if (!pauses) fixture.handle(5, earlier);
    CHECK(backlog.size() == 1);
  }
  fixture.handle(5, pending);
  CHECK(backlog.size() == 0);
  CHECK(backlog.limit() == (pauses ? UdevBacklog::kBurstEvents : 0));
  CHECK(backlog.limit(UdevBacklog::kIdleTimeout) == UdevBacklog::kBurstEvents);
  fixture.now += UdevBacklog::kBurstTime;
  CHECK(backlog.limit() == UdevBacklog::kBurstEvents);
}

TEST_CASE("a stopped udevd does not make each change wait") {
  UdevBacklogFixture fixture;
  UdevBacklog backlog = fixture.backlog();
  for (std::size_t size = 1; size < 4; ++size) {
    fixture.send("change", 5);
    CHECK(backlog.size() == size);
    CHECK(backlog.limit() == UdevBacklog::kBurstEvents);
    fixture.now += UdevBacklog::kBurstTime;
  }
}
