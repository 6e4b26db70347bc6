// Joiner: brings this node into a ring. It probes the seeds, and then founds a ring of one or asks
// to join another ring. For that it may give up an empty ring of one. It also answers the probes of
// other nodes. Its work ends when the state of the other ring arrives.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "cluster/api/load_verdict.h"
#include "cluster/membership/changes/decider.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/joining/seeds.h"
#include "cluster/membership/joining/sightings.h"
#include "cluster/membership/own_ring.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

// The ring that this node has asked to join. The node may already be a member without knowing it.
// So this is durable, and the node must not make or join another ring meanwhile.
struct JoinTarget {
  Address peer;
  uint64_t ring;  // 0: the peer's ring has refused this node, which may join any but founds none
  bool had_ring = false;  // a ring of one was given up for it
};

class Joiner {
 public:
  // All of these outlive this. `other_rings` limits the warnings about rings that differ from ours.
  Joiner(const NodeOptions& options, Random* random, const OwnRing* ring, Decider* decider,
         Sightings* sightings, RareWarning* other_rings)
      : options_(options),
        random_(random),
        ring_(*ring),
        decider_(*decider),
        sightings_(*sightings),
        other_rings_(other_rings),
        seeds_(options) {}

  void Restore(std::optional<JoinTarget> target) { target_ = std::move(target); }
  const std::optional<JoinTarget>& target() const { return target_; }
  // The target changed since the last call.
  bool TakeDirty() { return std::exchange(dirty_, false); }
  bool TakeJoined() { return std::exchange(has_joined_, false); }

  // If the node has no ring, begins to look for one.
  void Start(ControlStep step);
  // DYN.JOIN, DYN.REPLACE.
  void Join(ControlStep step, uint64_t client_op_id, const JoinOperation& operation);
  // A member calls this once in each gossip interval. Its probes reveal a ring that was founded
  // twice, tell the others its new address, and find a node that replaces a member.
  void LookAround(ControlStep step);
  void NoteLookUp(Now now, const SeedLookUp& found);
  void NoteRefusal(Now now, const Address& address) { seeds_.NoteRefusal(now.mono_us, address); }

  void Receive(ControlStep step, NodeId from, const SeedProbe& probe);
  void Receive(ControlStep step, NodeId from, const SeedAnswer& answer);
  // Another ring has taken this node, and this is its state.
  void Enter(ControlStep step, ClusterState state);
  // The ring has refused this node. It returns to a ring of one if it had one, or starts afresh.
  void Refused(ControlStep step, std::string_view text);

  // For a node without a ring: whom it waits for, for what, and the way out. The log has a ring's
  // refusal in a line of its own.
  std::string WhyWaiting(int64_t mono_us, bool with_refusal = true) const;
  LoadVerdict JudgeLoad(int64_t mono_us) const;
  // For a ring of one: why it must not serve clients, and the way out. Empty if it may.
  std::string WhyApart(int64_t mono_us) const;

  void ExpireJoinOp(ControlStep step);
  void Tick(ControlStep step);
  int64_t NextDeadline() const;

 private:
  static constexpr std::string_view kLevelTest = "level of ";  // before the asked address
  static constexpr std::string_view kHasRival =
      "that node is alone, and one of its own seeds is in another ring";

  static constexpr int64_t kRepeatLogMs = 10'000;

  struct JoinOp {
    uint64_t client_op_id;
    Address peer;
    NodeId replaces;
    int64_t deadline_us;
  };

  bool HasAsked() const { return target_ && target_->ring != 0; }
  void ApplyStartRules(ControlStep step);
  void MakeRingOfOne(ControlStep step, std::string_view why);
  SeedProbe MakeProbe(std::string_view asked) const;
  void Probe(ControlStep step, const Address& address) const;
  void ProbeSome(ControlStep step, std::vector<Address> addresses, size_t most) const;
  void ProbeAll(ControlStep step);
  void LogWaiting(ControlStep step);
  bool MustTestLevel(const SeedAnswer& answer) const;
  void TestLevel(ControlStep step, const Address& address) const;
  void AnsweredTest(ControlStep step, NodeId from, SeedAnswer answer);
  void AnsweredSelf(ControlStep step, std::string_view asked);
  void AnsweredWithoutRing(ControlStep step, const Address& asked);
  void AnsweredWithRing(ControlStep step, const Address& asked, const SeedAnswer& answer);
  void TurnedAway(ControlStep step, const Address& asked, std::string_view why);
  void LogRefusal(ControlStep step, std::string_view why);
  bool LearnsOccupant(ControlStep step, const SeedAnswer& answer);
  NodeId Replaces() const;
  void RequestJoin(ControlStep step, const Address& peer, uint64_t ring);
  bool ShouldYieldTo(uint64_t ring, uint64_t members, bool has_data) const;
  void MetOtherRing(ControlStep step, const Address& asked, const SeedAnswer& answer);
  void MetRivalOfLoad(ControlStep step, const Address& asked, const SeedAnswer& answer);
  bool Leads() const { return options_.bootstrap || seeds_.IsFirst(); }
  bool MayHaveRivals() const;
  void LookForRivals(ControlStep step);
  void NoteRival(ControlStep step, NodeId from, const Address& asked, const SeedAnswer& answer);
  std::optional<Address> FindRival(int64_t mono_us) const;
  void WarnOfRing(ControlStep step, const Address& at, uint64_t ring, std::string_view why);
  void Yield(ControlStep step, const Address& peer, uint64_t ring);
  bool AnsweredJoinOp(ControlStep step, NodeId from, const Address& asked,
                      const SeedAnswer& answer);
  void FinishJoinOp(ControlStep step, decltype(Answer::result) result);

  const NodeOptions& options_;
  Random* const random_;
  const OwnRing& ring_;
  Decider& decider_;
  Sightings& sightings_;
  RareWarning* const other_rings_;

  Seeds seeds_;
  std::optional<JoinTarget> target_;
  bool dirty_ = false;
  bool has_joined_ = false;
  uint64_t tested_ring_ = 0;  // it has kOldestLevel at least
  std::optional<JoinOp> join_op_;
  NodeId occupant_ = 0;            // the member that this node replaces because it has its address
  int64_t occupant_named_us_ = 0;  // when an answer last named it
  int calm_intervals_ = 0;         // until the next probes, if nothing is amiss
  int64_t started_us_ = 0;
  int64_t next_probe_us_ = INT64_MAX;
  int64_t next_request_us_ = 0;
  int64_t give_up_join_us_ = INT64_MAX;  // the target's peer has no ring any more
  int64_t next_wait_log_us_ = INT64_MAX;
  bool gives_way_ = false;
  int64_t rival_loads_until_us_ = 0;  // as far as its last answer shows
  std::set<Address> rivals_;          // seeds whose rings serve in place of this ring of one
  int64_t awaits_rivals_until_us_ = 0;
  std::string refusal_;  // the latest
  RareWarning refusal_warning_{kRepeatLogMs};
  bool settings_logged_ = false;
};

}  // namespace cartwheel
