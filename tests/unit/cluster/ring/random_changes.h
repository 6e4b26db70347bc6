// Random changes of a cluster state, one after the other. Also the checks for every state that a
// node adopts.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "cluster/ring/ring.h"
#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {

class RandomChanges {
 public:
  // Begins with the given state.
  RandomChanges(uint64_t seed, ClusterState state, NodeId last_id = 1000)
      : random_(seed), last_id_(last_id), state_(std::move(state)) {}
  explicit RandomChanges(uint64_t seed) : random_(seed) {
    ClusterSettings settings;
    settings.partitions = 16U << random_.Below(3);
    settings.placement =
        random_.Chance(1, 4) ? PlacementStrategy::kTokens : PlacementStrategy::kEqual;
    settings.tokens = 4;
    state_ = NewRing(1, settings, MemberOf(++last_id_, ZoneOf()), 0);
  }

  const ClusterState& state() const { return state_; }

  // The next state, or the present one when the change is refused.
  ClusterState Change() {
    const Result<ClusterState> next = Try();
    if (next) state_ = *next;
    return state_;
  }

 private:
  Result<ClusterState> Try() {
    switch (random_.Below(10)) {
      case 0:
      case 1: return WithMember(state_, MemberOf(++last_id_, ZoneOf()), 0, kAuthor);
      case 2: return WithMember(state_, MemberOf(++last_id_, ZoneOf()), SomeMember(), kAuthor);
      case 3: return WithLeaving(state_, SomeMember(), kAuthor);
      case 4: return WithDeparted(state_, SomeMember(), kAuthor);
      case 5: {
        std::vector<NodeId> gone = {SomeMember()};
        if (const NodeId other = SomeMember(); other != gone[0]) gone.push_back(other);
        if (random_.Chance(1, 2)) gone.resize(1);
        if (random_.Chance(1, 4)) return WithForced(state_, gone, state_.ring_id + 1, kAuthor);
        return WithRemoved(state_, gone, kAuthor);
      }
      case 6: {
        Member member = *state_.Find(SomeMember());
        member.zone = ZoneOf();
        member.weight_thousandths = static_cast<uint32_t>(200 + random_.Below(3000));
        return WithUpdatedMember(state_, member, kAuthor);
      }
      case 7: {
        const auto any = [&] { return static_cast<uint8_t>(random_.Below(kMaxReplicas + 2)); };
        return WithSettings(state_, {any(), any(), any()}, kAuthor);
      }
      case 8: return WithFlush(state_, 0, random_.Next() >> 4, kAuthor);
      default: return WithNextPhase(state_, state_.placement_version, kAuthor);
    }
  }
  NodeId SomeMember() { return state_.members[random_.Below(state_.members.size())].id; }
  std::string ZoneOf() { return std::string(1, static_cast<char>('a' + random_.Below(3))); }

  Random random_;
  NodeId last_id_ = 0;
  ClusterState state_;
};

inline void ExpectMembersAlone(const ClusterState& state, std::span<const NodeId> nodes) {
  for (const NodeId node : nodes) ASSERT_NE(state.Find(node), nullptr);
  ASSERT_EQ(std::set<NodeId>(nodes.begin(), nodes.end()).size(), nodes.size());
}

// Every list has at least one node. It holds only members, and each of them once.
inline void ExpectUsable(const ClusterState& state) {
  const Ring ring(state);
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const uint16_t slot = ring.FirstSlot(partition);
    ASSERT_FALSE(ring.Replicas(slot).empty());
    ASSERT_LE(ring.Replicas(slot).size(), ring.n());
    ExpectMembersAlone(state, ring.PreferenceList(slot));
    ExpectMembersAlone(state, ring.OtherReplicas(slot));
    ASSERT_EQ(ring.Walk(slot).size(), state.members.size());
    for (const NodeId gainer : ring.Gainers()) {
      const Ring::Sources sources = ring.SourcesOf(partition, gainer);
      ExpectMembersAlone(state, sources.nodes);
      const bool is_one =
          std::find(sources.nodes.begin(), sources.nodes.end(), gainer) != sources.nodes.end();
      ASSERT_LE(sources.needed, sources.nodes.size() - (is_one ? 1 : 0));
    }
    const Ring::Sources switchers = ring.SwitchersOf(partition);
    ExpectMembersAlone(state, switchers.nodes);
    ASSERT_LE(switchers.needed, switchers.nodes.size());
  }
}

}  // namespace cartwheel
