// Builds URL paths of the Kubernetes API, and converts the API's error responses to Error.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "lib/api/logical_volume.hpp"
#include "lib/api/transfer.hpp"
#include "lib/base/result.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::kube {

// The path of one page of a list. `continuation` is the continue token from the previous page, or
// empty for the first page. An empty selector selects all objects [R-KUBE-4].
// `listed` is the number of objects on the earlier pages.
[[nodiscard]] std::string list_path(std::string_view collection, std::string_view field_selector,
                                    std::string_view continuation, std::size_t listed = 0);

// The path of a watch with bookmarks, which the server ends after `seconds`.
[[nodiscard]] std::string watch_path(std::string_view collection, std::string_view field_selector,
                                     std::string_view resource_version, long seconds);

// The paths of all LogicalVolumes of an API group, of one object, and of its status subresource.
[[nodiscard]] std::string volumes_path(Group group);
[[nodiscard]] std::string object_path(const Key& key);
[[nodiscard]] std::string status_path(const Key& key);

// The paths of all SnapshotBackupStorages in a namespace, and of one object.
[[nodiscard]] std::string backup_locations_path(std::string_view namespace_name);
[[nodiscard]] std::string backup_location_path(const LocationName& name);

[[nodiscard]] std::string percent_encode(std::string_view text);

// Returns nullopt for a 2xx status. Maps 400 and 422 to InvalidArgument, 401 and 403 to
// PermissionDenied, 404 to NotFound, 409 to Aborted, 410 to OutOfRange, and all others to
// Unavailable. The Error contains the server's message.
[[nodiscard]] std::optional<Error> error_of(long status, std::string_view body);

// Returns the body of a 2xx response. Otherwise returns error_of() or the transport error.
[[nodiscard]] Result<std::string> body_of(Result<HttpResponse> response);

}  // namespace lvmd::kube
