#include "lvmctl/volumes/move.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

#include "lib/api/names.hpp"
#include "lib/api/quantity.hpp"
#include "lib/base/reason.hpp"
#include "lib/cli/host.hpp"
#include "lib/cli/plan.hpp"
#include "lib/cli/terminal.hpp"
#include "lib/client/move_client.hpp"
#include "lvmctl/volumes/features.hpp"
#include "lvmctl/volumes/move_plan.hpp"
#include "lvmctl/volumes/volumes.hpp"

namespace lvmd::cli {
namespace {

using client::EndStep;

bool belongs_to_object(const Volume& volume) {
  return !volume.status.claim().empty() || !volume.status.owner().empty();
}

// Returns the copies of volumes with this name that have not taken the name yet.
std::vector<Volume> copies_of(const v1::NodeStatus& node, const std::string& name) {
  std::vector<Volume> copies;
  for (const auto& group : node.volume_groups())
    for (const v1::VolumeStatus& volume : group.volumes())
      if (volume.copy_of() == name && volume.copied_by() == volume.name())
        copies.push_back({group.name(), volume});
  return copies;
}

// Several volumes can have had this name in turn, and each can have left a copy. Without the
// source, lvmctl cannot tell which copy is the right one.
Status check_single(const std::vector<Volume>& copies, const std::string& name) {
  if (copies.size() == 1) return {};
  std::string list;
  for (const Volume& copy : copies)
    list += fmt::format("; {} removes the {} one of {} in class {}", removal_of(copy.name()),
                        copy.status.restore().empty() ? "usable" : "unfinished",
                        format_size(copy.status.size_bytes()), copy.status.device_class());
  return fail(
      Code::kFailedPrecondition,
      "several volumes {} have left copies: keep only the wanted one, and repeat the command{}",
      name, list);
}

// Executes the steps of plan_local_move().
class LocalMove {
 public:
  LocalMove(Daemon& daemon, const GlobalOptions& global, const MoveOptions& options,
            std::uint64_t rate, std::string name)
      : daemon_(daemon), global_(global), options_(options), rate_(rate), name_(std::move(name)) {}

  Status run() {
    RETURN_IF_ERROR(find_volumes());
    const bool is_first_attempt = !copy_;
    MoveCommand command = options_.force ? MoveCommand::kForceCancel : MoveCommand::kCancel;
    if (!options_.cancels) command = MoveCommand::kMove;
    if (command == MoveCommand::kMove && copy_) RETURN_IF_ERROR(resume_copy());
    // Set while the command undoes a move that was refused.
    Status refusal;
    for (;;) {
      RETURN_IF_ERROR(observe());
      const LocalPlan plan = plan_local_move(command, observed_);
      if (plan.step == LocalStep::kCancelled && !refusal) return refusal;
      if (plan.step >= LocalStep::kRenameCopy) return end(plan.step);
      const Status done = execute(plan);
      if (done || is_expanded()) continue;
      if (command != MoveCommand::kMove || !copy_) return done;
      const bool may_cancel = observed_.source && !observed_.source->retired();
      const bool undoes_move = is_first_attempt && is_refusal(done.error()) && may_cancel;
      if (!undoes_move) return explain(done.error());
      refusal = done;
      command = MoveCommand::kCancel;
    }
  }

 private:
  client::MoveClient client_of(const Volume& volume) {
    return {daemon_.connection(), volume.key(), id_};
  }

  Status find_volumes() {
    ASSIGN_OR_RETURN(const auto node, daemon_.status(/*with_volumes=*/true));
    const auto source = find_volume(node, options_.volume, "");
    std::vector<Volume> copies = copies_of(node, name_);
    if (!source) {
      if (source.error().code != Code::kNotFound || copies.empty())
        return std::unexpected(source.error());
      // The source was removed, or an earlier command has ended between the two renames.
      RETURN_IF_ERROR(check_single(copies, name_));
      copy_ = copies.front();
      id_ = copy_->name();
      return {};
    }
    const v1::VolumeStatus& status = source->status;
    id_ = status.sealed_by().empty() ? move_id(status.uuid()) : status.sealed_by();
    if (const auto copy = find_volume(node, id_, ""); copy && !belongs_to_object(*copy))
      copy_ = *copy;
    source_ = *source;
    observed_.is_foreign = !copy_ && id_ != move_id(status.uuid());
    // The read-only snapshots of a reverted volume have its UUID.
    const bool has_own_copy = copy_ && !status.read_only();
    if (options_.cancels && !has_own_copy && status.sealed_by().empty())
      return fail(Code::kFailedPrecondition, "volume {} is not being moved by lvmctl", name_);
    if (options_.cancels) return {};
    // A volume of this name in another volume group may still need its copy.
    for (const Volume& other : copies)
      if (other.name() != id_ && find_volume(node, name_, ""))
        note(fmt::format("a copy of another volume {} stays: {} removes it", name_,
                         removal_of(other.name())));
    // An earlier command may have ended before it activated the volume.
    if (!copy_ && status.sealed_by().empty() && status.copy_of() == name_ &&
        status.device_class() == options_.device_class) {
      id_ = status.copied_by();
      copy_ = std::exchange(source_, std::nullopt);
      return {};
    }
    return check_movable(node, *source);
  }

  Status check_movable(const v1::NodeStatus& node, const Volume& source) {
    if (belongs_to_object(source))
      return fail(Code::kFailedPrecondition,
                  "volume {} belongs to a claim or a LogicalVolume object, which names its class: "
                  "move a claim with a VolumeMove (docs/guides/move-claims.md)",
                  name_);
    if (!source.status.managed())
      return fail(Code::kFailedPrecondition, "lvmd did not create {}, so it does not move it",
                  source.path());
    ASSIGN_OR_RETURN(const auto device_class, find_class(node, options_.device_class));
    if (source.status.device_class() == device_class.name())
      return fail(Code::kInvalidArgument, "volume {} is already in class {}", name_,
                  device_class.name());
    const bool is_read_only = source.status.sealed_by().empty() && source.status.read_only();
    if (is_read_only || !source.status.restore().empty())
      return fail(Code::kFailedPrecondition, "volume {} is {}, so it cannot move", name_,
                  is_read_only ? "read-only" : "incomplete");
    if (copy_ && copy_->status.device_class() != device_class.name())
      return fail(Code::kFailedPrecondition,
                  "volume {0} is being moved to class {1}: run `lvmctl move {0} --class {1}` or "
                  "`lvmctl move {0} --cancel`",
                  options_.volume, copy_->status.device_class());
    return {};
  }

  Status observe() {
    observed_.name = name_;
    observed_.source = observed_.copy = std::nullopt;
    if (source_) {
      ASSIGN_OR_RETURN(observed_.source, client_of(*source_).state());
      if (observed_.source->uuid() != source_->status.uuid())
        return fail(Code::kAborted, "another volume has taken the name {}", name_);
    }
    if (copy_) {
      ASSIGN_OR_RETURN(observed_.copy, client_of(*copy_).state());
    }
    return {};
  }

  // The new checkpoint also activates the copy.
  Status resume_copy() {
    RETURN_IF_ERROR(observe());
    const auto& source = observed_.source;
    const v1::MoveState& copy = *observed_.copy;
    if (!source || !(source->readable() || source->retired())) return {};
    if (copy.complete() || copy.accepted()) return {};
    return client_of(*copy_).save(with_full_check(copy.checkpoint(), source->size_bytes()),
                                  client::plan_offer(*source, name_, {}));
  }

  // An expansion ends the running round.
  bool is_expanded() {
    const auto now = source_ ? client_of(*source_).find().value_or(std::nullopt) : std::nullopt;
    return now && now->size_bytes() > observed_.source->size_bytes();
  }

  Status execute(const LocalPlan& plan) {
    if (plan.step == LocalStep::kCreateCopy) return create_copy();
    if (plan.step == LocalStep::kRound) return copy_round();
    if (plan.step == LocalStep::kCopy) return client_of(*copy_).execute(plan.end);
    if (plan.step == LocalStep::kRenameSource) return rename_source();
    if (plan.step == LocalStep::kForceUnseal)
      return client_of(*source_).set_seal(v1::UpdateMoveRequest::SEAL_FORCE_CLEAR);
    if (plan.step == LocalStep::kSource) {
      if (plan.end == EndStep::kRetire) RETURN_IF_ERROR(prepare_switch());
      return client_of(*source_).execute(plan.end);
    }
    if (!options_.cancels && observed_.copy->size_bytes() < observed_.source->size_bytes())
      note("the volume was expanded, so the copy starts again");
    RETURN_IF_ERROR(client_of(*copy_).discard());
    copy_.reset();
    return {};
  }

  Status create_copy() {
    ASSIGN_OR_RETURN(source_, daemon_.volume(name_, source_->status.device_class()));
    const v1::VolumeStatus& source = source_->status;
    RETURN_IF_ERROR(check_rename(*source_, old_name_));
    RETURN_IF_ERROR(daemon_.create({.volume = {id_, options_.device_class},
                                    .size = {static_cast<std::int64_t>(source.size_bytes())},
                                    .restore = id_,
                                    .attributes = get_attributes(source),
                                    .tags = {source.tags().begin(), source.tags().end()}}));
    ASSIGN_OR_RETURN(copy_, daemon_.volume(id_, options_.device_class));
    is_open_ = false;
    return prepare_switch();
  }

  Status check_rename(const Volume& volume, const std::string& name) {
    // The source will have given up its name.
    if (name == name_ && volume.volume_group == source_->volume_group) return {};
    return client_of(volume).rename(name, /*validate_only=*/true);
  }

  // Checks both renames and gives the copy the IO limits of the source, so that lvmd refuses the
  // move before the source is retired. A copy that is accepted later then has the limits too.
  Status prepare_switch() {
    RETURN_IF_ERROR(check_rename(*source_, old_name_));
    RETURN_IF_ERROR(check_rename(*copy_, name_));
    ASSIGN_OR_RETURN(const auto now, daemon_.volume(name_, source_->status.device_class()));
    ASSIGN_OR_RETURN(const auto limits, parse_io_limits("io_limits", now.status.io_limits()));
    if (limits.is_unlimited() && copy_->status.io_limits().empty() && !has_limits_) return {};
    has_limits_ = true;
    return set_limits(daemon_, copy_->key(), limits);
  }

  Status rename_source() {
    RETURN_IF_ERROR(client_of(*source_).rename(old_name_));
    source_.reset();
    has_renamed_ = true;
    return {};
  }

  Status copy_round() {
    client::MoveClient source = client_of(*source_);
    const std::uint32_t rounds = observed_.copy->checkpoint().rounds();
    const bool is_synced = rounds >= client::kRoundsUntilSynced || !without_rounds_.empty();
    v1::RoundRequest request = client::MoveClient::request(*observed_.copy);
    // A volume that is closed at the start needs no rounds.
    request.set_synced(is_synced || !is_open_);
    RETURN_IF_ERROR(
        client::check_fits(*observed_.copy, client::plan_offer(*observed_.source, name_, request)));
    const client::EndPlan plan = client::plan_source(
        MoveAction::kSeal,
        {.name = name_, .volume = observed_.source, .request = request, .is_idle = true});
    if (plan.step == EndStep::kSeal) {
      const Status sealed = source.execute(plan.step);
      is_open_ = !sealed && sealed.error().reason == reason::kVolumeInUse;
      if (!is_open_) return sealed;
    }
    const auto now = std::chrono::steady_clock::now();
    const bool is_due = now >= next_round_ || !is_synced;
    if (is_due) next_round_ = now + client::kRoundInterval;
    ASSIGN_OR_RETURN(const auto offer, source.offer(request, is_due, rate_));
    if (is_due) without_rounds_ = offer.without_rounds();
    if (offer.name().empty()) return wait_for_close();

    ProgressDisplay display;
    const std::string step =
        offer.last() ? "copying the closed volume" : fmt::format("copying round {}", rounds + 1);
    const auto show = [&](const v1::Progress& progress) {
      if (offer.last() || !is_synced)
        display.update(step, progress.done_bytes(), progress.total_bytes());
      return Status{};
    };
    return source.send(
        offer, [] { return Status{}; },
        [&](client::Channel& from) { return client_of(*copy_).receive(offer, rate_, from, show); });
  }

  Status wait_for_close() {
    if (!has_asked_)
      note(without_rounds_.empty()
               ? fmt::format(
                     "waiting: the copy is in sync. Run `lvmctl unmount {}` to complete the move",
                     options_.volume)
               : fmt::format("waiting: run `lvmctl unmount {}`. The copy takes place while the "
                             "volume is closed, because {}",
                             options_.volume, without_rounds_));
    has_asked_ = true;
    std::this_thread::sleep_for(std::chrono::seconds{1});
    return {};
  }

  Failure explain(const Error& error) {
    // The mover knows only that a write has failed.
    const auto copy = client_of(*copy_).state();
    const bool is_full = copy && !copy->pool_problem().empty();
    const bool may_cancel = observed_.source && !observed_.source->retired();
    return fail(
        is_full ? Code::kResourceExhausted : error.code, "{} repeat the command{}",
        is_full ? copy->pool_problem() + ": extend it and" : error.message + ";",
        may_cancel ? fmt::format(", or run `lvmctl move {} --cancel`", options_.volume) : "");
  }

  Status end(LocalStep step) {
    const std::string& volume = options_.volume;
    if (step == LocalStep::kRenameCopy) return rename_copy();
    // A copy that stays needs a new name. The next move of this volume has the same id, and would
    // take an LV with that name for its own copy.
    if (step == LocalStep::kCancelled && copy_ && observed_.copy->complete()) {
      const std::string name = new_uuid();
      RETURN_IF_ERROR(client_of(*copy_).rename(name));
      id_ = name;
    }
    if (step == LocalStep::kCancelled)
      return report(daemon_, global_, source_->key(),
                    fmt::format("Cancelled the move. Volume {} is writable.{}", name_,
                                copy_ ? fmt::format(" Its copy {} stays.", id_) : ""));
    const auto accept =
        fmt::format(", and `lvmctl move {} --complete --force` makes it usable", id_);
    const std::string loss =
        source_ ? fmt::format("volume {0} cannot be read (`lvmctl describe {0}` says why)", volume)
                : fmt::format("a volume {} is lost", name_);
    if (step == LocalStep::kRefuseNoSource)
      return fail(Code::kNotFound, "{}, so its unfinished copy of {} stays: {} removes it{}", loss,
                  format_size(copy_->status.size_bytes()), removal_of(id_),
                  observed_.copy->data_time().empty() ? "" : accept);
    if (step == LocalStep::kRefuseTooLate)
      return fail(
          Code::kFailedPrecondition,
          "it is too late to cancel the move: run `lvmctl move {} --class {}` to complete it",
          name_, copy_->status.device_class());
    if (step == LocalStep::kRefuseCopyInUse)
      return fail(
          Code::kFailedPrecondition,
          "the copy {1} has been usable, and may have writes that volume {0} lacks. To keep "
          "the copy, run {4} and then `lvmctl move {2} --class {3}`. To keep "
          "both, unmount the copy and run `lvmctl move {0} --cancel --force`",
          volume, id_, name_, copy_->status.device_class(), removal_of(volume));
    return fail(Code::kFailedPrecondition,
                "the other copy of volume {0} may be in use and newer: only if it is lost, run "
                "`lvmctl move {0} --cancel --force`",
                volume);
  }

  Status rename_copy() {
    RETURN_IF_ERROR(client_of(*copy_).rename(name_));
    const std::string& device_class = copy_->status.device_class();
    std::string text = fmt::format("Moved volume {} to class {}", name_, device_class);
    if (observed_.copy->accepted())
      text += ". " + describe_data(*observed_.copy);
    else if (has_renamed_)
      text += fmt::format(", and verified it. {} removes the old copy.", removal_of(old_name_));
    else
      text += ", and verified it. `lvmctl list` shows the old copy with the state moved.";
    return report(daemon_, global_, {name_, device_class}, text);
  }

  Daemon& daemon_;
  const GlobalOptions& global_;
  const MoveOptions& options_;
  const std::uint64_t rate_;
  const std::string name_;
  const std::string old_name_ = old_name_of(name_, new_uuid());
  std::string id_;
  std::optional<Volume> source_;
  std::optional<Volume> copy_;
  LocalMoveObserved observed_;
  bool is_open_ = false;
  bool has_asked_ = false;
  bool has_renamed_ = false;
  bool has_limits_ = false;
  std::string without_rounds_;
  std::chrono::steady_clock::time_point next_round_{};
};

Status accept_copy(Daemon& daemon, const GlobalOptions& global, const MoveOptions& options) {
  ASSIGN_OR_RETURN(const auto copy, daemon.volume(options.volume, ""));
  if (copy.status.restore().empty())
    return fail(Code::kFailedPrecondition, "volume {} is not an incomplete copy", copy.name());
  client::MoveClient move{daemon.connection(), copy.key(), copy.status.restore()};
  RETURN_IF_ERROR(move.accept());
  ASSIGN_OR_RETURN(const auto state, move.state());
  return report(daemon, global, copy.key(),
                fmt::format("Volume {} is usable. {}", copy.name(), describe_data(state)));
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

Status move_volume(const GlobalOptions& global, const MoveOptions& options) {
  if (options.device_class.empty() && !options.cancels && !options.completes)
    return fail(Code::kInvalidArgument, "--class is required: see `lvmctl move --help`");
  ASSIGN_OR_RETURN(const auto rate, parse_rate_limit(options.rate_limit));
  const std::string name = options.volume.substr(options.volume.rfind('/') + 1);
  const auto lock = lock_host("move-" + move_id(name));
  if (!lock && lock.error().code == Code::kUnavailable)
    return fail(Code::kUnavailable,
                "another `lvmctl move {}` is running: stop it, or wait for its end", name);
  RETURN_IF_ERROR(lock);
  ASSIGN_OR_RETURN(auto daemon, connect(global, Daemon::Access::kWrite));
  if (options.completes) return accept_copy(daemon, global, options);
  return LocalMove{daemon, global, options, rate, name}.run();
}

}  // namespace lvmd::cli
