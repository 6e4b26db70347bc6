// The read-only views of a Node. Each is one pointer, is passed by value, and lives no longer than
// its node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/api/client_op.h"
#include "cluster/api/health.h"
#include "cluster/api/load_verdict.h"
#include "cluster/api/release.h"
#include "cluster/api/run.h"
#include "cluster/api/search.h"
#include "cluster/api/sites.h"
#include "cluster/api/status_counters.h"
#include "cluster/api/strict.h"
#include "cluster/api/types.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/ring.h"
#include "storage/engine.h"

namespace cartwheel {

struct NodeParts;

// The ring and its members, as this node knows them.
class ClusterView {
 public:
  explicit ClusterView(NodeParts* parts) : parts_(parts) {}

  // False until the node knows a ring. Until then it answers data operations with Loading.
  bool ready() const;
  // Whether the node runs data operations. After leaving its ring, it does until its process ends.
  bool serves() const;
  // As `serves`, but false while this node's site is new, and lacks the ring's data.
  bool HasData() const;
  // The state as if this node's site were the whole ring (cluster/ring/sites.h).
  const ClusterState& state() const;
  // With the members of all sites.
  const ClusterState& whole_state() const;
  const Ring& ring() const;
  bool IsAlive(NodeId id) const;  // always true for this node
  // Whether a peer has announced work that may keep it silent (cluster/links/long_turns.h).
  bool HasBusyPeer(const Now& now) const;
  // Where to dial a member. Nothing if it is none.
  std::optional<Address> AddressOf(NodeId member) const;
  // The release that the member last said it runs. Nothing until that member has spoken.
  std::optional<Release> ReleaseOf(NodeId member) const;
  // `tombstone-min-age`, as it holds in this ring.
  int64_t TombstoneAgeMs() const;
  // The ring still has the tombstone of each key that has died within this time.
  int64_t RemembersUs(const Now& now) const;
  // How far that node's clock is ahead of the ring's time. 0 until that node has answered.
  int64_t ClockSkewMs(NodeId node) const;
  // The nodes that a ring in motion waits for, as far as this node has heard. These are gainers
  // that have not fetched everything, sources that this node lacks, or nodes that do not know of
  // the switch.
  std::vector<NodeId> WaitsFor() const;

 private:
  NodeParts* parts_;
};

// Where keys lie, and where their commands should run.
class KeyView {
 public:
  explicit KeyView(NodeParts* parts) : parts_(parts) {}

  // Only while the node serves.
  Position Place(const KeyName& key) const;
  uint16_t SlotOf(const KeyName& key) const { return Place(key).slot; }
  // Only an import's connections see the expired keys that the ring keeps for it.
  View ViewOf(uint32_t db, Now now, bool for_import = false) const;
  // Runs (docs/internals/runs.md). `sites` is that of DYN.QUORUM.
  RunPlace PlaceOfRuns(uint32_t db, uint8_t sites = 0) const;
  // As in cluster/requests/runs.h.
  bool ReadsBetterAtHome(const KeyName& key, KeyNeed wanted) const;
  bool IsFirstLiveReplica(const KeyName& key) const;
  // A live node that runs the slot's programs, as far as this node knows. Only while it serves.
  NodeId HomeInReach(uint16_t slot) const;

  // A client's operation reads this node's own copy at once. So while records may be cold, the
  // driver should first have them read (storage/disk_reads.h).
  bool MayBeCold() const;
  bool IsCold(const Position& position) const;
  void NoteIfCold(const KeyName& key, Reach reach, std::vector<Stretch>* cold) const;

 private:
  NodeParts* parts_;
};

// What the node reports of its work and its health.
class StatusView {
 public:
  explicit StatusView(NodeParts* parts) : parts_(parts) {}

  const StatusCounters& counters() const;
  Health JudgeHealth() const;
  // What the member has last said of itself.
  Vitals VitalsOf(NodeId member) const;
  const Notices& notices() const;
  std::vector<SiteReport> SiteReports(const Now& now) const;
  std::vector<StrictStatus> StrictDatabases() const;
  std::vector<LocalIndexStatus> Indexes() const;
  // The number of slots in which this node still has left-overs.
  size_t LeftOverSlots() const;
  // Whether the node may lack writes that it acknowledged before (cluster/shared/catch_up.h).
  bool MayHaveLost() const;
  // Whether all live peers report their changes, and know the flushes that this node knows.
  bool FollowsAll() const;
  LoadVerdict JudgeLoad(const Now& now) const;
  // Why this ring of one must refuse its clients. Empty if it may serve.
  std::string WhyApart(const Now& now) const;

 private:
  NodeParts* parts_;
};

}  // namespace cartwheel
