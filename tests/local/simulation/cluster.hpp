// A VolumeMove between two nodes, with two replicas of csi-controller, Kubernetes and a person.
#pragma once

#include <set>
#include <string>

#include "tests/local/simulation/objects.hpp"
#include "tests/support/simulation/explorer.hpp"
#include "tests/support/simulation/volumes.hpp"

namespace lvmd::simulation {

enum class Pod : std::uint8_t { kNone, kOnSource, kWaitingForSource, kOnTarget };

// What the nodes have for one claim.
struct ClaimVolumes {
  Volume source{};
  Volume target{};
  Pod pod = Pod::kOnSource;
  std::uint8_t writes = 0;
  // The memory of the target's reconciler.
  Round round{};
  bool is_without_rounds = false;
  bool is_refused = false;
  // The order that the source's reconciler sees while its watch lags.
  bool lags = false;
  Link lagging_link{};

  // What the invariants need to know of the past.
  bool is_forced = false;
  bool has_returned_to_source = false;
  bool has_written_on_target = false;
  // After an order, the node of the other copy has had all data of this one.
  bool may_lose_source = false;
  bool may_lose_target = false;
};

// How many of its reads the second replica has made: the VolumeMove, the sources too, or all.
enum class Reads : std::uint8_t { kNone, kMove, kSources, kAll };

// An earlier state of the objects. It is the number of an entry in a table, to keep states small.
class Earlier {
 public:
  Earlier() = default;
  explicit Earlier(const Objects& objects);
  [[nodiscard]] Objects get() const;

 private:
  std::array<std::uint8_t, sizeof(std::uint32_t)> number_{};
};

struct Cluster {
  Objects objects{};
  std::array<ClaimVolumes, kMostClaims> volumes{};
  bool is_source_down = false;
  bool is_target_down = false;
  // The first replica reads and writes in one event. The second one can be slow.
  Reads reads = Reads::kNone;
  Earlier read{};
  bool has_backup = false;
  Earlier backup{};
  // A copy may stay without an object, because an object was lost or a person has kept it.
  bool may_leave_copies = false;
};

// Returns the state in which the VolumeMove is new, and a pod runs with each claim.
[[nodiscard]] Cluster new_cluster(int claims, bool is_source_thin, bool is_target_thin);

class ClusterWorld {
 public:
  using State = Cluster;

  void events(const Cluster& state, Events<Cluster>& events);
  void faults(const Cluster& state, Events<Cluster>& events);

  // All transitions so far, as "claim Copying Switching".
  [[nodiscard]] std::set<std::string> transitions() const;

 private:
  void check(const Cluster& state, std::span<Event<Cluster>> events);
  void record_transitions(const Cluster& before, const Cluster& after);

  std::set<std::tuple<const char*, const char*, const char*>> transitions_;
};

// The parts of ClusterWorld::events().

// Adds the event in which `change` changes the state, unless it returns false or changes nothing.
// It may name a broken invariant in its second argument.
class Adder {
 public:
  Adder(const Cluster& state, Events<Cluster>& events) : now(state), events_(events) {}

  template <typename Change>
  void operator()(Kind kind, std::string_view name, int claim, const Change& change) const {
    Event<Cluster>& event = events_.emplace_back(kind, name, claim, now);
    const bool happens = change(event.next, event.violation);
    if (!happens || (event.violation == nullptr && bytes_of(event.next) == bytes_of(now)))
      events_.pop_back();
  }

  const Cluster& now;

 private:
  Events<Cluster>& events_;
};

void add_node_events(const Adder& add, int claim);
void add_kubernetes_events(const Adder& add, int claim);
void add_faults(const Adder& add);
void add_returns(const Adder& add);
// `waiting` is the plan of a controller that has nothing to write.
void add_remedies(const Adder& add, const Step& waiting);

}  // namespace lvmd::simulation
