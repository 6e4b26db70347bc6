// Plays the driver and the node's dispatch for tests of a ReplicaService whose requests wait.
#pragma once

#include <gtest/gtest.h>

#include <type_traits>

#include "cluster/quorum/replica_service.h"

namespace cartwheel {

// The memory under that id is ready. Runs the parked requests that may go on.
inline void ResumeParked(NodeContext* context, const NodeStep& step, uint64_t id) {
  ReplicaService service(context);
  context->waits.OnMemoryReady(id);
  context->waits.Resume(step, [&](const NodeStep& again, NodeId from) {
    const Decoding decoding = DecodeData(again.fields, [&](const auto& message) {
      using Message = std::decay_t<decltype(message)>;
      if constexpr (std::is_same_v<Message, ReadRequest>) service.OnRead(again, from, message);
      if constexpr (std::is_same_v<Message, MintRequest>) service.OnMint(again, from, message);
      if constexpr (std::is_same_v<Message, MergeRequest>) service.OnMerge(again, from, message);
      if constexpr (std::is_same_v<Message, WritesRequest>) service.OnWrites(again, from, message);
    });
    EXPECT_EQ(decoding, Decoding::kDone);
  });
}

}  // namespace cartwheel
