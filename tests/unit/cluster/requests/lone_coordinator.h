// LoneCoordinator: a test with the coordinator of one node. It knows a ring, and gets messages only
// from the test.
#pragma once

#include <gtest/gtest.h>

#include "cluster/node/full_context.h"
#include "cluster/requests/coordinator.h"
#include "storage/memory/memory_engine.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {

class LoneCoordinator : public testing::Test {
 protected:
  explicit LoneCoordinator(NodeId self)
      : context_(OptionsOf(self), &engine_, Births(0, 0)), coordinator_(&context_) {}

  void Know(const ClusterState& state) {
    state_ = state;
    context_.state = &state_;
    context_.ring.emplace(state_);
    context_.liveness.SetMembers(state_.members, 0);
  }

  MemoryEngine engine_;
  ClusterState state_;
  FullContext context_;
  Coordinator coordinator_;

 private:
  static NodeOptions OptionsOf(NodeId self) {
    NodeOptions options;
    options.id = self;
    return options;
  }
};

}  // namespace cartwheel
