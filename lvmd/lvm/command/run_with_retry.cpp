#include "lvmd/lvm/command/run_with_retry.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <thread>

#include "lib/base/reason.hpp"
#include "lvmd/lvm/command/vg_lock.hpp"
#include "lvmd/model/lvm_messages.hpp"

namespace lvmd::lvm {
namespace {

using std::chrono_literals::operator""ms;

constexpr std::chrono::milliseconds kFirstPause = 50ms;
constexpr std::chrono::milliseconds kLongestPause = 500ms;

}  // namespace

Result<LvmOutcome> run_with_retry(LvmRunner& lvm, const LvmCommand& command,
                                  std::string_view volume_group,
                                  const std::filesystem::path& locking_dir,
                                  const std::function<void()>& before_retry,
                                  std::chrono::milliseconds lock_wait) {
  const auto deadline = std::chrono::steady_clock::now() + lock_wait;
  for (auto pause = kFirstPause;; pause = std::min(pause * 2, kLongestPause)) {
    // Check before the command too, because the holder may release the lock right after it fails.
    ASSIGN_OR_RETURN(const auto before, lock_holder(volume_group, locking_dir));
    auto outcome = lvm.run(command);
    if (!outcome || outcome->succeeded()) return outcome;
    ASSIGN_OR_RETURN(const auto after, lock_holder(volume_group, locking_dir));
    const std::optional<LockHolder>& holder = after ? after : before;
    const bool is_over = std::chrono::steady_clock::now() + pause > deadline;
    // A process such as lvs may have held the lock only while the command ran. Then neither query
    // finds a holder, and only LVM's messages report the lock.
    if (!holder && !model::reports_held_lock(outcome->errors)) return outcome;
    if (is_over) {
      const std::string who =
          holder ? describe(*holder) : "other processes that each hold the lock briefly";
      return fail(Code::kAborted, "volume group {} is locked by {}: try again later", volume_group,
                  who)
          .because(reason::kVolumeGroupLocked)
          .with(key::kVg, volume_group)
          .with(key::kHolder, who);
    }
    std::this_thread::sleep_for(pause);
    if (before_retry) before_retry();
  }
}

}  // namespace lvmd::lvm
