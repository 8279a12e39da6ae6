// Watches this host's Node object, and keeps its capacity annotations up to date.
#pragma once

#include <mutex>
#include <optional>
#include <string>

#include "lib/kube/http_client.hpp"
#include "lib/kube/node_capacity.hpp"
#include "lib/kube/reflector.hpp"
#include "reconciler/stores/kube/kube_store.hpp"

namespace lvmd::reconciler::kube_store {

class NodeWriter final : public ResourceHandler {
 public:
  // `stop_fd` belongs to a StopSignal, which cancels requests.
  NodeWriter(const KubeOptions& options, int stop_fd)
      : node_name_(options.node_name), http_(options, stop_fd) {}

  // Patches the annotations that differ from the cached Node. Reads the Node first if it is not
  // cached. Only one thread at a time may call it.
  [[nodiscard]] Status publish(const Capacity& capacity);

  // Returns a warning if `lvmd_name` or a topology label of the Node is set, and is not the name of
  // the Node [R-CAP-6]. Thread-safe.
  [[nodiscard]] std::optional<Event> check_name(const std::string& lvmd_name) const;

  // Returns the Node's metadata.uid, or "" if the Node is not known. Thread-safe.
  [[nodiscard]] std::string uid() const;

  [[nodiscard]] std::string name() const override { return "node " + node_name_; }
  [[nodiscard]] std::string path() const override { return std::string{kNodesPath}; }
  [[nodiscard]] std::string field_selector() const override {
    return "metadata.name=" + node_name_;
  }

  void begin_list() override { listed_ = {}; }
  [[nodiscard]] Status add_listed(const nlohmann::json& object) override;
  void end_list() override { cache_node(listed_); }
  [[nodiscard]] Status put(const nlohmann::json& object) override;
  [[nodiscard]] Status erase(const nlohmann::json& object) override;

 private:
  struct Node {
    std::string uid{};
    // The capacity annotations. Empty if the Node does not exist or is not known [R-CAP-5].
    std::optional<StringMap> annotations{};
    StringMap labels{};
  };

  [[nodiscard]] static Node node_from(const nlohmann::json& object);
  void cache_node(const Node& node);
  void cache_annotations(std::optional<StringMap> annotations);
  [[nodiscard]] std::optional<StringMap> annotations() const;
  // Sends the request and caches the annotations from the response.
  [[nodiscard]] Status exchange(const HttpRequest& request);

  const std::string node_name_;
  HttpClient http_;
  mutable std::mutex mutex_;
  Node node_;
  // Only the reflector's thread uses it.
  Node listed_;
};

}  // namespace lvmd::reconciler::kube_store
