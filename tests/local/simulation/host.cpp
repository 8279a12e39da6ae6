#include "tests/local/simulation/host.hpp"

namespace lvmd::simulation {
namespace {

using cli::LocalStep;
using cli::MoveCommand;

const char* check(const Host& before, const Host& after) {
  const Volume& copy = after.copy;
  if (after.source.is_writable() && copy.is_writable() && !after.is_forced)
    return "1: both copies are writable";
  if (copy.exists && after.is_copy_renamed && !copy.is_complete)
    return "2: an incomplete copy has the name of the volume";
  if (copy.is_complete && copy.usable_data() == kMixed)
    return "2: a usable copy mixes blocks of different times";
  const bool takes_over = after.is_source_renamed && !before.is_source_renamed;
  if (takes_over && !(copy.is_complete && includes(copy.data, after.source.data)))
    return "3: the copy that takes over lacks writes";
  return nullptr;
}

template <typename Change>
void add(Events<Host>& events, const Host& now, Kind kind, std::string_view name,
         const Change& change) {
  Event<Host> event{kind, name, -1, now};
  if (!change(event.next, event.violation)) return;
  if (event.violation == nullptr) event.violation = check(now, event.next);
  if (event.violation != nullptr || bytes_of(event.next) != bytes_of(now)) events.push_back(event);
}

void end_command(Host& host, LocalStep outcome) {
  interrupt_round(host.copy, host.round, /*saves_position=*/true);
  host.is_running = host.is_without_rounds = false;
  host.command = MoveCommand::kMove;
  host.outcome = outcome;
}

bool start_command(Host& host, MoveCommand command) {
  if (host.is_running || host.is_copy_renamed) return false;
  host.is_running = true;
  host.command = command;
  return true;
}

bool accept_copy(Host& host) {
  if (!host.copy.accept()) return false;
  host.is_forced = true;
  if (host.round.is_running) end_command(host, LocalStep::kRound);
  return true;
}

// As LocalMove::copy_round(). A wait for the unmount changes nothing.
bool run_round(Host& host) {
  if (!host.source.is_readable() || !host.copy.is_readable()) return false;
  v1::RoundRequest request;
  *request.mutable_checkpoint() = to_proto(host.copy.checkpoint);
  request.set_synced(true);
  const client::EndPlan plan = client::plan_source(
      MoveAction::kSeal,
      {.name = kSourceName, .volume = host.source.state(), .request = request, .is_idle = true});
  if (plan.step == client::EndStep::kSeal && host.source.execute(plan.step, host.is_mounted))
    return true;
  return begin_round(host.source, host.copy, host.round) != Offer::kOutdated;
}

// Returns false if lvmd refuses the step.
bool run_step(const cli::LocalPlan& plan, Host& host, const char*& violation) {
  if (plan.step == LocalStep::kRound) return run_round(host);
  if (plan.step == LocalStep::kSource) return host.source.execute(plan.end);
  if (plan.step == LocalStep::kCopy) return host.copy.execute(plan.end);
  if (plan.step == LocalStep::kCreateCopy) return host.copy.exists = true;
  if (plan.step == LocalStep::kRenameSource) return host.is_source_renamed = host.source.is_retired;
  if (plan.step == LocalStep::kForceUnseal && host.command != MoveCommand::kForceCancel)
    violation = "1: a permanent seal ends without --force";
  if (plan.step == LocalStep::kForceUnseal) return host.source.force_unseal();
  const Data data = host.copy.usable_data();
  if (data != kMixed && !(host.source.is_readable() && includes(host.source.data, data)))
    violation = "3: the command orders the removal of the newest copy";
  if (host.copy.is_writable()) violation = "1: the command orders the removal of a writable copy";
  return host.copy.remove(/*only_if_spare=*/true);
}

bool continue_command(Host& host, const char*& violation) {
  if (host.round.is_running) {
    if (host.source.is_readable() || host.round.is_written)
      continue_round(host.copy, host.round);
    else
      end_command(host, LocalStep::kRound);
    return true;
  }
  const cli::LocalMoveObserved observed{
      .name = kSourceName,
      .source = host.is_source_renamed ? std::nullopt : host.source.state(),
      .copy = host.copy.state()};
  const cli::LocalPlan plan =
      observed.source || observed.copy ? plan_local_move(host.command, observed) : cli::LocalPlan{};
  if (host.command == MoveCommand::kForceCancel &&
      (host.source.is_retired || host.copy.is_complete))
    host.is_forced = true;
  host.is_copy_renamed = plan.step == LocalStep::kRenameCopy;
  if (plan.step == LocalStep::kCancelled && observed.source && !host.source.is_writable())
    violation = "4: the cancellation ends, and the volume is not writable";
  if (host.is_copy_renamed && (host.command != MoveCommand::kMove || host.copy.snapshots != 0))
    violation = "4: a cancellation completes the move, or a snapshot is left behind";
  if (plan.step == LocalStep::kCancelled && !host.is_forced && host.copy.is_readable())
    violation = "4: the cancellation leaves a copy behind";
  const bool is_intact = host.source.is_readable() && host.copy.is_readable() && !host.is_forced;
  const bool is_late = host.command == MoveCommand::kCancel && host.source.is_retired;
  if (plan.step > LocalStep::kCancelled && is_intact && !is_late)
    violation = "4: the command is refused although nothing is lost";
  if (plan.step >= LocalStep::kRenameCopy)
    end_command(host, plan.step);
  else if (!run_step(plan, host, violation))
    end_command(host, LocalStep::kRound);
  return true;
}

void add_remedies(const Host& now, Events<Host>& events) {
  const auto remedy = [&](std::string_view name, const auto& change) {
    add(events, now, Kind::kRemedy, name, [&](Host& next, const char*&) { return change(next); });
  };
  const auto run = [](MoveCommand command) {
    return [command](Host& next) { return start_command(next, command); };
  };
  const LocalStep outcome = now.outcome;
  if (outcome == LocalStep::kRound || outcome == LocalStep::kRefuseTooLate)
    remedy("the person repeats the move", run(MoveCommand::kMove));
  if (outcome == LocalStep::kRefuseOldCopy || outcome == LocalStep::kRefuseCopyInUse)
    remedy("the person cancels with --force", run(MoveCommand::kForceCancel));
  if (outcome == LocalStep::kRefuseCopyInUse)
    remedy("the person removes the volume, and repeats the move", [](Host& next) {
      return next.source.remove(false) && start_command(next, MoveCommand::kMove);
    });
  if (outcome != LocalStep::kRefuseNoSource) return;
  remedy("the person accepts the copy, and repeats the move", [](Host& next) {
    return accept_copy(next) && next.copy.revert_and_complete() &&
           start_command(next, MoveCommand::kMove);
  });
  remedy("the person removes the copy", [](Host& next) {
    next.outcome = LocalStep::kCancelled;
    next.copy.remove(false);
    return true;
  });
}

bool write(Host& host, Volume& volume) {
  if (!volume.is_readable() || !volume.is_writable() || host.writes == kWrites) return false;
  volume.data |= static_cast<Data>(1U << host.writes++);
  return true;
}

}  // namespace

Host new_host(bool is_source_thin, bool is_copy_thin) {
  return {.source = {.exists = true, .is_thin = is_source_thin},
          .copy = {.is_thin = is_copy_thin, .is_target = true}};
}

void HostWorld::events(const Host& state, Events<Host>& events) {
  const auto event = [&](Kind kind, std::string_view name, const auto& change) {
    add(events, state, kind, name, [&](Host& next, const char*&) { return change(next); });
  };
  for (Volume Host::* const volume : {&Host::source, &Host::copy})
    event(Kind::kProgress,
          volume == &Host::source ? "the source's disk returns" : "the copy's disk returns",
          [volume](Host& next) {
            return std::exchange((next.*volume).disk, Disk::kPresent) != Disk::kPresent;
          });
  if (state.is_running)
    add(events, state, Kind::kProgress, "lvmctl takes a step", continue_command);
  event(Kind::kProgress, "the volume is unmounted",
        [](Host& next) { return std::exchange(next.is_mounted, false); });
  if (state.copy.is_accepted && !state.copy.is_complete)
    event(Kind::kProgress, "the acceptance ends",
          [](Host& next) { return next.copy.revert_and_complete(); });
  if (!state.is_running && next_without_faults(events) == nullptr) add_remedies(state, events);
  event(Kind::kChance, "the source is written",
        [](Host& next) { return next.is_mounted && write(next, next.source); });
  event(Kind::kChance, "the copy is written", [](Host& next) { return write(next, next.copy); });
}

void HostWorld::faults(const Host& state, Events<Host>& events) {
  const auto fault = [&](std::string_view name, const auto& change) {
    add(events, state, Kind::kFault, name, [&](Host& next, const char*&) { return change(next); });
  };
  for (const bool saves : {false, true})
    fault(saves ? "lvmctl fails" : "lvmctl is killed", [saves](Host& next) {
      interrupt_round(next.copy, next.round, saves);
      end_command(next, LocalStep::kRound);
      return !next.is_copy_renamed;
    });
  fault("the person cancels", [](Host& next) { return start_command(next, MoveCommand::kCancel); });
  fault("the person cancels with --force",
        [](Host& next) { return start_command(next, MoveCommand::kForceCancel); });
  fault("the person accepts the copy", accept_copy);
  fault("the volume is mounted",
        [](Host& next) { return next.is_mounted = next.source.is_writable(); });
  // A command cannot tell that the copy exists while the disk of its volume group is away.
  fault("the volume is unsealed without its copy", [](Host& next) {
    next.source.snapshots = 0;
    return !next.is_running && !next.is_source_renamed &&
           next.source.execute(client::EndStep::kUnseal);
  });
  fault("the source is removed", [](Host& next) {
    return !next.is_mounted && !next.round.is_running && next.source.remove(false);
  });
  fault("the copy is removed",
        [](Host& next) { return !next.is_running && next.copy.remove(false); });
  fault("the source's disk is lost", [](Host& next) {
    next.source.disk = Disk::kUnreadable;
    return next.source.exists;
  });
  fault("the copy's disk is lost", [](Host& next) {
    next.copy.disk = Disk::kUnreadable;
    return next.copy.exists;
  });
}

}  // namespace lvmd::simulation
