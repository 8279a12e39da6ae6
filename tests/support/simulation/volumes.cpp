#include "tests/support/simulation/volumes.hpp"

#include "tests/support/simulation/explorer.hpp"

namespace lvmd::simulation {
namespace {

using client::EndStep;

std::uint8_t bit_of(Image snapshot) {
  const bool is_snapshot = snapshot != kNoImage && snapshot != kSourceImage;
  return is_snapshot ? static_cast<std::uint8_t>(1U << (snapshot - 1U)) : 0;
}

Image image_with(Data data) { return static_cast<Image>(data + 1); }

// Copying only the differences gives the source's data only if the target has that of the base.
Data result_of(const Volume& target, const v1::Stream& stream, Data sent) {
  const bool has_beginning = target.overwriting == image_with(sent);
  if (stream.position() != 0 && !has_beginning) return kMixed;
  if (stream.base().empty()) return sent;
  const bool has_base = image_with(target.data) == image_of(stream.base());
  return has_base && (target.overwriting == 0 || has_beginning) ? sent : kMixed;
}

struct Begun {
  Offer offer = Offer::kNothing;
  Volume source;
  Volume target;
  Round round{};
};

Begun begin(const Volume& from, const Volume& to) {
  Begun begun{.source = from, .target = to};
  auto& [kind, source, target, round] = begun;
  v1::RoundRequest request;
  const v1::Checkpoint& at = *request.mutable_checkpoint() = to_proto(target.checkpoint);
  v1::RoundOffer offer = client::plan_offer(*source.state(), kSourceName, request);
  if (offer.outdated()) return {Offer::kOutdated, from, to};
  if (!source.is_sealed) {
    if (!source.is_thin) return {Offer::kWithoutRounds, from, to};
    const Image base = image_of(offer.stream().base());
    if (offer.name().empty() && base == image_with(source.data)) return {Offer::kNothing, from, to};
    source.snapshots &= static_cast<std::uint8_t>(bit_of(base) | bit_of(image_of(offer.name())));
    if (offer.name().empty() && source.take_snapshot())
      offer.set_name(name_of(image_with(source.data)));
  }
  const auto start = client::start_of(at, offer, kTime);
  if (!start) return {Offer::kNothing, from, to};
  if (client::must_record_start(at, *start, offer) && !target.save(from_proto(*start)))
    return {Offer::kNothing, from, to};
  const Data sent = offer.last() ? source.data : static_cast<Data>(image_of(offer.name()) - 1);
  const Data result = result_of(target, offer.stream(), sent);
  const bool keeps_snapshot = target.is_thin && !offer.last();
  round = {.is_running = true,
           .is_last = offer.last(),
           .result = result,
           .start = from_proto(*start),
           .end = from_proto(
               client::end_of(*start, offer, keeps_snapshot ? name_of(image_with(sent)) : ""))};
  if (target.overwriting != 0 && target.overwriting != image_with(sent)) target.data = kMixed;
  target.overwriting = image_with(sent);
  kind = Offer::kRound;
  return begun;
}

}  // namespace

std::string name_of(Image image) {
  if (image == kNoImage) return "";
  return image == kSourceImage ? kSourceName : std::to_string(image);
}

Image image_of(const std::string& name) {
  if (name.empty()) return kNoImage;
  return name == kSourceName ? kSourceImage : static_cast<Image>(std::stoi(name));
}

Checkpoint from_proto(const v1::Checkpoint& checkpoint) {
  return {.has_rounds = checkpoint.rounds() > 0,
          .has_position = checkpoint.position() > 0,
          .is_filled = checkpoint.filled(),
          .base = image_of(checkpoint.base()),
          .partial = image_of(checkpoint.partial()),
          .snapshot = image_of(checkpoint.snapshot())};
}

v1::Checkpoint to_proto(const Checkpoint& checkpoint) {
  v1::Checkpoint result;
  result.set_rounds(checkpoint.has_rounds ? client::kRoundsUntilSynced : 0);
  result.set_position(checkpoint.has_position ? 1 : 0);
  result.set_filled(checkpoint.is_filled);
  result.set_base(name_of(checkpoint.base));
  result.set_partial(name_of(checkpoint.partial));
  result.set_snapshot(name_of(checkpoint.snapshot));
  return result;
}

bool Volume::has_snapshot(Image image) const { return (snapshots & bit_of(image)) != 0; }

bool Volume::has_round() const {
  if (checkpoint.snapshot != kNoImage) return has_snapshot(checkpoint.snapshot);
  return checkpoint.has_rounds && checkpoint.partial == kNoImage;
}

Data Volume::usable_data() const {
  if (!exists) return kMixed;
  const bool is_unfinished = is_target && !is_complete;
  if (is_unfinished && !has_round()) return kMixed;
  if (is_unfinished && checkpoint.snapshot != kNoImage) return checkpoint.snapshot - 1;
  return overwriting == 0 ? data : kMixed;
}

std::optional<v1::MoveState> Volume::state() const {
  if (!exists || disk == Disk::kGone) return std::nullopt;
  v1::MoveState state;
  state.set_thin(is_thin);
  state.set_readable(is_readable());
  for (Image image = 1; image <= 1U << kWrites; ++image)
    if (has_snapshot(image)) state.add_snapshots(name_of(image));
  state.set_sealed(is_sealed);
  state.set_retired(is_retired);
  *state.mutable_checkpoint() = to_proto(checkpoint);
  state.set_complete(is_complete);
  state.set_accepted(is_accepted);
  if (is_accepted || has_round()) state.set_data_time(kTime);
  return state;
}

bool Volume::execute(EndStep step, bool is_open) {
  if (!is_readable()) return false;
  switch (step) {
    case EndStep::kSeal:
      if (!is_sealed && (is_open || !is_writable())) return false;
      is_sealed = true;
      return true;
    case EndStep::kUnseal:
      if (!is_retired) is_sealed = false;
      return !is_retired;
    case EndStep::kRetire:
      is_retired = is_sealed;
      return is_sealed;
    case EndStep::kComplete:
      if (is_target) checkpoint = {};
      is_complete = is_target;
      return is_target;
    case EndStep::kRemoveSnapshots:
      snapshots &= bit_of(checkpoint.snapshot);
      return true;
    case EndStep::kWait:
    case EndStep::kRound:
      break;
  }
  return true;
}

bool Volume::force_unseal() {
  if (is_readable()) is_sealed = is_retired = false;
  return is_readable();
}

bool Volume::take_snapshot() {
  if (!is_readable() || !is_thin || is_retired) return false;
  snapshots |= bit_of(image_with(data));
  return true;
}

bool Volume::save(const Checkpoint& next) {
  if (!is_readable() || !is_target || is_complete || is_accepted) return false;
  checkpoint = next;
  return true;
}

bool Volume::accept() {
  if (!is_readable() || !is_target || is_complete || !has_round()) return false;
  is_accepted = true;
  return true;
}

bool Volume::revert_and_complete() {
  if (!is_readable()) return false;
  if (checkpoint.snapshot != kNoImage) {
    data = checkpoint.snapshot - 1;
    overwriting = 0;
  }
  return execute(EndStep::kComplete) && execute(EndStep::kRemoveSnapshots);
}

bool Volume::remove(bool only_if_spare) {
  const bool is_spare = is_retired || (is_target && !is_complete && !is_accepted);
  if (!is_readable() || (only_if_spare && !is_spare)) return false;
  *this = {.is_thin = is_thin, .is_target = is_target};
  return true;
}

Offer begin_round(Volume& source, Volume& target, Round& round) {
  struct Both {
    Volume source;
    Volume target;
  };
  static Memo<Both, Begun> memo;
  const Begun& begun = memo.get({source, target}, [&] { return begin(source, target); });
  source = begun.source;
  target = begun.target;
  round = begun.round;
  return begun.offer;
}

void continue_round(Volume& target, Round& round) {
  if (round.is_written && target.save(round.end)) round = {};
  if (!round.is_running || round.is_written || !target.is_readable() || target.is_accepted)
    return interrupt_round(target, round, /*saves_position=*/false);
  target.data = round.result;
  target.overwriting = 0;
  round.is_written = true;
  if (round.end.snapshot != kNoImage && round.result != kMixed) target.take_snapshot();
}

void interrupt_round(Volume& target, Round& round, bool saves_position) {
  Checkpoint reached = round.start;
  reached.has_position = true;
  if (round.is_running && saves_position) target.save(reached);
  // Writing the same round again does no harm.
  if (round.is_written && round.result != kMixed && !target.is_complete) {
    target.overwriting = image_with(round.result);
    const Image base = round.start.base;
    target.data = base == kNoImage ? kMixed : static_cast<Data>(base - 1);
  }
  round = {};
}

const char* state_name(const Volume& volume) {
  if (!volume.exists) return "Absent";
  if (!volume.is_target && volume.is_retired) return "Retired";
  if (!volume.is_target) return volume.is_sealed ? "Sealed" : "Writable";
  if (volume.is_accepted) return "Accepted";
  if (volume.is_complete) return "Complete";
  return volume.checkpoint.is_filled ? "Filled" : "Receiving";
}

}  // namespace lvmd::simulation
