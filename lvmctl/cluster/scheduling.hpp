// Predicts whether Kubernetes' scheduler would accept a node for a pod. All functions are pure, and
// take objects of the API. Topology spread constraints and host ports are not considered.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/cli/output.hpp"

namespace lvmd::cli {

// Returns the value at a path of keys such as "/spec/nodeName", or null if there is none.
[[nodiscard]] const Json& at(const Json& object, std::string_view pointer);
// Like at(), for a string. Returns "" for any other value.
[[nodiscard]] std::string text_at(const Json& object, std::string_view pointer);

// Returns true if the node matches one term of a NodeSelector, or if the selector is null.
[[nodiscard]] bool matches_node_selector(const Json& selector, const Json& node);

// Returns why `node` takes no new pods, or "".
[[nodiscard]] std::string why_unavailable(const Json& node);

// Returns why the pod cannot run on `node`, or "". `pods` has all pods that have not ended, which
// may include `pod`, and `nodes` has all Nodes by name.
[[nodiscard]] std::string why_unschedulable(const Json& pod, const Json& node,
                                            const std::vector<Json>& pods,
                                            const std::map<std::string, Json>& nodes);

}  // namespace lvmd::cli
