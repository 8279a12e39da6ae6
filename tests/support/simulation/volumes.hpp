// The stand-in for lvmd: the tags, the snapshots and the data of the two volumes of a move.
// tests/node/moves/test_move_contract.cpp compares it with lvmd.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/client/move_plan.hpp"

namespace lvmd::simulation {

// All times are the same.
inline constexpr const char* kTime = "2026-01-31T12:00:00Z";

// The set of writes that a volume has, one bit for each.
using Data = std::uint8_t;
inline constexpr int kWrites = 3;
// Blocks of different times.
inline constexpr Data kMixed = 0xff;

[[nodiscard]] constexpr bool includes(Data all, Data part) {
  return all != kMixed && (all & part) == part;
}

// What a round reads: nothing, the snapshot with the data N as N + 1, or the source itself.
using Image = std::uint8_t;
inline constexpr Image kNoImage = 0;
inline constexpr Image kSourceImage = 0xff;
inline constexpr const char* kSourceName = "source";

[[nodiscard]] std::string name_of(Image image);
[[nodiscard]] Image image_of(const std::string& name);

struct Checkpoint {
  bool has_rounds = false;
  bool has_position = false;
  bool is_filled = false;
  Image base = kNoImage;
  Image partial = kNoImage;
  Image snapshot = kNoImage;
};

// One round counts for all that a target needs to be synced.
[[nodiscard]] Checkpoint from_proto(const v1::Checkpoint& checkpoint);
[[nodiscard]] v1::Checkpoint to_proto(const Checkpoint& checkpoint);

enum class Disk : std::uint8_t {
  kPresent,
  // LVM still lists the volume.
  kUnreadable,
  // The machine that has the node's name does not have the disk.
  kGone,
};

// The operations return false if lvmd refuses them.
struct Volume {
  bool exists = false;
  Disk disk = Disk::kPresent;
  bool is_thin = false;
  bool is_sealed = false;
  bool is_retired = false;
  bool is_target = false;
  bool is_complete = false;
  bool is_accepted = false;
  Checkpoint checkpoint{};
  // Bit N stands for the snapshot with the data N.
  std::uint8_t snapshots = 0;
  Data data = 0;
  // The data, plus 1, of which an interrupted round has written a part over `data`.
  std::uint8_t overwriting = 0;

  [[nodiscard]] bool is_readable() const { return exists && disk == Disk::kPresent; }
  [[nodiscard]] bool is_writable() const {
    return exists && !is_sealed && is_complete == is_target;
  }
  [[nodiscard]] bool has_snapshot(Image image) const;
  // The data that a person can get from the volume, or kMixed.
  [[nodiscard]] Data usable_data() const;
  // As GetMove returns it.
  [[nodiscard]] std::optional<v1::MoveState> state() const;

  bool execute(client::EndStep step, bool is_open = false);
  bool force_unseal();
  bool take_snapshot();
  bool save(const Checkpoint& next);
  // The two calls of MoveClient::accept() between which it can die.
  bool accept();
  bool revert_and_complete();
  // RemoveLV, with or without the condition of P-MOVE-9.
  bool remove(bool only_if_spare);

 private:
  [[nodiscard]] bool has_round() const;
};

// The round between two volumes, as MoveClient runs it with the functions of move_plan.hpp.
struct Round {
  bool is_running = false;
  bool is_last = false;
  bool is_written = false;
  // What the target has once the round is written.
  Data result = 0;
  Checkpoint start{};
  Checkpoint end{};
};

enum class Offer : std::uint8_t { kNothing, kWithoutRounds, kOutdated, kRound };

// Makes the offer, and begins to write the round that it names.
Offer begin_round(Volume& source, Volume& target, Round& round);
// Writes the rest and takes the target's snapshot, or else records the end.
void continue_round(Volume& target, Round& round);
// `saves_position` says whether the receiver has recorded how far it has come.
void interrupt_round(Volume& target, Round& round, bool saves_position);

// The states of docs/internals/moves.md.
[[nodiscard]] const char* state_name(const Volume& volume);

}  // namespace lvmd::simulation
