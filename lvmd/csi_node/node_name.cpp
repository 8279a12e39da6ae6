#include "lvmd/csi_node/node_name.hpp"

#include <fmt/format.h>

#include "lib/base/log.hpp"
#include "lib/base/this_process.hpp"

namespace lvmd::csi_node {
namespace {

// kubelet's default for the name of its node.
std::string lower_case_host_name() {
  std::string name = host_name();
  for (char& c : name)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return name;
}

}  // namespace

void NodeName::refresh() {
  const std::scoped_lock lock{mutex_};
  registered_ = lower_case_host_name();
}

std::string NodeName::get() {
  if (!configured_.empty()) return configured_;
  static_cast<void>(check_unchanged());
  const std::scoped_lock lock{mutex_};
  if (registered_.empty()) registered_ = lower_case_host_name();
  return registered_;
}

std::string NodeName::check_unchanged() const {
  const std::scoped_lock lock{mutex_};
  const std::string now = lower_case_host_name();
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
