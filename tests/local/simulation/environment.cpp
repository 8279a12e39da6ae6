// What Kubernetes, the hardware and a person do.
#include <utility>

#include "tests/local/simulation/cluster.hpp"

namespace lvmd::simulation {
namespace {

using controller::Remedy;
using Violation = const char*&;

bool has_claim(const ClaimObjects& objects) { return objects.claim <= ClaimState::kLost; }

void write(ClaimVolumes& own, Volume& volume) {
  if (own.writes < kWrites) volume.data |= static_cast<Data>(1U << own.writes++);
}

bool start_pod(Cluster& state, int i) {
  ClaimVolumes& own = state.volumes[i];
  const ClaimObjects& objects = state.objects.claims[i];
  if (own.pod != Pod::kNone || objects.claim != ClaimState::kBound) return false;
  if (objects.volume.handle == End::kTarget) {
    own.pod = Pod::kOnTarget;
    own.has_written_on_target = true;
    write(own, own.target);
    return own.target.is_readable() && own.target.is_writable() && !state.is_target_down;
  }
  const bool runs = own.source.is_readable() && own.source.is_writable() && !state.is_source_down;
  own.pod = runs ? Pod::kOnSource : Pod::kWaitingForSource;
  if (runs) write(own, own.source);
  return objects.volume.handle == End::kSource;
}

void destroy(Object& object) {
  object.may_be_destroyed = object.exists;
  delete_object(object);
}

void restart_target(Cluster& state, bool saves_position) {
  for (ClaimVolumes& own : state.volumes) {
    interrupt_round(own.target, own.round, saves_position);
    own.is_refused = own.is_without_rounds = false;
  }
}

bool accept(Cluster& state, int i) {
  ClaimVolumes& own = state.volumes[i];
  if (state.is_target_down || !own.target.accept()) return false;
  own.is_forced = true;
  own.round = {};
  return own.target.revert_and_complete();
}

bool return_to_source(Cluster& state, int i) {
  ClaimVolumes& own = state.volumes[i];
  if (state.is_source_down || !own.source.is_sealed || !own.source.force_unseal()) return false;
  own.is_forced = own.has_returned_to_source = true;
  own.source.snapshots = 0;
  return true;
}

bool add_reads(Cluster& state, Reads reads) {
  if (state.reads != Reads::kNone || !state.objects.move.exists) return false;
  state.reads = reads;
  Objects read = reads == Reads::kAll ? state.objects : Objects{.move = state.objects.move};
  for (std::size_t i = 0; i < kMostClaims && reads == Reads::kSources; ++i)
    read.claims[i].source = state.objects.claims[i].source;
  state.read = Earlier{read};
  return reads != Reads::kAll || plan_step(read).write != controller::Write::kNone;
}

void add_claim_faults(const Adder& add, int i) {
  const auto fault = [&](std::string_view name, const auto& change) {
    add(Kind::kFault, name, i, [&](Cluster& next, Violation) {
      return change(next, next.objects.claims[i], next.volumes[i]);
    });
  };
  fault("a pod starts", [&](Cluster& next, auto&, auto&) { return start_pod(next, i); });
  fault("the claim is deleted", [](Cluster&, ClaimObjects& objects, auto&) {
    if (!has_claim(objects)) return false;
    objects.claim = ClaimState::kTerminating;
    objects.deleted_with = objects.volume.handle;
    return true;
  });
  fault("the claim is created again", [](Cluster&, ClaimObjects& objects, auto&) {
    return std::exchange(objects.claim, ClaimState::kReplaced) == ClaimState::kGone;
  });
  fault("the source's watch lags", [](Cluster&, ClaimObjects& objects, ClaimVolumes& own) {
    own.lagging_link = objects.source.link;
    return !std::exchange(own.lags, true) && objects.source.link.exists;
  });
  fault("the source's disk is lost", [](Cluster&, auto&, ClaimVolumes& own) {
    return own.source.exists && std::exchange(own.source.disk, Disk::kUnreadable) == Disk::kPresent;
  });
  fault("the target's disk is lost", [](Cluster&, auto&, ClaimVolumes& own) {
    return own.target.exists && std::exchange(own.target.disk, Disk::kUnreadable) == Disk::kPresent;
  });
  fault("a person accepts the copy", [&](Cluster& next, auto&, auto&) { return accept(next, i); });
  fault("a person unseals the source",
        [&](Cluster& next, auto&, auto&) { return return_to_source(next, i); });
  fault("a person deletes the target's object", [](Cluster& next, ClaimObjects& objects, auto&) {
    delete_object(objects.target);
    // Such an object needs no confirmation.
    if (!objects.target.has_volume) destroy(objects.target);
    next.may_leave_copies = true;
    return objects.target.exists;
  });
}

// Returns true if the command has changed something. A node that is down runs no command.
bool execute(Remedy remedy, Cluster& state, int i, Violation violation) {
  ClaimObjects& objects = state.objects.claims[i];
  ClaimVolumes& own = state.volumes[i];
  switch (remedy) {
    case Remedy::kAcceptTarget:
      if (state.is_target_down || !own.target.is_readable()) return false;
      if (!accept(state, i)) violation = "4: lvmd refuses the command that a message advises";
      return true;
    case Remedy::kReturnToSource:
      return return_to_source(state, i);
    case Remedy::kDestroyTarget:
      destroy(objects.target);
      // The source may still execute that order, and then needs `lvmctl move --cancel --force`.
      if (objects.source.link.action == MoveAction::kRetire) state.may_leave_copies = true;
      return true;
    case Remedy::kDestroySource:
      destroy(objects.source);
      return true;
    case Remedy::kCancel:
      delete_move(state.objects.move);
      return true;
    case Remedy::kDeleteSourceNode:
      state.objects.has_source_node = false;
      state.may_leave_copies = true;
      return state.is_source_down;
    case Remedy::kDeletePod:
      own.pod = Pod::kNone;
      return true;
  }
  return false;
}

}  // namespace

void add_kubernetes_events(const Adder& add, int claim) {
  const auto event = [&](Kind kind, std::string_view name, const auto& change) {
    add(kind, name, claim, [&](Cluster& next, Violation violation) {
      return change(next.objects.claims[claim], next.volumes[claim], violation);
    });
  };
  const ClaimObjects& now = add.now.objects.claims[claim];
  const Pod pod = add.now.volumes[claim].pod;
  // A pod that waits for a sealed volume stays, until somebody deletes it or its claim.
  const bool may_start =
      add.now.volumes[claim].source.is_writable() && now.volume.handle == End::kSource;
  if (pod != Pod::kNone && (pod != Pod::kWaitingForSource || may_start || !has_claim(now)))
    event(Kind::kProgress, "the pod stops", [](auto&, ClaimVolumes& own, Violation) {
      own.pod = Pod::kNone;
      return true;
    });
  if (pod == Pod::kOnSource && add.now.volumes[claim].writes == 0 && !add.now.is_source_down)
    event(Kind::kChance, "the pod writes", [](auto&, ClaimVolumes& own, Violation) {
      write(own, own.source);
      return own.source.is_readable();
    });
  if (now.volume.handle == End::kTarget && !add.now.volumes[claim].has_written_on_target)
    add(Kind::kChance, "the pod starts on the new node", claim,
        [&](Cluster& next, Violation) { return start_pod(next, claim); });
  if (now.volume.handle != End::kNone && now.claim <= ClaimState::kTerminating)
    event(Kind::kProgress, "Kubernetes binds", [](ClaimObjects& objects, auto&, Violation) {
      if (objects.volume.is_bound && objects.is_annotated && objects.claim == ClaimState::kLost)
        objects.claim = ClaimState::kBound;
      objects.volume.is_bound = true;
      return true;
    });
  if (now.claim == ClaimState::kTerminating && pod == Pod::kNone)
    event(Kind::kProgress, "the claim is gone", [](ClaimObjects& objects, auto&, Violation) {
      objects.claim = ClaimState::kGone;
      objects.volume.is_bound = false;
      return true;
    });
  if (now.claim >= ClaimState::kGone && now.volume.handle != End::kNone && !now.volume.is_retained)
    event(Kind::kProgress, "csi-provisioner deletes the volume",
          [](ClaimObjects& objects, auto&, Violation violation) {
            if (objects.volume.handle != objects.deleted_with)
              violation = "3: the deletion of a claim destroys a copy that the claim never had";
            destroy(objects.volume.handle == End::kSource ? objects.source : objects.target);
            objects.volume = {};
            return true;
          });
}

void add_faults(const Adder& add) {
  const auto fault = [&](std::string_view name, const auto& change) {
    add(Kind::kFault, name, -1, [&](Cluster& next, Violation) { return change(next); });
  };
  for (int i = 0; i < add.now.objects.count; ++i) add_claim_faults(add, i);
  fault("a slow replica reads the VolumeMove",
        [](Cluster& next) { return add_reads(next, Reads::kMove); });
  fault("a slow replica reads the sources",
        [](Cluster& next) { return add_reads(next, Reads::kSources); });
  fault("a slow replica reads everything",
        [](Cluster& next) { return add_reads(next, Reads::kAll); });
  // The controller and the source remember nothing, so a crash or a lost reply only makes them
  // slow.
  for (const bool saves : {false, true})
    fault(saves ? "the target loses a reply" : "the target crashes", [&](Cluster& next) {
      restart_target(next, saves);
      return true;
    });
  fault("the move is cancelled", [](Cluster& next) {
    MoveObject& move = next.objects.move;
    move.cancels = true;
    return move.exists && move.phase != MovePhase::kSwitching && !is_final(move.phase);
  });
  fault("the VolumeMove is deleted", [](Cluster& next) {
    delete_move(next.objects.move);
    return true;
  });
  fault("a policy forbids the deletion of PersistentVolumes",
        [](Cluster& next) { return next.objects.has_policy = true; });
  fault("the source node dies", [](Cluster& next) { return next.is_source_down = true; });
  fault("the target node dies", [](Cluster& next) {
    restart_target(next, false);
    return next.is_target_down = true;
  });
  fault("the source's Node is deleted", [](Cluster& next) {
    next.may_leave_copies = true;
    return std::exchange(next.objects.has_source_node, false);
  });
  fault("another machine takes the source's name", [](Cluster& next) {
    for (ClaimVolumes& own : next.volumes) own.source.disk = Disk::kGone;
    next.is_source_down = false;
    return next.objects.has_source_node = true;
  });
  fault("another machine takes the target's name", [](Cluster& next) {
    restart_target(next, false);
    for (ClaimVolumes& own : next.volumes)
      if (own.target.exists) own.target.disk = Disk::kGone;
    next.is_target_down = false;
    return true;
  });
  // After a restore to an earlier time, the target is an orphan that nothing removes.
  fault("etcd is backed up", [](Cluster& next) {
    next.backup = Earlier{next.objects};
    return !std::exchange(next.has_backup, true) &&
           std::ranges::all_of(
               std::span{next.objects.claims}.first(next.objects.count),
               [](const auto& one) { return one.target.exists && !one.target.is_stray; });
  });
}

void add_returns(const Adder& add) {
  for (int i = 0; i < add.now.objects.count; ++i)
    for (const bool is_source : {true, false})
      add(Kind::kChance, is_source ? "the source's disk returns" : "the target's disk returns", i,
          [&](Cluster& next, Violation) {
            Volume& volume = is_source ? next.volumes[i].source : next.volumes[i].target;
            return std::exchange(volume.disk, Disk::kPresent) == Disk::kUnreadable;
          });
  const auto chance = [&](std::string_view name, const auto& change) {
    add(Kind::kChance, name, -1, [&](Cluster& next, Violation) { return change(next); });
  };
  if (add.now.has_backup)
    chance("etcd is restored", [](Cluster& next) {
      next.objects = std::exchange(next.backup, {}).get();
      next.has_backup = false;
      return next.may_leave_copies = true;
    });
  if (add.now.is_source_down)
    chance("the source node returns", [](Cluster& next) {
      next.is_source_down = false;
      return next.objects.has_source_node = true;
    });
  if (add.now.is_target_down)
    chance("the target node returns",
           [](Cluster& next) { return std::exchange(next.is_target_down, false); });
}

void add_remedies(const Adder& add, const Step& waiting) {
  constexpr std::array kNames{
      "the person accepts the copy",  "the person returns to the source",
      "the person destroys the copy", "the person destroys the old volume",
      "the person gives up",          "the person deletes the source's Node",
      "the person deletes the pod"};
  for (int i = 0; i < add.now.objects.count; ++i)
    for (std::size_t remedy = 0; remedy < kNames.size(); ++remedy)
      if ((waiting.remedies[i] >> remedy & 1U) != 0)
        add(Kind::kRemedy, kNames[remedy], i, [&](Cluster& next, Violation violation) {
          return execute(static_cast<Remedy>(remedy), next, i, violation);
        });
  if (waiting.is_refused)
    add(Kind::kRemedy, "the person removes the policy", -1,
        [](Cluster& next, Violation) { return std::exchange(next.objects.has_policy, false); });
  // The manual tells how to cancel a move that makes no progress, and how to release the old
  // copies.
  const MovePhase phase = add.now.objects.move.phase;
  if (phase <= MovePhase::kSealed || is_final(phase))
    add(Kind::kRemedy, "the person deletes the VolumeMove", -1, [](Cluster& next, Violation) {
      delete_move(next.objects.move);
      return true;
    });
}

}  // namespace lvmd::simulation
