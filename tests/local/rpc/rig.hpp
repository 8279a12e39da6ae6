// Common helpers of the rpc cases: a fake node per case, and waiting with a limit.
#pragma once

#include <chrono>
#include <concepts>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "lib/base/unique_fd.hpp"
#include "tests/support/contract/client.hpp"
#include "tests/support/fakes/fake_node.hpp"

namespace lvmd::rpc {

// The time limit for everything that must happen, also on a busy machine.
inline constexpr std::chrono::seconds kLimit{20};

// The lvmd-server under test: LVMD_SERVER, by default that of this build.
[[nodiscard]] std::string server_path();

// A running node. The case fails when it can't start. By default members of this process's group
// may use both sockets.
[[nodiscard]] std::unique_ptr<fakes::FakeNode> start_node();
[[nodiscard]] std::unique_ptr<fakes::FakeNode> start_node(std::vector<gid_t> full_groups,
                                                          std::vector<gid_t> read_only_groups);
[[nodiscard]] std::unique_ptr<fakes::FakeNode> start_node_with_metrics();
// A node that is a CSI driver.
[[nodiscard]] std::unique_ptr<fakes::FakeNode> start_csi_node();
// As NodeOptions::restic_problem.
[[nodiscard]] std::unique_ptr<fakes::FakeNode> start_node_with_restic(
    std::optional<std::string> problem);

// A connection on which nothing was sent yet. The case fails when it can't be opened.
[[nodiscard]] UniqueFd connect_to(const std::string& path);

// All bytes until the peer closes the connection.
[[nodiscard]] std::string read_to_end(const UniqueFd& fd);
// The answer to a scraper, including the head.
[[nodiscard]] std::string scrape(const std::string& metrics_socket);

// Returns whether the condition becomes true within `limit`. For changes in another process that
// cause no event.
template <typename Condition>
[[nodiscard]] bool eventually(const Condition& condition, std::chrono::seconds limit = kLimit) {
  const auto end = std::chrono::steady_clock::now() + limit;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
  return true;
}

// For a time that a rule promises: returns whether a run of `measure` returns less than `promised`.
// A busy host can only lengthen a run, so the shortest one counts.
template <typename Measure>
[[nodiscard]] bool takes_less_than(std::chrono::seconds promised, const Measure& measure) {
  return eventually([&] { return measure() < promised; });
}

// Returns whether `call`, a function of a time limit, ends by its deadline, and `arrived` confirms
// that the server got it. On a busy host a call can expire on its way; it then gets a longer limit.
template <typename Call, typename Condition>
[[nodiscard]] bool expires_in_server(const Call& call, const Condition& arrived) {
  for (std::chrono::milliseconds limit{300}; limit < kLimit; limit *= 4) {
    if (call(limit).code != Code::kDeadlineExceeded) return false;
    if (eventually(arrived, std::chrono::seconds{2})) return true;
  }
  return false;
}

// Runs a call in the background.
// Constrained, because fmt tries begin() with other arguments.
template <std::invocable Call>
[[nodiscard]] auto begin(Call call) {
  return std::async(std::launch::async, std::move(call));
}

}  // namespace lvmd::rpc
