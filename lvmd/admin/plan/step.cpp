#include "lvmd/admin/plan/step.hpp"

#include <algorithm>

namespace lvmd::admin {

Result<const Step*> step_to_run(const Steps& confirmed, std::size_t wanted, const Steps& current,
                                const std::set<std::string>& done) {
  const auto next =
      std::ranges::find_if(current, [&done](const Step& step) { return !done.contains(step.id); });
  const Step& due = confirmed.at(wanted);
  if (next != current.end()) {
    if (next->id == due.id) return &*next;
    if (!std::ranges::contains(std::span{confirmed}.subspan(wanted), next->id, &Step::id))
      return fail(
          Code::kFailedPrecondition,
          "the host has changed since the plan, which lacks the step \"{}\": repeat this command",
          next->description);
  }
  if (!due.if_dropped.empty()) return fail(Code::kFailedPrecondition, "{}", due.if_dropped);
  return nullptr;
}

}  // namespace lvmd::admin
