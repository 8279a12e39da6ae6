// Parses, patches and caches backup locations (SnapshotBackupStorage objects).
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/api/backup_location.hpp"
#include "lib/base/result.hpp"
#include "lib/kube/reflector.hpp"
#include "reconciler/stores/kube/kube_store.hpp"

namespace lvmd::reconciler::kube_store {

// Fails with InvalidArgument if the object has no namespace, name or UID. Ignores a status with an
// unknown phase.
[[nodiscard]] Result<BackupLocation> location_from_json(const nlohmann::json& object);

// Like location_from_json(), for JSON text.
[[nodiscard]] Result<BackupLocation> parse_backup_location(std::string_view text);

// Returns a merge patch for the /status subresource, with the resourceVersion of `location`.
[[nodiscard]] std::string location_status_patch(const BackupLocation& location,
                                                const BackupLocationStatus& status);

class BackupLocationHandler final : public ResourceHandler {
 public:
  // Caches the locations of one namespace. Calls `changed` after each change, with no lock held.
  BackupLocationHandler(std::string namespace_name, std::function<void()> changed)
      : namespace_(std::move(namespace_name)), changed_(std::move(changed)) {}

  // Thread-safe.
  [[nodiscard]] std::vector<BackupLocation> all() const;

  [[nodiscard]] std::string name() const override;
  [[nodiscard]] std::string path() const override;

  void begin_list() override { listed_.clear(); }
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override;
  void end_list() override;
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

 private:
  using Locations = std::map<std::string, BackupLocation>;

  const std::string namespace_;
  const std::function<void()> changed_;
  mutable std::mutex mutex_;
  Locations backup_locations_;
  // Only the reflector's thread uses it.
  Locations listed_;
};

}  // namespace lvmd::reconciler::kube_store
