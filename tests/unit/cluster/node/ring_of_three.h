// RingOfThree: the context of node 1 in a ring of nodes 1 to 3. It serves tests of a single part,
// which gets messages only from the test.
#pragma once

#include "cluster/node/full_context.h"
#include "storage/memory/memory_engine.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {

class RingOfThree {
 protected:
  RingOfThree() {
    context_.state = &state_;
    context_.ring.emplace(state_);
    context_.liveness.SetMembers(state_.members, 0);
  }

  ClusterState state_ = RingOf(3);
  MemoryEngine engine_;
  FullContext context_{Options(), &engine_, Births(0, 0)};

 private:
  static NodeOptions Options() {
    NodeOptions options;
    options.id = 1;
    return options;
  }
};

}  // namespace cartwheel
