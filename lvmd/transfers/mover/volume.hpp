// Opens, inspects, erases and mounts the logical volume of a backup or restore.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "internal/mount.pb.h"
#include "lib/base/result.hpp"
#include "lib/base/unique_fd.hpp"
#include "lvmd/filesystem/mount_table/mount_arguments.hpp"

namespace lvmd::transfers::mover {

struct Volume {
  // Open for reading. The kernel does not reuse the device number while it is open.
  UniqueFd fd{};
  // For example, "/dev/dm-7".
  std::string path;
  // For example, "vg0/pvc-1".
  std::string name;
  std::uint64_t size_bytes = 0;
  bool read_only = false;
  std::uint64_t sector_bytes = 0;
  // The metadata device of a thin volume's pool, open with O_DIRECT.
  UniqueFd thin_metadata{};
};

// Opens the device, then returns FailedPrecondition unless its device-mapper name and UUID match
// the volume. `block_devices` is the sysfs directory that has them; tests override it.
[[nodiscard]] Result<Volume> open_volume(const internal::VolumeDevice& device,
                                         const std::string& block_devices = "/sys/dev/block");

// Opens the metadata device "MAJOR:MINOR" of a thin pool. The result is closed if that fails.
[[nodiscard]] UniqueFd open_thin_metadata(const std::string& number);

// What a volume contains.
struct Contents {
  // Set if the volume has a file system that lvmd can mount.
  std::optional<std::string> fs_type;
  // The UUID of that file system.
  std::optional<std::string> uuid;
  // Why the volume is not blank [P-MOUNT-7], such as "it contains ext4". Unset if it is blank.
  std::optional<std::string> not_blank_reason;
  // True if libblkid finds a signature on the volume.
  bool has_signature = false;
  // True if the volume is mounted or open exclusively. Nothing else was checked in that case.
  bool in_use = false;
};

// Inspects the device without modifying it.
[[nodiscard]] Result<Contents> contents_of(const std::string& device_path);

// Makes the device blank. The caller must have verified that its own restore wrote the content.
// The superblock of `fs_type` (or the first page if `fs_type` is empty) is erased last. Its UUID
// identifies the restore, so an interrupted call can be retried.
[[nodiscard]] Status erase_restored_content(const std::string& device_path,
                                            const std::string& fs_type);

// Returns the options for mounting the volume's file system read-only [P-MOUNT-6].
[[nodiscard]] filesystem::MountSpec read_only_spec(std::string_view fs_type);

// Mounts the volume at kVolumePath in the sandbox. The destructor unmounts it.
class VolumeMount {
 public:
  // Returns the error from the kernel if the mount fails.
  [[nodiscard]] static Result<VolumeMount> make(const filesystem::MountSpec& spec);

  VolumeMount(const VolumeMount&) = delete;
  VolumeMount& operator=(const VolumeMount&) = delete;
  VolumeMount(VolumeMount&& other) noexcept;
  VolumeMount& operator=(VolumeMount&&) = delete;
  ~VolumeMount();

  // Flushes all written data to the volume. An error means that some data may be lost.
  [[nodiscard]] Status flush() const;
  // Unmounts the volume. This must succeed before the transfer ends, because the client may then
  // delete the volume.
  [[nodiscard]] Status unmount();

 private:
  VolumeMount() = default;
  bool mounted_ = true;
};

// Drops the device's page cache, so that the next read comes from the disk.
[[nodiscard]] Status drop_cache(const std::string& device_path);

// Returns the UUID for the file system that restore `id` creates, so that a retry recognises it
// [P-XFER-9]. If `id` is a UUID, returns it in lower case. Otherwise builds a version 8 UUID (RFC
// 9562) from the first 16 bytes of the SHA-256 of "lvmd.v1.restore:" and `id`. This mapping is part
// of the on-disk format and must never change.
[[nodiscard]] std::string uuid_of_restore(std::string_view id);

}  // namespace lvmd::transfers::mover
