#include "lvmctl/cluster/scheduling.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "lib/api/quantity.hpp"
#include "lib/base/parse_number.hpp"

namespace lvmd::cli {
namespace {

constexpr const char* kRequiredTerms = "requiredDuringSchedulingIgnoredDuringExecution";

bool meets(const Json& requirement, const Json& labels) {
  const std::string operation = text_at(requirement, "/operator");
  const Json& values = at(requirement, "/values");
  const auto label = labels.find(text_at(requirement, "/key"));
  const bool exists = label != labels.end();
  if (operation == "Exists" || operation == "DoesNotExist")
    return exists == (operation == "Exists");
  if (operation == "In" || operation == "NotIn")
    return (exists && std::count(values.begin(), values.end(), *label) != 0) == (operation == "In");
  const auto value = parse_number<std::int64_t>(exists ? text_at(*label, "") : "");
  const auto bound = parse_number<std::int64_t>(values.empty() ? "" : text_at(values.front(), ""));
  return value && bound && (operation == "Gt" ? *value > *bound : *value < *bound);
}

bool meets_all(const Json& requirements, const Json& labels) {
  return std::ranges::all_of(requirements, [&](const Json& one) { return meets(one, labels); });
}

bool has_labels(const Json& wanted, const Json& labels) {
  return std::ranges::all_of(wanted.items(), [&labels](const auto& label) {
    return labels.contains(label.key()) && labels[label.key()] == label.value();
  });
}

bool tolerates(const Json& pod, const Json& taint) {
  const Json& tolerations = at(pod, "/spec/tolerations");
  return std::ranges::any_of(tolerations, [&](const Json& one) {
    const auto agrees = [&](const char* field) {
      return text_at(one, field) == text_at(taint, field);
    };
    return (text_at(one, "/key").empty() || agrees("/key")) &&
           (text_at(one, "/effect").empty() || agrees("/effect")) &&
           (text_at(one, "/operator") == "Exists" || agrees("/value"));
  });
}

// A term with a namespaceSelector counts for all namespaces.
bool selects(const Json& owner, const Json& term, const Json& pod) {
  const Json& space = at(pod, "/metadata/namespace");
  const Json& spaces = at(term, "/namespaces");
  const Json& labels = at(pod, "/metadata/labels");
  if (!term.contains("labelSelector")) return false;
  if (!term.contains("namespaceSelector")) {
    const bool is_in_namespace = spaces.empty()
                                     ? space == at(owner, "/metadata/namespace")
                                     : std::count(spaces.begin(), spaces.end(), space) != 0;
    if (!is_in_namespace) return false;
  }
  return has_labels(at(term, "/labelSelector/matchLabels"), labels) &&
         meets_all(at(term, "/labelSelector/matchExpressions"), labels);
}

const Json& terms_of(const Json& pod, std::string_view kind) {
  return at(pod, fmt::format("/spec/affinity/{}/{}", kind, kRequiredTerms));
}

bool share_domain(const Json& term, const Json& one, const Json& other) {
  const std::string key = text_at(term, "/topologyKey");
  const Json& a = at(one, "/metadata/labels");
  const Json& b = at(other, "/metadata/labels");
  return a.contains(key) && b.contains(key) && a[key] == b[key];
}

// Amounts of resources are in thousandths, because a pod can request a fraction of a CPU.
constexpr double kThousandthsPerUnit = 1000;

double amount_of(const Json& resources, const std::string& name) {
  const std::string text = resources.contains(name) ? text_at(resources[name], "") : "0";
  const bool is_milli = text.ends_with('m');
  const std::string number = is_milli ? text.substr(0, text.size() - 1) : text;
  const auto amount = static_cast<double>(parse_quantity(number).value_or(Quantity{}).value);
  return is_milli ? amount : amount * kThousandthsPerUnit;
}

double request_of(const Json& pod, const std::string& name) {
  double running = 0;
  double initial = 0;
  for (const Json& container : at(pod, "/spec/containers"))
    running += amount_of(at(container, "/resources/requests"), name);
  for (const Json& container : at(pod, "/spec/initContainers")) {
    const double amount = amount_of(at(container, "/resources/requests"), name);
    if (text_at(container, "/restartPolicy") == "Always") running += amount;
    initial = std::max(initial, amount);
  }
  // Each pod takes one unit of the node's resource "pods".
  if (name == "pods") return kThousandthsPerUnit;
  return std::max({running, initial, amount_of(at(pod, "/spec/resources/requests"), name)});
}

std::string lacking_resource(const Json& pod, const Json& node, const std::vector<Json>& pods) {
  std::vector<std::string> names{"pods", "cpu", "memory"};
  for (const Json& container : at(pod, "/spec/containers"))
    for (const auto& request : at(container, "/resources/requests").items())
      names.push_back(request.key());
  for (const std::string& name : names) {
    double needed = request_of(pod, name);
    if (needed == 0) continue;
    for (const Json& other : pods)
      if (&other != &pod && at(other, "/spec/nodeName") == at(node, "/metadata/name"))
        needed += request_of(other, name);
    if (needed > amount_of(at(node, "/status/allocatable"), name)) return name;
  }
  return {};
}

std::string why_not_beside(const Json& pod, const Json& node, const std::vector<Json>& pods,
                           const std::map<std::string, Json>& nodes) {
  const auto is_near = [&](const Json& term, const Json& other) {
    const auto host = nodes.find(text_at(other, "/spec/nodeName"));
    return &other != &pod && host != nodes.end() && share_domain(term, node, host->second);
  };
  for (const Json& other : pods)
    for (const auto& [owner, selected] : {std::pair{&pod, &other}, {&other, &pod}})
      for (const Json& term : terms_of(*owner, "podAntiAffinity"))
        if (is_near(term, other) && selects(*owner, term, *selected))
          return fmt::format("has an anti-affinity with pod {}", text_at(other, "/metadata/name"));
  for (const Json& term : terms_of(pod, "podAffinity")) {
    auto partners = pods | std::views::filter([&](const Json& other) {
                      return &other != &pod && selects(pod, term, other);
                    });
    // The first pod of a group that selects itself may run anywhere.
    if (partners.empty() ? !selects(pod, term, pod)
                         : std::ranges::none_of(
                               partners, [&](const Json& other) { return is_near(term, other); }))
      return "has a pod affinity that the node does not satisfy";
  }
  return {};
}

}  // namespace

const Json& at(const Json& object, std::string_view pointer) {
  static const Json kAbsent;
  const Json* value = &object;
  for (const auto part : std::views::split(pointer, '/') | std::views::drop(1)) {
    const auto found = value->find(std::string{part.begin(), part.end()});
    if (found == value->end()) return kAbsent;
    value = &*found;
  }
  return *value;
}

std::string text_at(const Json& object, std::string_view pointer) {
  const Json& value = at(object, pointer);
  return value.is_string() ? value.get<std::string>() : std::string{};
}

bool matches_node_selector(const Json& selector, const Json& node) {
  const Json& terms = at(selector, "/nodeSelectorTerms");
  return selector.is_null() || std::ranges::any_of(terms, [&](const Json& term) {
           return !term.empty() &&
                  meets_all(at(term, "/matchExpressions"), at(node, "/metadata/labels")) &&
                  meets_all(at(term, "/matchFields"),
                            {{"metadata.name", at(node, "/metadata/name")}});
         });
}

std::string why_unavailable(const Json& node) {
  if (at(node, "/spec/unschedulable") == true) return "it is cordoned";
  for (const Json& condition : at(node, "/status/conditions"))
    if (text_at(condition, "/type") == "Ready" && text_at(condition, "/status") == "True")
      return {};
  return "it is not ready";
}

std::string why_unschedulable(const Json& pod, const Json& node, const std::vector<Json>& pods,
                              const std::map<std::string, Json>& nodes) {
  const auto because = [&pod](const std::string& what) {
    return what.empty() ? what : fmt::format("pod {} {}", text_at(pod, "/metadata/name"), what);
  };
  if (!has_labels(at(pod, "/spec/nodeSelector"), at(node, "/metadata/labels")) ||
      !matches_node_selector(terms_of(pod, "nodeAffinity"), node))
    return because("selects other nodes");
  for (const Json& taint : at(node, "/spec/taints"))
    if (text_at(taint, "/effect") != "PreferNoSchedule" && !tolerates(pod, taint))
      return because("does not tolerate the taint " + text_at(taint, "/key"));
  if (const std::string name = lacking_resource(pod, node, pods); !name.empty())
    return because(fmt::format("needs more of the resource {} than is free", name));
  return because(why_not_beside(pod, node, pods, nodes));
}

}  // namespace lvmd::cli
