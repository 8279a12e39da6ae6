// `lvmctl move` copies a volume to another class, and then exchanges the names of the two LVs.
#include <fmt/format.h>
#include <unistd.h>

#include <thread>

#include "lib/api/names.hpp"
#include "lib/api/quantity.hpp"
#include "lib/base/reason.hpp"
#include "lib/client/move_client.hpp"
#include "lvmctl/commands.hpp"
#include "lvmctl/features.hpp"
#include "lvmctl/plan.hpp"
#include "lvmctl/terminal.hpp"
#include "lvmctl/volumes.hpp"

namespace lvmd::ctl {
namespace {

using Seal = v1::UpdateMoveRequest;

// The id is also the name of the target. It follows from the name of the volume (by FNV-1a), so
// that a repeated command finds the target. This mapping must never change.
std::string move_id(std::string_view name) {
  std::uint64_t hash = 0xcbf29ce484222325U;
  std::string id;
  for (int half = 0; half < 2; ++half) {
    for (const char c : fmt::format("move/{}/", name))
      hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3U;
    id += fmt::format("{:016x}", hash);
  }
  for (const std::size_t at : {8U, 13U, 18U, 23U}) id.insert(at, "-");
  return id;
}

class LocalMove {
 public:
  LocalMove(Daemon& daemon, const client::VolumeName& source, const client::VolumeName& target,
            std::uint64_t rate)
      : source_(daemon.connection(), source, target.name),
        target_(daemon.connection(), target, target.name),
        name_(source.name),
        rate_(rate) {}

  // Returns when the target is complete.
  Status copy() {
    for (;;) {
      ASSIGN_OR_RETURN(const auto target, target_.state());
      if (target.complete()) return {};
      const bool is_synced = target.checkpoint().rounds() >= client::kRoundsUntilSynced;
      ASSIGN_OR_RETURN(const auto preview,
                       source_.offer(client::MoveClient::request(target), false, rate_));
      RETURN_IF_ERROR(client::check_fits(target, preview));
      // A volume that is closed at the start needs no rounds.
      if (!is_open_ || is_synced || !without_rounds_.empty()) RETURN_IF_ERROR(try_to_seal());
      const auto now = std::chrono::steady_clock::now();
      const bool is_due = now >= next_round_ || (!is_synced && without_rounds_.empty());
      if (is_due) next_round_ = now + client::kRoundInterval;
      ASSIGN_OR_RETURN(const auto offer,
                       source_.offer(client::MoveClient::request(target), is_due, rate_));
      if (is_due) without_rounds_ = offer.without_rounds();
      if (offer.name().empty())
        wait_for_close();
      else
        RETURN_IF_ERROR(copy_round(offer, target.checkpoint().rounds()));
    }
  }

 private:
  Status try_to_seal() {
    const Status sealed = source_.set_seal(Seal::SEAL_SET);
    is_open_ = !sealed && sealed.error().reason == reason::kVolumeInUse;
    return is_open_ ? Status{} : sealed;
  }

  void wait_for_close() {
    if (!std::exchange(has_asked_, true))
      note(without_rounds_.empty()
               ? fmt::format(
                     "waiting: the copy is in sync. Run `lvmctl unmount {}` to complete the move",
                     name_)
               : fmt::format("waiting: run `lvmctl unmount {}`. The copy takes place while the "
                             "volume is closed, because {}",
                             name_, without_rounds_));
    std::this_thread::sleep_for(std::chrono::seconds{1});
  }

  Status copy_round(const v1::RoundOffer& offer, std::uint32_t rounds) {
    ProgressDisplay display;
    const bool is_shown = offer.last() || rounds < client::kRoundsUntilSynced;
    const std::string step =
        offer.last() ? "copying the closed volume" : fmt::format("copying round {}", rounds + 1);
    return source_.send(
        offer, [] { return Status{}; },
        [&](client::Channel& from) {
          return target_.receive(offer, rate_, from, [&](const v1::Progress& progress) {
            if (is_shown) display.update(step, progress.done_bytes(), progress.total_bytes());
            return Status{};
          });
        });
  }

  client::MoveClient source_;
  client::MoveClient target_;
  std::string name_;
  std::uint64_t rate_;
  bool is_open_ = false;
  bool has_asked_ = false;
  std::string without_rounds_;
  std::chrono::steady_clock::time_point next_round_{};
};

Status cancel_move(Daemon& daemon, const Options& options, const Volume& source,
                   const std::optional<Volume>& target) {
  const std::string own = move_id(source.name());
  const std::string id = source.status.sealed_by().empty() ? own : source.status.sealed_by();
  if (!options.force && (source.status.retired() || id != own))
    return fail(
        Code::kFailedPrecondition,
        "the other copy of volume {} may be in use and newer: pass --force only if it is lost",
        source.name());
  if (!target && source.status.sealed_by().empty())
    return fail(Code::kFailedPrecondition, "volume {} is not being moved by lvmctl", source.name());
  if (target) RETURN_IF_ERROR(remove(daemon, target->key()));
  client::MoveClient move{daemon.connection(), source.key(), id};
  // An interrupted rename leaves the volume inactive.
  if (source.status.retired()) RETURN_IF_ERROR(move.rename(source.name()));
  RETURN_IF_ERROR(move.set_seal(Seal::SEAL_FORCE_CLEAR));
  RETURN_IF_ERROR(move.remove_snapshots());
  return report(daemon, options, source.key(),
                fmt::format("Cancelled the move. Volume {} is writable.", source.name()));
}

Status complete_without_source(const Options& options) {
  ASSIGN_OR_RETURN(auto daemon, connect(options, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  ASSIGN_OR_RETURN(const auto copy, find_volume(node, options.volume, ""));
  if (copy.status.restore().empty())
    return fail(Code::kFailedPrecondition, "volume {} is not an incomplete copy", copy.name());
  client::MoveClient move{daemon.connection(), copy.key(), copy.status.restore()};
  ASSIGN_OR_RETURN(const auto state, move.state());
  if (state.checkpoint().rounds() == 0)
    return fail(Code::kFailedPrecondition,
                "no round of a move has filled volume {}, so it lacks data: restore a backup",
                copy.name());
  RETURN_IF_ERROR(move.complete_without_source());
  // The checkpoint does not always show that the last round has begun.
  return report(daemon, options, copy.key(),
                fmt::format("Volume {} is usable, but lacks the latest writes. If a round was "
                            "interrupted, it mixes older and newer blocks: check its data.",
                            copy.name()));
}

Result<client::VolumeName> prepare_target(Daemon& daemon, const v1::NodeStatus& node,
                                          const Options& options, const Volume& source,
                                          const std::optional<Volume>& existing) {
  ASSIGN_OR_RETURN(const auto device_class, find_class(node, options.device_class));
  client::VolumeName target{move_id(source.name()), device_class.name()};
  if (source.status.device_class() == device_class.name())
    return fail(Code::kInvalidArgument, "volume {} is already in class {}", source.name(),
                device_class.name());
  if (source.status.sealed_by() != target.name && source.status.read_only())
    return fail(Code::kFailedPrecondition, "volume {} is read-only, so it cannot move",
                source.name());
  // LVM renames nothing then.
  for (const auto& group : node.volume_groups())
    for (const auto& disk : group.disks())
      if (group.name() == source.volume_group && disk.device().empty())
        return fail(Code::kUnavailable, "cannot move volume {} while {}", source.name(),
                    disk.condition().message());
  if (existing && existing->status.device_class() != device_class.name())
    return fail(Code::kFailedPrecondition,
                "volume {0} is being moved to class {1}: repeat that "
                "command, or run `lvmctl move {0} --cancel`",
                source.name(), existing->status.device_class());
  if (existing) {
    ASSIGN_OR_RETURN(const auto state,
                     client::MoveClient{daemon.connection(), target, target.name}.state());
    // The volume has been expanded, or has been writable since its last round began.
    const bool is_outdated = existing->status.size_bytes() < source.status.size_bytes() ||
                             (source.status.sealed_by().empty() &&
                              (state.complete() || state.checkpoint().partial() == source.name()));
    if (!is_outdated) return target;
    RETURN_IF_ERROR(remove(daemon, target));
  }
  RETURN_IF_ERROR(
      daemon.create({.volume = target,
                     .size = {static_cast<std::int64_t>(source.status.size_bytes())},
                     .restore = target.name,
                     .attributes = get_attributes(source.status),
                     .tags = {source.status.tags().begin(), source.status.tags().end()}}));
  return target;
}

Result<Volume> find_again(Daemon& daemon, const client::VolumeName& volume) {
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  return find_volume(node, volume.name, volume.device_class);
}

// Undoes a move that the target has refused, and otherwise says how to go on.
Failure explain(Daemon& daemon, const Volume& source, const client::VolumeName& target,
                const Error& error, bool is_first_attempt) {
  client::MoveClient move{daemon.connection(), source.key(), target.name};
  if (is_first_attempt && error.code == Code::kFailedPrecondition && error.reason.empty() &&
      remove(daemon, target) && move.set_seal(Seal::SEAL_CLEAR) && move.remove_snapshots())
    return fail(error.code, "{}", error.message);
  // The mover knows only that a write has failed.
  const auto state = client::MoveClient{daemon.connection(), target, target.name}.state();
  const bool is_full = state && !state->pool_problem().empty();
  return fail(is_full ? Code::kResourceExhausted : error.code,
              "{} repeat the command, or run `lvmctl move {} --cancel`",
              is_full ? state->pool_problem() + ": extend it and" : error.message + ";",
              source.name());
}

// Returns the complete target. The size and the limits of the source can change until its seal.
Result<client::VolumeName> fill_target(Daemon& daemon, const v1::NodeStatus& node,
                                       const Options& options, Volume source,
                                       std::optional<Volume> existing, std::uint64_t rate) {
  for (;;) {
    ASSIGN_OR_RETURN(auto target, prepare_target(daemon, node, options, source, existing));
    const Status copied = LocalMove{daemon, source.key(), target, rate}.copy();
    const auto now = find_again(daemon, source.key());
    if (copied) {
      RETURN_IF_ERROR(now);
      ASSIGN_OR_RETURN(const auto limits, parse_io_limits("io_limits", now->status.io_limits()));
      if (!limits.is_unlimited()) RETURN_IF_ERROR(set_limits(daemon, target, limits));
      return target;
    }
    if (!now || now->status.size_bytes() <= source.status.size_bytes())
      return explain(daemon, source, target, copied.error(), !existing);
    note("the volume was expanded, so the copy starts again");
    source = *now;
    ASSIGN_OR_RETURN(existing, find_again(daemon, target));
  }
}

// Returns the new name of the source.
Result<std::string> retire(Daemon& daemon, const Volume& source, const std::string& id) {
  client::MoveClient move{daemon.connection(), source.key(), id};
  RETURN_IF_ERROR(move.set_seal(Seal::SEAL_RETIRE));
  RETURN_IF_ERROR(move.remove_snapshots());
  // udev reads every volume whose name is not a UUID.
  constexpr std::size_t kLongestPrefix = 32;
  std::string name = new_uuid();
  if (!is_uuid(source.name()))
    name = fmt::format("{}-old-{}", source.name().substr(0, kLongestPrefix), name.substr(0, 4));
  RETURN_IF_ERROR(move.rename(name));
  return name;
}

Status complete_move(Daemon& daemon, const Options& options, const client::VolumeName& target,
                     const std::string& name, const std::string& old_name) {
  RETURN_IF_ERROR(client::MoveClient{daemon.connection(), target, move_id(name)}.rename(name));
  return report(
      daemon, options, {name, target.device_class},
      fmt::format("Moved volume {} to class {}, and verified it. {}", name, target.device_class,
                  old_name.empty()
                      ? "`lvmctl list` shows the old copy with the state moved."
                      : fmt::format("`lvmctl remove {}` removes the old copy.", old_name)));
}

// The source was removed, or an earlier command has ended between the two renames.
Status end_without_source(Daemon& daemon, const Options& options, const Volume& target,
                          const std::string& name) {
  const bool is_complete = target.status.restore().empty();
  if (is_complete && !options.moves.cancels)
    return complete_move(daemon, options, target.key(), name, "");
  if (is_complete)
    return fail(Code::kFailedPrecondition,
                "it is too late to cancel the move: run `lvmctl move {} --class {}` to complete it",
                name, target.status.device_class());
  return fail(Code::kNotFound,
              "there is no volume {0}: `lvmctl remove {1}` removes its incomplete copy, and "
              "`lvmctl move {1} --complete --force` makes that usable",
              name, target.name());
}

}  // namespace

Result<std::uint64_t> parse_rate_limit(const std::string& text) {
  if (text == "unlimited") return 0;
  const auto rate = parse_size("--rate-limit", text);
  if (!rate)
    return fail(Code::kInvalidArgument, "--rate-limit \"{}\" is neither unlimited nor at least 1Mi",
                text);
  return rate;
}

Status move_volume(const Options& options) {
  if (options.moves.completes) return complete_without_source(options);
  if (options.device_class.empty() && !options.moves.cancels)
    return fail(Code::kInvalidArgument, "--class is required: see `lvmctl move --help`");
  ASSIGN_OR_RETURN(const auto rate, parse_rate_limit(options.moves.rate_limit));
  const std::string name = options.volume.substr(options.volume.rfind('/') + 1);
  const std::string id = move_id(name);
  const auto lock = lock_host("move-" + id);
  if (!lock && lock.error().code == Code::kUnavailable)
    return fail(Code::kUnavailable,
                "another `lvmctl move {}` is running: stop it, or wait for its end", name);
  RETURN_IF_ERROR(lock);
  ASSIGN_OR_RETURN(auto daemon, connect(options, Daemon::Access::kWrite));
  ASSIGN_OR_RETURN(const auto node, daemon.status(/*with_volumes=*/true));
  std::optional<Volume> target;
  if (auto found = find_volume(node, id, "")) target = *std::move(found);
  const auto source = find_volume(node, options.volume, "");
  if (!source && source.error().code == Code::kNotFound && target)
    return end_without_source(daemon, options, *target, name);
  RETURN_IF_ERROR(source);
  // The id must name one volume of the host.
  if (!find_volume(node, name, "") && (target || !options.moves.cancels))
    return fail(Code::kFailedPrecondition,
                "several volume groups have a volume {}: rename one with lvrename", name);
  if (options.moves.cancels) return cancel_move(daemon, options, *source, target);
  if (!source->status.claim().empty() || !source->status.owner().empty())
    return fail(Code::kFailedPrecondition,
                "volume {} belongs to a claim or a LogicalVolume object, which names its class: "
                "move a claim with a VolumeMove (docs/guides/move-claims.md)",
                source->name());
  if (!source->status.managed())
    return fail(Code::kFailedPrecondition, "lvmd did not create {}, so it does not move it",
                source->path());

  const auto state = client::MoveClient{daemon.connection(), source->key(), id}.state();
  if (!state && state.error().code == Code::kUnimplemented)
    return fail(Code::kFailedPrecondition, "the running lvmd is too old for moves: restart it");
  // An earlier command may have ended before it activated the volume.
  if (state && state->complete() && !state->sealed() && !target &&
      source->status.device_class() == options.device_class)
    return complete_move(daemon, options, source->key(), name, "");

  ASSIGN_OR_RETURN(const auto copy, fill_target(daemon, node, options, *source, target, rate));
  ASSIGN_OR_RETURN(const auto old_name, retire(daemon, *source, id));
  return complete_move(daemon, options, copy, name, old_name);
}

}  // namespace lvmd::ctl
