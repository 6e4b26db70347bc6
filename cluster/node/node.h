// Node: one Cartwheel node as a state machine, in the manner of etcd's raft. It does no I/O and has
// no clock. Step takes an input, and says what to send, answer and make durable. The driver (the uv
// loop in server/, or the simulator) does that. Questions about its state go to its views.
// Dynamo, section 5.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/random.h"
#include "cluster/api/client_op.h"
#include "cluster/api/effects.h"
#include "cluster/api/types.h"
#include "cluster/node/driver_news.h"
#include "cluster/node/views.h"
#include "cluster/ring/node_options.h"
#include "commands/slicer.h"
#include "storage/engine.h"

namespace cartwheel {

class RingSubscriptions;
class Followers;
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

// The parts of a node that its server uses directly.
struct NodeServices {
  ScriptEngine* scripts;  // runs the scripts of the node's programs
  SiblingHost* siblings;
  PageCache* pages;             // for ProgramSettings
  WorkSum* work_sum;            // likewise
  Slicer* slicer;               // runs the node's long programs, a slice in each Tick
  RingSubscriptions* audience;  // the subscribers of the ring
  RingUsers* users;
  ToolWatch* tools;
  const Followers* followers;
};

class Node {
 public:
  // `engine` outlives the node. `control` is the last durable control image, or empty at a first
  // start. The start's effects go to `effects`. They always include a new control image, which
  // reserves the births of this run.
  static Result<std::unique_ptr<Node>> Start(NodeOptions options, StorageEngine* engine,
                                             std::string_view control, Now now, Effects* effects);
  ~Node();

  // One input each: a client's operation, a peer's message, the time, news of a link.
  void Step(const Now& now, ClientOp&& op, Effects* effects);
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

  // The driver calls this before it carries out the effects of its steps. Programs, batches of
  // reads and reports of changed keys wait for it.
  void EndTurn(const Now& now, Effects* effects);
  // Evicts keys until the engine has room. Most steps end with this, too.
  void MakeRoom(const Now& now, Effects* effects);
  // After Ending: whether no peer waits for this node any more.
  bool MayEnd() const;
  // Returns the first frame for a connection that this node dials. Call it when the peer has just
  // answered. Its stamp tells the peer which messages were sent earlier
  // (cluster/messages/transit.h).
  std::string Opening(const Now& now) const;
  // The bus must refuse peers that do not support this level.
  uint32_t LevelOfPeers() const;
  // Returns the time to pass to Step when this machine's clocks show `own`.
  Now Corrected(const Now& own) const;
  // When Step(Tick) is due next, in mono_us.
  int64_t NextDeadline() const;
  // Whether long work is under way, whose next slice should follow at once.
  bool HasSlices() const;

  void Tell(DriverNews news);
  // CONFIG SET: the options hold from the next step on.
  void Reconfigure(const Now& now, const LiveOptions& options);

  NodeId id() const;
  ClusterView cluster() const { return ClusterView(parts_.get()); }
  KeyView keys() const { return KeyView(parts_.get()); }
  StatusView status() const { return StatusView(parts_.get()); }
  NodeServices services() const;

 private:
  Node(std::unique_ptr<ScriptEngine> scripts, std::unique_ptr<NodeParts> parts);
  template <typename Input>
  void StepInput(const Now& now, Input&& input, Effects* effects);
  std::unique_ptr<ScriptEngine> scripts_;
  std::unique_ptr<NodeParts> parts_;
};

}  // namespace cartwheel
