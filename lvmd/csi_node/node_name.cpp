#include "lvmd/csi_node/node_name.hpp"

#include <fmt/format.h>

#include "lib/base/log.hpp"
#include "lib/base/this_process.hpp"

namespace lvmd::csi_node {

void NodeName::refresh() {
  const std::scoped_lock lock{mutex_};
  registered_ = node_name_or_host();
}

std::string NodeName::get() {
  if (!configured_.empty()) return configured_;
  static_cast<void>(check_unchanged());
  const std::scoped_lock lock{mutex_};
  if (registered_.empty()) registered_ = node_name_or_host();
  return registered_;
}

std::string NodeName::check_unchanged() const {
  const std::scoped_lock lock{mutex_};
  const std::string now = node_name_or_host();
  if (!configured_.empty() || registered_.empty() || now == registered_) return {};
  std::string warning = fmt::format(
      "the host's name has changed to {} since kubelet registered lvmd on node {}: set "
      "csi.node-name in lvmd.yaml to the name of the Node object",
      now, registered_);
  if (std::exchange(logged_, now) != now) log::warning(warning);
  return warning;
}

Result<server::HealthReport> NodeName::check(std::string_view service) const {
  auto report = health_.check(service);
  if (const std::string warning = check_unchanged(); report && service.empty() && !warning.empty())
    report->reason += (report->reason.empty() ? "" : "; ") + warning;
  return report;
}

}  // namespace lvmd::csi_node
