// What only a list of the objects of all nodes can tell.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "lvmd/base/result.hpp"
#include "reconciler/kube/http_client.hpp"
#include "reconciler/model/logical_volume.hpp"

namespace lvmd::reconciler::kube {

// The names of the volumes of all objects of both groups and all nodes, from a new list without
// selector, page by page. A group without CRD has no objects. An Error when any page is missing.
[[nodiscard]] Result<std::set<std::string>> list_volume_names(HttpClient& http);

// The objects of all nodes whose spec.source is `source`, from a new list. An Error when any page
// is missing.
[[nodiscard]] Result<std::vector<LogicalVolume>> list_copies(HttpClient& http, const Key& source);

}  // namespace lvmd::reconciler::kube
