// The fixture of the tests of Replica.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/replica.h"
#include "storage/memory/memory_engine.h"
#include "tests/times.h"

namespace cartwheel {

inline constexpr NodeId kReplica = 0xa;

// One node's replica over a memory engine; Restart keeps the data and begins a new era.
class ReplicaTest : public testing::Test {
 protected:
  ReplicaTest() { Restart(); }

  void Restart(ReplicaLimits limits = {}) {
    const uint64_t bound = replica_ ? replica_->births()->bound() : 0;
    replica_.emplace(kReplica, &engine_, &clock_, Births(bound, kWall), limits, &counters_);
  }
  KeyRef Ref(std::string_view key, uint32_t db = 0) const {
    return {PositionOf(db, key, Partitioner::kSlot), db, key};
  }
  NewVersion Value(std::string bytes, CausalContext context = {}, bool plain = false) {
    return {.operation = ++operation_,
            .context = std::move(context),
            .plain = plain,
            .kind = Kind::kValue,
            .expires_at_ms = 0,
            .bytes = std::move(bytes)};
  }
  // Writes several versions, as a program does.
  Minted Overwrite(std::string_view key, std::vector<SiblingCopy> copies) {
    StoredVersion current = Get(key);
    uint64_t covered = 0;
    for (const Sibling& old : current.object.siblings) covered = std::max(covered, old.time);
    const uint64_t operation = operation_ + 1;
    operation_ += copies.size();
    return replica_->Overwrite(
        Ref(key), std::move(current),
        {operation, replica_->TimeAbove(covered, view_.wall_ms), std::move(copies)}, view_);
  }
  Object Put(std::string_view key, NewVersion version) {
    auto minted = replica_->Mint(Ref(key), std::move(version), view_);
    EXPECT_TRUE(minted.has_value());
    return std::move(minted->delta);
  }
  StoredVersion Get(std::string_view key) {
    StoredVersion version;
    EXPECT_TRUE(replica_->Load(Ref(key), &version).has_value());
    return version;
  }

  MemoryEngine engine_;
  HybridClock clock_;
  StatusCounters counters_;
  std::optional<Replica> replica_;
  uint64_t operation_ = 0;
  View view_{kWall, 0};
};

}  // namespace cartwheel
