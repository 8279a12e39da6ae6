// A node with a volume for the cases of MountService.
#pragma once

#include <memory>

#include "tests/local/rpc/rig.hpp"
#include "tests/support/catch_runner/catch.hpp"
#include "tests/support/contract/scratch.hpp"

namespace lvmd::rpc {

// A node with the volume "one" in class thick.
inline std::unique_ptr<fakes::FakeNode> node_with_volume() {
  auto node = start_node();
  REQUIRE(contract::Client{node->socket()}
              .create(contract::create_request("thick", "one", contract::kExtent))
              .ok());
  return node;
}

}  // namespace lvmd::rpc
