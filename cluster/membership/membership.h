// Membership: this node's ring, and the cluster state as far as the node knows it. It joins a ring
// (seeds, DYN.JOIN), and decides changes with the other members (cluster/membership/register.h). It
// spreads the state by gossip (Dynamo, sections 4.8.1 and 4.8.2). Unlike Dynamo, it decides the
// state instead of merging it (docs/internals/ring.md). It does not judge
// liveness.
//
// This class hands each input to one of its parts, and stores their durable data together. A part
// uses only the parts that are declared before it.
//
// It is a state machine inside Node. After TakeDirty(), the caller must put Durable() into
// Effects.control. The frames of that call may leave only when the image is durable.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "base/status.h"
#include "cluster/api/effects.h"
#include "cluster/api/hybrid_clock.h"
#include "cluster/api/types.h"
#include "cluster/membership/changes/decider.h"
#include "cluster/membership/changes/flush_waits.h"
#include "cluster/membership/changes/level_raiser.h"
#include "cluster/membership/changes/pledge.h"
#include "cluster/membership/changes/releases.h"
#include "cluster/membership/changes/removals.h"
#include "cluster/membership/control_step.h"
#include "cluster/membership/departure.h"
#include "cluster/membership/gossip.h"
#include "cluster/membership/joining/joiner.h"
#include "cluster/membership/joining/sightings.h"
#include "cluster/membership/own_ring.h"
#include "cluster/membership/standing.h"
#include "cluster/membership/state_judge.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/node_options.h"

namespace cartwheel {

class Membership {
 public:
  // All three outlive this.
  Membership(const NodeOptions& options, Random* random, HybridClock* clock);
  Membership(const Membership&) = delete;
  Membership& operator=(const Membership&) = delete;

  // Takes the results of Durable() and NeededLevel(), or nothing at a first start. Fails if the
  // bytes are damaged, or if this node was removed from its ring.
  Result<void> Restore(std::string_view durable, uint32_t level = kOldestLevel);
  std::string Durable() const;
  // The level that a binary must support to run this node. It must be stored with Durable().
  uint32_t NeededLevel() const { return pledge_.NeededLevel(); }
  // The durable part changed since the last call.
  bool TakeDirty();
  // Whether this node has promised a ballot, and has not heard the decision.
  bool HasOpenBallot() const { return decider_.acceptor().promised.counter != 0; }
  // This node has joined a ring since the last call. A ring that FORCE makes of its own is no join.
  bool TakeJoined() { return joiner_.TakeJoined(); }

  void Start(Now now, Effects* effects);
  // Handles a frame whose type IsControlType. Ignores a malformed or unknown one, and returns
  // false.
  bool Receive(Now now, NodeId from, std::span<const std::string_view> fields, Effects* effects);
  void Tick(Now now, Effects* effects);
  int64_t NextDeadline() const;  // mono_us

  // DYN.JOIN, DYN.REPLACE: answers Done when this node is a member of the peer's ring, or a Status.
  void Join(Now now, uint64_t client_op_id, const JoinOperation& operation, Effects* effects) {
    joiner_.Join({now, effects}, client_op_id, operation);
  }
  // DYN.LEAVE, DYN.REMOVE, DYN.SETTINGS: these answer Done when the change is decided. They answer
  // a Status if the ring refuses it, and NoQuorum without a majority.
  void Leave(Now now, uint64_t client_op_id, Effects* effects);
  void Remove(Now now, uint64_t client_op_id, const RemoveOperation& operation, Effects* effects);
  void Set(Now now, uint64_t client_op_id, const QuorumSettings& settings, Effects* effects);
  // DYN.UPGRADE: see LevelRaiser::Raise.
  void Upgrade(Now now, uint64_t client_op_id, Effects* effects) {
    raiser_.Raise({now, effects}, client_op_id);
  }
  // This node knows that the phase of this placement version is over.
  void EndPhase(Now now, uint64_t placement_version, Effects* effects);
  // Proposes that as the very next change. Any other change ends the proposal.
  void SetStrictMode(Now now, uint32_t db, StrictMode mode, Effects* effects);
  void ChangeLayout(Now now, const LayoutChange& change, Effects* effects);
  // DYN.SITES. It answers as Remove does.
  void ChangeSites(Now now, uint64_t client_op_id, SitesOperation operation, Effects* effects);
  // Proposes that as the very next change.
  void TakeSiteStep(Now now, SiteStep site_step, Effects* effects);
  // This node is leaving, and holds nothing any more.
  void Depart(Now now, Effects* effects);
  // The members that are down and so block the departure. Empty if this node may depart.
  std::vector<NodeId> MissedByDeparture() const { return departure_.Missed(); }
  // FLUSHALL (no db) and FLUSHDB: answers Done when all live members know of the decision, or after
  // replica-timeout. Answers NoQuorum without a majority.
  void Flush(Now now, uint64_t client_op_id, std::optional<uint32_t> db, Effects* effects);
  void Note(Now now, uint64_t client_op_id, ToolNote note, Effects* effects);
  void ChangeResolver(Now now, uint64_t client_op_id, ResolverChange change, Effects* effects);
  // A data message carried this epoch. If it is newer, asks for the state. If it is older, sends
  // ours. Call it before the message is answered.
  void SawEpoch(Now now, NodeId from, uint64_t epoch, Effects* effects) {
    gossip_.SawEpoch({now, effects}, from, epoch);
  }
  // If the peer knows a later placement, asks it for the state.
  void SawPlacement(Now now, NodeId from, uint64_t placement_version, Effects* effects) {
    gossip_.SawPlacement({now, effects}, from, placement_version);
  }

  // The driver reports its findings about the seeds.
  void NoteLookUp(Now now, const SeedLookUp& found) { joiner_.NoteLookUp(now, found); }
  void NoteRefusal(Now now, const Address& address) { joiner_.NoteRefusal(now, address); }
  std::string WhyWaiting(int64_t mono_us) const { return joiner_.WhyWaiting(mono_us); }
  std::string WhyApart(int64_t mono_us) const { return joiner_.WhyApart(mono_us); }
  LoadVerdict JudgeLoad(int64_t mono_us) const { return joiner_.JudgeLoad(mono_us); }
  const Sightings& sightings() const { return sightings_; }

  // Whether this node holds records. Only an empty ring of one may join another ring.
  void SetHasData(bool has_data) { ring_.SetHasData(has_data); }
  void SetEvicts(bool evicts) { ring_.SetEvicts(evicts); }
  void SetLoads(bool loads) { ring_.SetLoads(loads); }
  // Members count as alive until this call says otherwise.
  void SetAlive(NodeId member, bool alive) { ring_.SetAlive(member, alive); }
  // The peer has just said which release it runs.
  void SetRelease(Now now, NodeId peer, const Release& release) {
    releases_.Note(peer, release);
    releases_.Judge(now.mono_us);
  }
  const Releases& releases() const { return releases_; }
  // The level that a peer must support. An empty ring of one may still join an older ring.
  uint32_t LevelOfPeers() const { return ring_.IsEmptyRingOfOne() ? kOldestLevel : state().level; }

  // A node that has just left still counts as a member, so that it can finish its clients'
  // requests.
  Standing StandingOf(NodeId peer, int64_t mono_us) const {
    return ring_.StandingOf(peer, mono_us);
  }

  bool ready() const { return ring_.ready(); }
  // This node has left its ring, or was removed from it.
  bool removed() const { return ring_.removed(); }
  // States of others that broke the rules (cluster/ring/state_rules.h).
  uint64_t refused_states() const { return judge_.refused_states(); }
  const ClusterState& state() const { return ring_.state(); }

 private:
  static constexpr int64_t kOtherRingsLogMs = 60'000;

  void Route(ControlStep step, NodeId from, const ControlMessage& message);
  void On(ControlStep step, NodeId from, const Digest& digest);
  void On(ControlStep step, NodeId from, const StatePush& push);
  void On(ControlStep step, NodeId from, const JoinRequest& request);
  void On(ControlStep step, NodeId from, const JoinAnswer& answer);
  void On(ControlStep step, NodeId from, const Unsupported& answer);
  // Adopts a state that a peer has sent, if the judge believes it.
  void Learn(ControlStep step, NodeId from, uint64_t nonce, std::string_view encoded);
  Wish WishOfClient(Now now, Wish::Kind kind, uint64_t client_op_id) const;

  const NodeOptions& options_;
  bool dirty_ = false;
  RareWarning other_rings_{kOtherRingsLogMs};
  RareWarning unsupported_warning_{kOtherRingsLogMs};

  OwnRing ring_;
  Gossip gossip_;
  StateJudge judge_;
  Departure departure_;
  FlushWaits flush_waits_;
  Decider decider_;
  Removals removals_;
  Sightings sightings_;
  Joiner joiner_;
  Releases releases_;
  Pledge pledge_;
  LevelRaiser raiser_;
};

}  // namespace cartwheel
