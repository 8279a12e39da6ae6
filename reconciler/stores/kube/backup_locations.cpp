#include "reconciler/stores/kube/backup_locations.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <optional>

#include "lib/kube/http_client.hpp"
#include "lib/kube/json_member.hpp"
#include "lib/kube/kube_api.hpp"
#include "lib/kube/reflector.hpp"
#include "reconciler/stores/kube/kube_store.hpp"

namespace lvmd::reconciler::kube_store {

std::vector<BackupLocation> BackupLocationHandler::all() const {
  const std::lock_guard lock{mutex_};
  std::vector<BackupLocation> backup_locations;
  for (const auto& [name, location] : backup_locations_) backup_locations.push_back(location);
  return backup_locations;
}

std::string BackupLocationHandler::name() const {
  return fmt::format("snapshotbackupstorages in {}", namespace_);
}

std::string BackupLocationHandler::path() const { return backup_locations_path(namespace_); }

Status BackupLocationHandler::add_listed(const nlohmann::json& object) {
  ASSIGN_OR_RETURN(const auto location, location_from_json(object));
  listed_[location.name.name] = location;
  return {};
}

void BackupLocationHandler::end_list() {
  {
    const std::lock_guard lock{mutex_};
    backup_locations_ = std::exchange(listed_, {});
  }
  changed_();
}

Status BackupLocationHandler::put(const nlohmann::json& object) {
  ASSIGN_OR_RETURN(const auto location, location_from_json(object));
  {
    const std::lock_guard lock{mutex_};
    backup_locations_[location.name.name] = location;
  }
  changed_();
  return {};
}

Status BackupLocationHandler::erase(const nlohmann::json& object) {
  ASSIGN_OR_RETURN(const auto location, location_from_json(object));
  {
    const std::lock_guard lock{mutex_};
    backup_locations_.erase(location.name.name);
  }
  changed_();
  return {};
}

namespace {

using nlohmann::json;

std::optional<BackupLocationStatus> location_status_from(const json& object) {
  const auto phase = parse_backup_location_phase(string_member(object, "phase"));
  if (!phase) return std::nullopt;
  return BackupLocationStatus{.phase = *phase,
                              .message = string_member(object, "message"),
                              .last_checked = string_member(object, "lastChecked"),
                              .node = string_member(object, "node"),
                              .observed_generation = integer_member(object, "observedGeneration")};
}

}  // namespace

Result<BackupLocation> location_from_json(const json& object) {
  const json& metadata = member(object, "metadata");
  const json& validate = member(member(object, "spec"), "validateOnCreate");
  BackupLocation location{.name = {.namespace_name = string_member(metadata, "namespace"),
                                   .name = string_member(metadata, "name")},
                          .uid = string_member(metadata, "uid"),
                          .resource_version = string_member(metadata, "resourceVersion"),
                          .generation = integer_member(metadata, "generation"),
                          // The CRD's default applies to objects that predate the field.
                          .validate = !validate.is_boolean() || validate.get<bool>(),
                          .removal_wanted = !string_member(metadata, "deletionTimestamp").empty(),
                          .status = location_status_from(member(object, "status"))};
  if (location.name.namespace_name.empty() || location.name.name.empty() || location.uid.empty())
    return fail(Code::kInvalidArgument,
                "a SnapshotBackupStorage has no metadata.namespace, metadata.name or metadata.uid");
  return location;
}

Result<BackupLocation> parse_backup_location(std::string_view text) {
  ASSIGN_OR_RETURN(const auto object, parse_response(text));
  return location_from_json(object);
}

std::string location_status_patch(const BackupLocation& location,
                                  const BackupLocationStatus& status) {
  const json patch{{"metadata", {{"resourceVersion", location.resource_version}}},
                   {"status",
                    {{"phase", to_string(status.phase)},
                     {"message", text_or_null(status.message)},
                     {"lastChecked", text_or_null(status.last_checked)},
                     {"node", status.node},
                     {"observedGeneration", status.observed_generation}}}};
  return to_body(patch);
}

namespace {

class KubeBackupLocationStore final : public BackupLocationStore {
 public:
  KubeBackupLocationStore(const KubeOptions& options, StopSignal stop)
      : options_(options), stop_(std::move(stop)), writer_(options, stop_.fd()) {}
  KubeBackupLocationStore(const KubeBackupLocationStore&) = delete;
  KubeBackupLocationStore& operator=(const KubeBackupLocationStore&) = delete;
  ~KubeBackupLocationStore() override { stop(); }

  void start(Changed changed) override {
    handler_.emplace(std::string{kBackupLocationNamespace}, std::move(changed));
    reflector_.emplace(options_, *handler_, stop_.fd());
  }

  void stop() override {
    stop_.raise();
    if (reflector_) reflector_->join();
  }

  const std::string& node() const override { return options_.node_name; }

  std::vector<BackupLocation> backup_locations() const override {
    return handler_ ? handler_->all() : std::vector<BackupLocation>{};
  }

  Result<BackupLocation> write_status(const BackupLocation& location,
                                      const BackupLocationStatus& status) override {
    const std::lock_guard lock{mutex_};
    ASSIGN_OR_RETURN(const auto body,
                     body_of(writer_.send({.method = "PATCH",
                                           .path = backup_location_path(location.name) + "/status",
                                           .body = location_status_patch(location, status)})));
    return parse_backup_location(body);
  }

 private:
  const KubeOptions options_;
  const StopSignal stop_;
  std::mutex mutex_;
  HttpClient writer_;
  std::optional<BackupLocationHandler> handler_;
  // Declared last, because its thread uses the handler.
  std::optional<Reflector> reflector_;
};

}  // namespace

Result<std::unique_ptr<BackupLocationStore>> open_backup_location_store(
    const KubeOptions& options) {
  ASSIGN_OR_RETURN(auto stop, StopSignal::open());
  return std::make_unique<KubeBackupLocationStore>(options, std::move(stop));
}

}  // namespace lvmd::reconciler::kube_store
