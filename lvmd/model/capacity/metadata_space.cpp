#include "lvmd/model/capacity/metadata_space.hpp"

#include "lib/base/reason.hpp"

namespace lvmd::model {
namespace {

// Upper bounds for the metadata of one stripe or RAID image, and for the rest of a volume.
constexpr std::uint64_t kMaxAreaMetadataBytes = 1024;
constexpr std::uint64_t kMaxVolumeMetadataBytes = 1024;

std::uint64_t text_of(std::span<const std::string> tags) {
  std::uint64_t bytes = 0;
  // Each tag is in quotes, followed by a comma and a space.
  for (const std::string& tag : tags) bytes += tag.size() + 4;
  return bytes;
}

}  // namespace

Bytes min_metadata_bytes(std::span<const std::string> tags) {
  return {kMinVolumeMetadataBytes.value + text_of(tags)};
}

Bytes max_metadata_bytes(std::span<const std::string> tags, std::uint32_t areas) {
  return {kMaxVolumeMetadataBytes + areas * kMaxAreaMetadataBytes + text_of(tags)};
}

Status check_metadata_space(const VolumeGroup& group, Bytes added) {
  const MetadataCopies& copies = group.copies;
  if (copies.max_text_size.value == 0 || added <= copies.free) return {};
  return fail(Code::kResourceExhausted,
              "the metadata area of volume group {} is full: it can hold {} bytes and has "
              "{} bytes left. Remove volumes or tags, or add a PV with a larger area (pvcreate "
              "--metadatasize) and make LVM ignore the small areas (pvchange --metadataignore y)",
              group.name, copies.max_text_size.value, copies.free.value)
      .because(reason::kMetadataAreaFull)
      .with(key::kRequested, added.value)
      .with(key::kAvailable, copies.free.value);
}

bool is_metadata_nearly_full(const VolumeGroup& group) {
  return group.copies.free.value < group.copies.max_text_size.value / 10;
}

}  // namespace lvmd::model
