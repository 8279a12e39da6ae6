// Carries out plans, in the way that step.hpp describes. The functions need root, and block.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "lib/cli/plan.hpp"
#include "lvmd/admin/host/reader.hpp"
#include "lvmd/admin/plan/step.hpp"

namespace lvmd::admin {

struct Job {
  Query query;
  std::function<Result<Steps>(const GroupState&)> plan;
  // For RepairFileSystem.
  std::string passphrase{};
};

// Plans the job, and returns the steps for cli::apply(). `state` is the result of its query. If
// `runs_at_once`, the first step does not read the host again.
[[nodiscard]] Result<std::vector<cli::Step>> prepare(Job job, GroupState state, bool runs_at_once);

}  // namespace lvmd::admin
