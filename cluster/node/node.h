// Node: one Cartwheel node as a state machine, in the manner of etcd's raft. It does no I/O and has
// no clock. Step takes an input, and says what to send, answer and make durable. The driver (the uv
// loop in server/, or the simulator) does that. Dynamo, section 5.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "cluster/api/client_op.h"
#include "cluster/api/effects.h"
#include "cluster/api/health.h"
#include "cluster/api/load_verdict.h"
#include "cluster/api/status_counters.h"
#include "cluster/api/types.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/node_options.h"
#include "cluster/ring/ring.h"
#include "commands/slicer.h"
#include "storage/engine.h"

namespace cartwheel {

class RingSubscriptions;
class RingUsers;
class ToolWatch;

// An encoded message that arrived from a peer, as the fields of its RESP array. Views live for the
// Step only.
struct FrameReceived {
  NodeId from = 0;
  std::span<const std::string_view> fields;
  Bytes source = {};    // of a large frame: contains the fields, and may be kept
  int64_t late_us = 0;  // of a link's first frame: how long after its due time it has come
};
struct Tick {};
// The process is about to end, so the node hands its slots over (Node::MayEnd).
struct Ending {};
// The memory that Effects::memory_wanted asked for under this id is ready.
struct MemoryReady {
  uint64_t id = 0;
};
struct LinkUp {
  NodeId peer = 0;
};
struct LinkLost {
  NodeId peer = 0;
};

class Node {
 public:
  // `engine` outlives the node. `control` is the last durable control image, or empty at a first
  // start. The start's effects go to `effects`. They always include a new control image, which
  // reserves the births of this run.
  static Result<std::unique_ptr<Node>> Start(NodeOptions options, StorageEngine* engine,
                                             std::string_view control, Now now, Effects* effects);
  ~Node();
  // Checks that this release can start from the image. Call it before anything writes to the disk.
  static Result<void> CheckControl(std::string_view control);
  // The host of that member in the image. Empty if it has none.
  static std::string StoredHost(std::string_view control, NodeId id);
  // An error if the image has no cluster state.
  static Result<ClusterState> StoredState(std::string_view control);

  // One input each: a client's operation, a peer's message, the time, news of a link.
  void Step(const Now& now, ClientOp&& op, Effects* effects);
  // Runs (docs/internals/runs.md). `sites` is that of DYN.QUORUM.
  RunPlace PlaceOfRuns(uint32_t db, uint8_t sites = 0) const;
  // Needs RunPlace::kHere. Runs the first commands at once, perhaps none. `on_ran` must not call
  // the node.
  Ran RunHere(const Now& now, const CommandRun& run, OnRan on_ran, Effects* effects);
  void Step(const Now& now, const SentRun& sent, Effects* effects);
  void Step(const Now& now, const FrameReceived& frame, Effects* effects);
  void Step(const Now& now, Tick tick, Effects* effects);
  void Step(const Now& now, Ending ending, Effects* effects);
  void Step(const Now& now, MemoryReady ready, Effects* effects);
  void Step(const Now& now, LinkUp link, Effects* effects);
  void Step(const Now& now, LinkLost link, Effects* effects);
  // Begins to load the keys of all these frames at once. The driver steps the frames next.
  void LookAhead(std::span<const FrameFields> frames) const;

  // A client's operation reads this node's own copy at once. So while records may be cold, the
  // driver should first have them read (storage/disk_reads.h).
  bool MayBeCold() const;
  bool IsCold(const Position& position) const;
  void NoteIfCold(const KeyName& key, Reach reach, std::vector<Stretch>* cold) const;
  // The driver calls this before it carries out the effects of its steps. Programs, batches of
  // reads and reports of changed keys wait for it.
  void EndTurn(const Now& now, Effects* effects);
  // For a driver that may write answers after their turn. The function returns the mono_us of the
  // oldest turn that still has some, or INT64_MAX. Peers keep a pop until its answer has left.
  void SetUnsentSince(std::function<int64_t()> unsent_since_us);
  // Evicts keys until the engine has room. Most steps end with this, too.
  void MakeRoom(const Now& now, Effects* effects);
  // After Ending: whether no peer waits for this node any more.
  bool MayEnd() const;
  // Returns the first frame for a connection that this node dials. Call it when the peer has just
  // answered. Its stamp tells the peer which messages were sent earlier
  // (cluster/messages/transit.h).
  std::string Opening(const Now& now) const;
  // The driver looks up the names among the seeds, and tells which addresses refuse connections.
  void NoteLookUp(const Now& now, const SeedLookUp& found);
  void NoteRefusal(const Now& now, const Address& address);
  // Where to dial a member. Nothing if it is none.
  std::optional<Address> AddressOf(NodeId member) const;
  // When Step(Tick) is due next, in mono_us.
  int64_t NextDeadline() const;
  // Whether long work is under way, whose next slice should follow at once.
  bool HasSlices() const;

  // False until the node knows a ring. Until then it answers data operations with Loading.
  bool ready() const;
  // Whether the node runs data operations. After leaving its ring, it does until its process ends.
  bool serves() const;
  NodeId id() const;
  // The state as if this node's site were the whole ring (cluster/ring/sites.h).
  const ClusterState& state() const;
  // With the members of all sites.
  const ClusterState& whole_state() const;
  std::vector<SiteReport> SiteReports(const Now& now) const;
  // As `serves`, but false while this node's site is new, and lacks the ring's data.
  bool HasData() const;
  const Ring& ring() const;
  bool IsAlive(NodeId id) const;  // in this node's view; always true for this node
  // Returns the time to pass to Step when this machine's clocks show `own`.
  Now Corrected(const Now& own) const;
  // How far that node's clock is ahead of the ring's time. 0 until that node has answered.
  int64_t ClockSkewMs(NodeId id) const;
  // The release that the member last said it runs. Nothing until that member has spoken.
  std::optional<Release> ReleaseOf(NodeId member) const;
  // The bus must refuse peers that do not support this level.
  uint32_t LevelOfPeers() const;
  // Whether the node may lack writes that it acknowledged before (cluster/shared/catch_up.h).
  bool MayHaveLost() const;
  View ViewOf(uint32_t db, Now now) const;
  // Only while the node serves.
  Position Place(const KeyName& key) const;
  // As in cluster/requests/runs.h.
  bool ReadsBetterAtHome(const KeyName& key, KeyNeed wanted) const;
  uint16_t SlotOf(const KeyName& key) const { return Place(key).slot; }
  // The nodes that a ring in motion waits for, as far as this node has heard. These are gainers
  // that have not fetched everything, sources that this node lacks, or nodes that do not know of
  // the switch.
  std::vector<NodeId> WaitsFor() const;
  // The number of slots in which this node still has left-overs.
  size_t LeftOverSlots() const;
  const StatusCounters& counters() const;
  Health JudgeHealth() const;
  // A command on the database has got -NOQUORUM.
  void NoteRefusal(uint32_t db);
  // What the member has last said of itself.
  Vitals VitalsOf(NodeId member) const;
  void SetUsage(const Usage& usage);
  const Notices& notices() const;
  void SetNotices(const Notices& notices);
  // A live node that runs the slot's programs, as far as this node knows. Only while it serves.
  NodeId HomeInReach(uint16_t slot) const;

  std::vector<StrictStatus> StrictDatabases() const;
  std::vector<LocalIndexStatus> Indexes() const;
  // The subscribers of the ring.
  RingSubscriptions* audience() const;
  RingUsers* users() const;
  ToolWatch* tools() const;
  bool IsFirstLiveReplica(const KeyName& key) const;

  // Whether Effects::changed tells of the keys that change in the ring.
  void SetFollowing(bool following);
  // Whether all live peers report their changes, and know the flushes that this node knows.
  bool FollowsAll() const;

  // CONFIG SET: the options hold from the next step on.
  void Reconfigure(const Now& now, const LiveOptions& options);
  // While this is set, a ring of one admits no member, and never joins another ring.
  void SetLoads(bool loads);
  LoadVerdict JudgeLoad(const Now& now) const;
  // DEBUG SET-ACTIVE-EXPIRE: whether expired values are emptied in the background.
  void SetActiveExpire(bool active);
  // Runs the scripts of this node's programs.
  ScriptEngine* scripts() const;
  SiblingHost* siblings() const;
  // For ProgramSettings.
  PageCache* pages() const;
  // Runs this node's long programs, a slice in each Tick.
  Slicer* slicer() const;

 private:
  struct Parts;
  Node(std::unique_ptr<ScriptEngine> scripts, std::unique_ptr<Parts> parts);
  template <typename Input>
  void StepInput(const Now& now, Input&& input, Effects* effects);
  std::unique_ptr<ScriptEngine> scripts_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace cartwheel
