// Explores the states of a world: all orders of its events up to a number of faults, or random
// orders. A world has
//
//   State                          a value without padding or pointers
//   events(state, Events<State>&)  adds each event that can happen in the state, except faults
//   faults(state, Events<State>&)  adds the faults
//
// The first event of the kinds kProgress and kRemedy is what happens once the faults have ended. A
// state without such an event is an end.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <type_traits>
#include <unordered_map>
#include <vector>

namespace lvmd::simulation {

enum class Kind : std::uint8_t {
  // It happens sooner or later.
  kProgress,
  // A person runs a command that a message names.
  kRemedy,
  // It may happen, or not.
  kChance,
  // Like kChance, but it counts against the limit.
  kFault,
};

template <typename State>
struct Event {
  Kind kind{};
  std::string_view name;
  // The index of the claim, or -1.
  int claim = -1;
  State next;
  // The invariant that the event breaks, or null.
  const char* violation = nullptr;

  [[nodiscard]] std::string text() const {
    return claim <= 0 ? std::string{name} : fmt::format("{} (claim {})", name, claim + 1);
  }
};

template <typename State>
using Events = std::vector<Event<State>>;

template <typename Value>
std::string_view bytes_of(const Value& value) {
  static_assert(std::has_unique_object_representations_v<Value>);
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

// Remembers the results of a pure function, because the planners are slow beside the search.
template <typename Key, typename Value>
class Memo {
 public:
  template <typename Function>
  const Value& get(const Key& key, const Function& compute) {
    auto found = values_.find(key);
    if (found == values_.end()) found = values_.emplace(key, compute()).first;
    return found->second;
  }

 private:
  struct Bytes {
    std::size_t operator()(const Key& key) const {
      return std::hash<std::string_view>{}(bytes_of(key));
    }
    bool operator()(const Key& a, const Key& b) const { return bytes_of(a) == bytes_of(b); }
  };
  std::unordered_map<Key, Value, Bytes, Bytes> values_;
};

struct Exploration {
  std::size_t states = 0;
  // The broken invariant and its trace. Empty if all hold.
  std::string failure{};
};

inline constexpr const char* kEndless = "4: the move goes on for ever without a fault";

inline std::string failure_text(const char* violation, const std::vector<std::string>& trace) {
  std::string text = fmt::format("invariant {}", violation);
  for (std::size_t i = 0; i < trace.size(); ++i) text += fmt::format("\n{:3}. {}", i + 1, trace[i]);
  return text;
}

template <typename State>
const Event<State>* next_without_faults(const Events<State>& events) {
  const auto found = std::ranges::find_if(
      events, [](const Event<State>& event) { return event.kind <= Kind::kRemedy; });
  return found == events.end() ? nullptr : &*found;
}

// A breadth-first search, so the first failure has a shortest trace.
template <typename World>
class Search {
  using State = typename World::State;

 public:
  explicit Search(World& world) : world_(world) {}

  Exploration run(const State& start, std::uint8_t faults) {
    add({.state = start, .faults_left = faults});
    Events<State> events;
    for (std::uint32_t at = 0; at < nodes_.size(); ++at) {
      const Node node = nodes_[at];
      events.clear();
      world_.events(node.state, events);
      if (node.faults_left > 0) world_.faults(node.state, events);
      const Event<State>* const certain = next_without_faults(events);
      for (const Event<State>& event : events) {
        const int left = node.faults_left - (event.kind == Kind::kFault ? 1 : 0);
        if (event.violation != nullptr) return fail(event.violation, at, event.text());
        const std::uint32_t next = add({.state = event.next,
                                        .faults_left = static_cast<std::uint8_t>(left),
                                        .event = static_cast<std::uint8_t>(&event - events.data()),
                                        .parent = at});
        if (&event == certain) nodes_[at].next = next;
      }
    }
    return check_ends();
  }

 private:
  static constexpr std::uint32_t kNone = ~0U;

  struct Node {
    State state;
    std::uint8_t faults_left = 0;
    std::uint8_t event = 0;
    std::uint32_t parent = kNone;
    std::uint32_t next = kNone;
  };

  std::uint32_t& slot_of(const State& state) {
    std::size_t at = std::hash<std::string_view>{}(bytes_of(state));
    for (;; ++at) {
      std::uint32_t& slot = table_[at & (table_.size() - 1)];
      if (slot == kNone || bytes_of(nodes_[slot].state) == bytes_of(state)) return slot;
    }
  }

  // A state is explored again only if more faults are left.
  std::uint32_t add(const Node& node) {
    if (2 * nodes_.size() >= table_.size()) {
      table_.assign(4 * table_.size(), kNone);
      for (std::uint32_t i = 0; i < nodes_.size(); ++i) slot_of(nodes_[i].state) = i;
    }
    std::uint32_t& slot = slot_of(node.state);
    if (slot != kNone && nodes_[slot].faults_left >= node.faults_left) return slot;
    slot = static_cast<std::uint32_t>(nodes_.size());
    nodes_.push_back(node);
    return slot;
  }

  Exploration check_ends() {
    std::vector<std::uint32_t> reached_from(nodes_.size(), kNone);
    for (std::uint32_t first = 0; first < nodes_.size(); ++first) {
      std::uint32_t at = first;
      for (; at != kNone && reached_from[at] == kNone; at = nodes_[at].next)
        reached_from[at] = first;
      if (at != kNone && reached_from[at] == first) return fail(kEndless, at, "and round again");
    }
    return {.states = nodes_.size()};
  }

  Exploration fail(const char* violation, std::uint32_t at, const std::string& last) {
    std::vector<std::string> trace{last};
    for (; nodes_[at].parent != kNone; at = nodes_[at].parent) {
      Events<State> events;
      world_.events(nodes_[nodes_[at].parent].state, events);
      world_.faults(nodes_[nodes_[at].parent].state, events);
      trace.push_back(events.at(nodes_[at].event).text());
    }
    std::ranges::reverse(trace);
    return {.states = nodes_.size(), .failure = failure_text(violation, trace)};
  }

  World& world_;
  std::deque<Node> nodes_;
  std::vector<std::uint32_t> table_ = std::vector<std::uint32_t>(1024, kNone);
};

template <typename World>
Exploration explore(World& world, const typename World::State& start, std::uint8_t faults) {
  return Search<World>{world}.run(start, faults);
}

// One order of events, which a case or a random walk chooses.
template <typename World>
class Run {
 public:
  using State = typename World::State;

  Run(World& world, const State& start) : world_(world), state_(start) {}

  [[nodiscard]] const State& state() const { return state_; }
  [[nodiscard]] const std::vector<std::string>& trace() const { return trace_; }
  [[nodiscard]] const char* violation() const { return violation_; }

  [[nodiscard]] Events<State> events(bool with_faults = true) const {
    Events<State> events;
    if (violation_ == nullptr) world_.events(state_, events);
    if (violation_ == nullptr && with_faults) world_.faults(state_, events);
    return events;
  }

  void take(const Event<State>& event) {
    trace_.push_back(event.text());
    state_ = event.next;
    violation_ = event.violation;
  }

  // Returns false if the event cannot happen now.
  bool take(std::string_view text) {
    const auto& possible = events();
    const auto found = std::ranges::find(possible, text, &Event<State>::text);
    if (found == possible.end()) return false;
    take(*found);
    return true;
  }

  // Goes on without faults until `is_there` holds, or no event up to the kind `last` is left.
  template <typename Predicate>
  bool advance(const Predicate& is_there, Kind last = Kind::kProgress) {
    constexpr int kLongest = 500;
    for (int steps = 0; !is_there(state_); ++steps) {
      if (steps == kLongest) violation_ = kEndless;
      const Events<State> all = events(/*with_faults=*/false);
      const Event<State>* const next = next_without_faults(all);
      if (next == nullptr || next->kind > last) return false;
      take(*next);
    }
    return true;
  }

  void settle(Kind last = Kind::kProgress) {
    advance([](const State&) { return false; }, last);
  }

 private:
  World& world_;
  State state_;
  std::vector<std::string> trace_;
  const char* violation_ = nullptr;
};

// Leaves out events of a failed run for as long as it still fails.
template <typename World>
std::string shorten(World& world, const typename World::State& start, const Run<World>& failed) {
  std::vector<std::string> trace = failed.trace();
  const char* violation = failed.violation();
  for (std::size_t omitted = 0; omitted < trace.size(); ++omitted) {
    Run<World> run{world, start};
    for (std::size_t i = 0; i < trace.size(); ++i)
      if (i != omitted) run.take(trace[i]);
    run.settle(Kind::kRemedy);
    if (run.violation() == nullptr || run.trace().size() >= trace.size()) continue;
    trace = run.trace();
    violation = run.violation();
    omitted = static_cast<std::size_t>(-1);
  }
  return failure_text(violation, trace);
}

// Each walk has up to `faults` faults among its events, and then goes on to its end.
template <typename World>
Exploration walk(World& world, const typename World::State& start, int walks, int faults) {
  constexpr int kSteps = 120;
  Exploration result;
  for (int seed = 0; seed < walks; ++seed) {
    std::mt19937 random{static_cast<unsigned>(seed)};
    // Most faults end a move, so the first one must often come late.
    const auto first = static_cast<int>(random() % (kSteps / 2));
    const auto calm = 2 + (random() % 6);
    Run<World> run{world, start};
    for (int step = 0, left = faults; step < kSteps; ++step) {
      if (left == 0 && next_without_faults(run.events(false)) == nullptr) break;
      const bool is_fault = step >= first && left > 0 && random() % calm == 0;
      auto events = run.events(is_fault);
      std::erase_if(events,
                    [&](const auto& one) { return (one.kind == Kind::kFault) != is_fault; });
      if (events.empty()) continue;
      run.take(events[random() % events.size()]);
      left -= is_fault ? 1 : 0;
    }
    run.settle(Kind::kRemedy);
    result.states += run.trace().size();
    if (run.violation() == nullptr) continue;
    result.failure = shorten(world, start, run);
    break;
  }
  return result;
}

}  // namespace lvmd::simulation
