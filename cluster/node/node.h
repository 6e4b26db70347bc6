// Node: one Cartwheel node as a state machine (in the manner of etcd's raft). It does no I/O and
// has no clock: Step takes an input and says what is to be sent, answered and made durable. The
// driver (the uv loop in server/, or the simulator) does that. Dynamo, section 5.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "cluster/api/client_op.h"
#include "cluster/api/effects.h"
#include "cluster/api/status_counters.h"
#include "cluster/api/types.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/node_options.h"
#include "cluster/ring/ring.h"
#include "commands/slicer.h"
#include "storage/engine.h"

namespace cartwheel {

// An encoded message that arrived from a peer, as the fields of its RESP array. Views live for the
// Step only.
struct FrameReceived {
  NodeId from = 0;
  std::span<const std::string_view> fields;
  Bytes source = {};  // of a large frame: contains the fields, and may be kept
};
struct Tick {};
// The process is to end: the node hands its slots over (Node::MayEnd).
struct Ending {};
// The memory that Effects::memory_wanted asked for under this id is there.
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
  // `engine` outlives the node. `control` is the last control image that was made durable, empty at
  // a first start. The effects of the start (a new control image always among them: it reserves the
  // births of this run) go to `effects`.
  static Result<std::unique_ptr<Node>> Start(NodeOptions options, StorageEngine* engine,
                                             std::string_view control, Now now, Effects* effects);
  ~Node();

  // One input each: a client's operation, a peer's message, the time, news of a link.
  void Step(const Now& now, ClientOp&& op, Effects* effects);
  void Step(const Now& now, const FrameReceived& frame, Effects* effects);
  void Step(const Now& now, Tick tick, Effects* effects);
  void Step(const Now& now, Ending ending, Effects* effects);
  void Step(const Now& now, MemoryReady ready, Effects* effects);
  void Step(const Now& now, LinkUp link, Effects* effects);
  void Step(const Now& now, LinkLost link, Effects* effects);
  // These frames are about to be stepped: begins to load the keys that they name, for all at once.
  void LookAhead(std::span<const FrameFields> frames) const;
  // The same for the keys of a client's next commands.
  void LookAhead(uint32_t db, std::span<const std::string_view> keys) const;
  // To be called before the effects of some steps are carried out, where options.has_turns.
  void EndTurn(const Now& now, Effects* effects);
  // Evicts keys until the engine has room. Every Step ends with this, too.
  void MakeRoom(const Now& now, Effects* effects);
  // After Ending: no peer waits for this node.
  bool MayEnd() const;
  // The frame that goes first on every connection this node dials, made when the other side has
  // just answered: by its stamp the other side knows what was sent before it
  // (cluster/messages/transit.h).
  std::string Opening(const Now& now) const;
  // When Step(Tick) is due next, in mono_us.
  int64_t NextDeadline() const;

  // False until a ring is known: data operations are answered with Loading.
  bool ready() const;
  // They are carried out: also by a node that has left its ring, until its process ends.
  bool serves() const;
  NodeId id() const;
  const ClusterState& state() const;
  const Ring& ring() const;
  bool IsAlive(NodeId id) const;  // as seen from here; itself always
  // The time that every Step is to be given, when this machine's clocks show `own`.
  Now Corrected(const Now& own) const;
  // How far that machine's clock is ahead of the ring's median; 0 while it was not heard.
  int64_t ClockSkewMs(NodeId id) const;
  // It may lack what it acknowledged before it was started (cluster/context/catch_up.h).
  bool MayHaveLost() const;
  View ViewOf(uint32_t db, Now now) const;
  // Only while it serves.
  Position Place(const KeyName& key) const;
  uint16_t SlotOf(const KeyName& key) const { return Place(key).slot; }
  // For whom a ring in motion waits, as far as this node has heard: gainers that have not fetched
  // all, here those whose copies this node misses, or nodes that do not know of the switch.
  std::vector<NodeId> WaitsFor() const;
  // Slots of which this node has still copies that belong to others.
  size_t LeftOverSlots() const;
  const StatusCounters& counters() const;

  // Whether Effects::changed tells of the keys that change in the ring.
  void SetFollowing(bool following);
  // Whether all live peers report their changes, and know the flushes that this node knows.
  bool FollowsAll() const;

  // DEBUG SET-ACTIVE-EXPIRE: whether expired values are emptied in the background.
  void SetActiveExpire(bool active);
  // Settings that CONFIG SET changes.
  void SetReplicaTimeout(int64_t ms);
  void SetEvicts(Evicts evicts, const Now& now);
  void SetHedgeDelay(int64_t ms);
  // Runs the scripts of this node's programs.
  ScriptEngine* scripts() const;
  // Runs its long programs, a slice in each Tick.
  Slicer* slicer() const;
  void SetProgramSettings(const ProgramSettings& settings);
  void SetRepairRate(uint64_t bytes_per_second);
  void SetTransferRate(uint64_t bytes_per_second);

 private:
  struct Parts;
  Node(std::unique_ptr<ScriptEngine> scripts, std::unique_ptr<Parts> parts);
  template <typename Input>
  void StepInput(const Now& now, Input&& input, Effects* effects);
  std::unique_ptr<ScriptEngine> scripts_;
  std::unique_ptr<Parts> parts_;
};

}  // namespace cartwheel
