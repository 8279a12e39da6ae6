// An intent is an on-disk record of a change that lvmd is about to make to a volume (P-INTENT-1).
//
// LVM commits a change to its metadata before it activates, wipes or resizes the device. An intent
// that still exists after a crash shows that the change may be incomplete.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/result.hpp"
#include "lvmd/model/device_class.hpp"
#include "lvmd/model/tags.hpp"
#include "lvmd/model/volume_group.hpp"

namespace lvmd::volumes::worker {

struct Intent {
  enum class Kind : std::uint8_t {
    kCreate,    // a new volume, which must be blank
    kSnapshot,  // a new volume with the contents of its source
    kResize,
    kRemove,
    kRevert,    // replaces the volume with a copy of the snapshot `creation.source`
    kUndelete,  // gives a kept volume the name `volume`
    kUndo,      // removes a new volume that could not be completed
  };

  Kind kind = Kind::kCreate;
  std::string volume;
  // The volume group's UUID, and the sequence number of its metadata before the change.
  std::string vg_id;
  std::uint64_t seqno = 0;
  // The volume's UUID. Empty for a new volume.
  std::string lv_id;
  // The values of the tags that lvmd sets on a new volume. They identify it while `lv_id` is empty.
  model::CreationRecord creation;
  // For a change that can remove data, the `erase` setting that the class had when it began.
  model::Erase erase = model::Erase::kNone;
  // For a removal that keeps the volume, its tag removed= [P-KEEP-1].
  std::string keep{};

  // Returns true if clients must not see the volume while the intent exists.
  [[nodiscard]] bool hides_volume() const {
    return kind == Kind::kCreate || kind == Kind::kSnapshot || kind == Kind::kUndo;
  }

  // Returns true if `lv` has the UUID `lv_id` or, if that is empty, the tags in `creation`.
  [[nodiscard]] bool refers_to(const model::LogicalVolume& lv) const;
  // Returns true if the volume group has had at most 100 commits since `seqno`. An older intent may
  // come from a backup of the host's disk, so lvmd must not act on it.
  [[nodiscard]] bool is_recent(const model::VolumeGroup& group) const;

  friend bool operator==(const Intent&, const Intent&) = default;
};

[[nodiscard]] std::string_view to_string(Intent::Kind kind);

// Serializes the intent as a format version line, "key=value" lines, and the line "end".
[[nodiscard]] std::string to_text(const Intent& intent);
// Returns Internal if `text` is corrupt, and FailedPrecondition if a newer lvmd wrote it.
[[nodiscard]] Result<Intent> intent_from_text(std::string_view text);

}  // namespace lvmd::volumes::worker
