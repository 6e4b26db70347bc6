#include "cluster/ring/state_rules.h"

#include <gtest/gtest.h>

#include <functional>

#include "cluster/api/hybrid_clock.h"
#include "cluster/ring/plan.h"
#include "tests/unit/cluster/ring/random_changes.h"

namespace cartwheel {
namespace {

constexpr int64_t kAnyTime = INT64_MAX;
constexpr int64_t kNowMs = 1'800'000'000'000;

// A node's verdict on a state that arrives.
Result<void> Judge(const ClusterState& known, const ClusterState& sent, int64_t latest_ms) {
  std::string bytes;
  EncodeState(sent, &bytes);
  const Result<ClusterState> state = DecodeState(bytes);
  if (!state) return std::unexpected(state.error());
  return CheckFollows(known, *state, latest_ms);
}

// A node may follow after it missed one change, or all of them.
TEST(StateRules, LetEveryChangeFollowFromEveryStateBeforeIt) {
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    RandomChanges changes(seed);
    std::vector<ClusterState> states = {changes.state()};
    for (int i = 0; i < 60; ++i) {
      const ClusterState next = changes.Change();
      if (next.epoch == states.back().epoch) continue;
      for (const ClusterState& known : states) {
        const Result<void> may = Judge(known, next, kAnyTime);
        ASSERT_TRUE(may) << "seed " << seed << ", from epoch " << known.epoch << " to "
                         << next.epoch << " (" << next.history[0].what
                         << "): " << may.error().message;
      }
      states.push_back(next);
    }
  }
}

// The list of removed nodes is full, and forgets the first.
TEST(StateRules, LetARingFollowThatHasRemovedMoreThanItRemembers) {
  ClusterSettings settings;
  settings.partitions = 4;
  ClusterState state = RingOf(settings, {MemberOf(1), MemberOf(2)});
  const ClusterState first = state;
  ClusterState recent = state;
  for (NodeId id = 3; id < 3 + kMaxRemoved + 40; ++id) {
    state = Settled(*WithMember(state, MemberOf(id), 0, kAuthor));
    const NodeId gone[] = {id - 1};
    state = Settled(*WithRemoved(state, gone, kAuthor));
    if (id == kMaxRemoved) recent = state;
  }
  ASSERT_EQ(state.removed.size(), kMaxRemoved);
  ASSERT_FALSE(state.WasRemoved(2));
  for (const ClusterState& known : {first, recent}) {
    const Result<void> may = Judge(known, state, kAnyTime);
    EXPECT_TRUE(may) << may.error().message;
  }
}

TEST(StateRules, LetTheRestOfARingFollowTheOneThatWasMadeByForce) {
  const ClusterState known = RingOf(5);
  const NodeId gone[] = {3, 4, 5};
  const ClusterState one = *WithForced(known, gone, 8, kAuthor);
  const ClusterState other = *WithForced(known, gone, 9, {2, 6});
  EXPECT_TRUE(Judge(known, one, kAnyTime));
  EXPECT_TRUE(Judge(one, WithFlush(other, 1, 1, kAuthor), kAnyTime));
  ClusterState forged = one;
  forged.context_key[0] = 'x';
  EXPECT_FALSE(Judge(known, forged, kAnyTime));
}

struct Forgery {
  std::string_view what;
  std::function<void(ClusterState*)> make;
};

// Moves the state `epochs` changes ahead, with a history of them.
void Leap(ClusterState* state, uint64_t epochs) {
  for (Change& change : state->history) change.epoch += epochs;
  state->epoch += epochs;
}

const std::vector<Forgery>& Forgeries() {
  using S = ClusterState*;
  static const std::vector<Forgery> forgeries = {
      {"the last epoch", [](S s) { Leap(s, UINT64_MAX - s->epoch); }},
      {"an epoch of another age", [](S s) { Leap(s, uint64_t{1} << 40); }},
      {"its ring's key", [](S s) { s->context_key[31] ^= 1; }},
      {"more partitions", [](S s) { s->settings.partitions *= 2; }},
      {"another partitioner", [](S s) { s->settings.keys.partitioner = Partitioner::kMd5; }},
      {"other databases together",
       [](S s) {
         s->settings.keys.together = {0, 15};
       }},
      {"tokens", [](S s) { s->settings.tokens += 1; }},
      {"another parent", [](S s) { s->parent_ring_id = 99; }},
      {"a lowest W above W", [](S s) { s->lowest_w = 7; }},
      {"nobody", [](S s) { s->members.clear(); }},
      {"a stranger alone",
       [](S s) {
         s->members = {MemberOf(77)};
         s->serving.seats = {{77, "default", 1000}};
         for (uint32_t& owner : s->serving.owners) owner = 0;
       }},
      {"a member less", [](S s) { s->members.pop_back(); }},
      {"everybody leaves",
       [](S s) {
         for (Member& member : s->members) member.status = MemberStatus::kLeaving;
       }},
      {"two of one address", [](S s) { s->members[1].bus_port = s->members[0].bus_port; }},
      {"a host of two lines", [](S s) { s->members[1].host = "a\nb"; }},
      {"a member that was removed", [](S s) { s->removed.push_back(s->members[0].id); }},
      {"nobody was ever removed", [](S s) { s->removed.clear(); }},
      {"a placement without a member",
       [](S s) {
         s->serving.seats.pop_back();
         for (uint32_t& owner : s->serving.owners) owner = 0;
       }},
      {"one owner of all, under the old number",
       [](S s) {
         for (uint32_t& owner : s->serving.owners) owner = 0;
       }},
      {"a placement's last number", [](S s) { s->placement_version = UINT64_MAX; }},
      {"a placement's number of before", [](S s) { s->placement_version -= 1; }},
      {"a phase without a target", [](S s) { s->phase = MotionPhase::kSwitch; }},
      {"no flush any more", [](S s) { s->flushed_before.clear(); }},
      {"a flush of all that will be written", [](S s) { s->flushed_before[kAllDbs] = UINT64_MAX; }},
      {"a flush of next month",
       [](S s) { s->flushed_before[0] = HybridClock::FromWall(kNowMs + 30LL * 86'400'000); }},
      {"no history", [](S s) { s->history.clear(); }},
      {"another history", [](S s) { s->history[2].what = "NOTHING"; }},
      {"a history of two lines", [](S s) { s->history[0].what = "A\nB"; }},
  };
  return forgeries;
}

TEST(StateRules, RefuseWhatNoChangeCanHaveMade) {
  ClusterState known = RingOf(5);
  const NodeId gone[] = {5};
  known = Settled(*WithRemoved(known, gone, kAuthor));
  known = WithFlush(known, 3, HybridClock::FromWall(kNowMs), kAuthor);
  const ClusterState next = WithFlush(known, 4, HybridClock::FromWall(kNowMs), kAuthor);
  ASSERT_TRUE(Judge(known, next, kNowMs));
  for (const Forgery& forgery : Forgeries()) {
    ClusterState forged = next;
    forgery.make(&forged);
    EXPECT_FALSE(Judge(known, forged, kNowMs)) << forgery.what;
  }
}

TEST(StateRules, BelieveAnOldFlushWhateverTheClockShows) {
  const ClusterState known = WithFlush(RingOf(3), 0, HybridClock::FromWall(kNowMs), kAuthor);
  const ClusterState next = *WithSettings(known, {.w = 1}, kAuthor);
  EXPECT_TRUE(Judge(known, next, 5)) << "this node's clock is in 1970";
  EXPECT_FALSE(Judge(RingOf(3), next, 5));
}

// One field of a state in memory, changed at random within what its coding can carry.
void Change1(Random* random, ClusterState* state) {
  const auto any = [random](size_t size) { return random->Below(size); };
  Placement& placement =
      state->in_motion() && random->Chance(1, 2) ? state->target : state->serving;
  Member& member = state->members[any(state->members.size())];
  switch (any(12)) {
    case 0:
      placement.owners[any(placement.owners.size())] =
          static_cast<uint32_t>(any(placement.seats.size()));
      break;
    case 1: placement.n = static_cast<uint8_t>(1 + any(kMaxReplicas)); break;
    case 2:
      placement.seats[any(placement.seats.size())].weight_thousandths =
          static_cast<uint32_t>(1 + any(kMaxWeightThousandths));
      break;
    case 3:
      member.weight_thousandths = static_cast<uint32_t>(1 + any(kMaxWeightThousandths));
      break;
    case 4: member.status = static_cast<MemberStatus>(any(3)); break;
    case 5: state->phase = static_cast<MotionPhase>(any(3)); break;
    case 6: state->placement_version += any(5); break;
    case 7: state->settings.w = static_cast<uint8_t>(1 + any(state->settings.n)); break;
    case 8: state->lowest_w = static_cast<uint8_t>(1 + any(kMaxReplicas)); break;
    case 9:
      state->members.erase(state->members.begin() +
                           static_cast<ptrdiff_t>(any(state->members.size())));
      break;
    case 10: Leap(state, any(100)); break;
    default: state->flushed_before[0] = random->Next() >> any(64); break;
  }
}

// Every state that passes is usable: it makes rings, plans and further changes without a CHECK.
TEST(StateRules, LetNothingPassThatCannotBeUsed) {
  Random random(5);
  int passed = 0;
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    RandomChanges changes(seed % 50 + 1);
    for (uint64_t i = 0; i <= seed % 40; ++i) changes.Change();
    const ClusterState known = changes.state();
    ClusterState forged = known;
    while (forged.epoch == known.epoch) forged = changes.Change();
    for (uint64_t i = 0; i <= random.Below(3) && !forged.members.empty(); ++i) {
      Change1(&random, &forged);
    }
    if (!Judge(known, forged, kAnyTime)) continue;
    passed += 1;
    SCOPED_TRACE(seed);
    ASSERT_NO_FATAL_FAILURE(ExpectUsable(forged));
    RandomChanges further(seed, forged);
    for (int i = 0; i < 10; ++i) {
      const ClusterState next = further.Change();
      ASSERT_TRUE(next.epoch == forged.epoch || Judge(forged, next, kAnyTime));
      const Ring ring(next);
    }
    (void)PlanJoin(forged, "default", 1000);
  }
  EXPECT_GT(passed, 300);
}

}  // namespace
}  // namespace cartwheel
