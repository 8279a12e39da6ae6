// The Node annotations from which TopoLVM's scheduler reads the free capacity (R-CAP-*).
#pragma once

#include <array>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "lib/api/inventory.hpp"
#include "lib/api/logical_volume.hpp"
#include "lib/base/result.hpp"
#include "lib/kube/http_client.hpp"

namespace lvmd::kube {

// The prefixes of the keys. TopoLVM's scheduler reads the second one when it runs with USE_LEGACY.
inline constexpr std::array<std::string_view, 2> kCapacityPrefixes{"capacity.topolvm.io/",
                                                                   "capacity.topolvm.cybozu.com/"};
// The key suffix for the default device class. Other classes use their names.
inline constexpr std::string_view kDefaultClass = "00default";

// A key with this suffix, followed by the name of a feature, has the value 1 [R-ATTR-3]. An older
// reconciler removes the capacity annotations that it does not know, so none outlives a downgrade.
inline constexpr std::string_view kFeaturePrefix = "00feature-";

inline constexpr std::string_view kNodesPath = "/api/v1/nodes";
[[nodiscard]] std::string node_path(const std::string& node_name);

// Returns one annotation for each device class or feature, and prefix.
[[nodiscard]] StringMap capacity_annotations(const Capacity& capacity);

// The annotations of a Node object that begin with one of kCapacityPrefixes.
[[nodiscard]] StringMap capacity_of(const nlohmann::json& node);

// Like capacity_of(), for JSON text. Returns Unavailable if `text` is not a JSON object.
[[nodiscard]] Result<StringMap> parse_capacity(std::string_view text);

// Returns a merge patch that sets all of `wanted` and removes the other annotations in `present`.
[[nodiscard]] std::string capacity_patch(const StringMap& present, const StringMap& wanted);

// Takes the response to a GET of a Node. Returns true if the Node does not exist, or has not been
// ready for five minutes at `now`, in seconds since 1970. Kubernetes evicts its pods after as long.
[[nodiscard]] Result<bool> is_dead_node(Result<HttpResponse> response, std::int64_t now);

}  // namespace lvmd::kube
