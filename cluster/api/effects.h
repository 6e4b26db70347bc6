// Effects: the output of one or more Steps of a Node. The driver (server/, the simulator) carries
// it out in this order:
//   1. It makes `control` durable, if that is set.
//   2. It releases each send and answer when the engine has stored the sequence `after`. With
//      `synced`, it asks for a sync and waits for that. An `after` of 0 leaves at the end of the
//      turn. Sends to one peer with equal needs keep their order.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "base/log_level.h"
#include "base/rope.h"
#include "cluster/api/client_op.h"
#include "cluster/api/run.h"
#include "cluster/api/types.h"
#include "storage/disk_reads.h"
#include "storage/engine_views.h"

namespace cartwheel {

struct Send {
  NodeId to = 0;
  uint64_t after = 0;
  bool response = false;  // use the request's connection instead of our own link
  bool synced = false;    // `after` must be on the disk, whatever the fsync policy
  bool large = false;     // `begin` is an index into Outbox::large_frames
  bool lazy = false;      // only until Node::EndTurn (cluster/shared/lazy_frames.h)
  size_t begin = 0;       // the offset of the frame in Outbox::frames
  size_t bytes = 0;
};

inline bool MayLeave(uint64_t after, bool synced, const Sequences& reached) {
  return after <= (synced ? reached.synced : reached.stored);
}

// The pending sends. Their frames share one buffer.
struct Outbox {
  std::vector<Send> sends;
  std::string frames;
  std::vector<Rope> large_frames;  // those that share large values

  void Add(NodeId to, bool response, uint64_t after, std::string_view frame);
  std::string CopyFrame(const Send& send) const {
    return send.large ? large_frames[send.begin].Flatten() : std::string(FrameOf(send));
  }
  std::string_view FrameOf(const Send& send) const {
    CHECK(!send.large);
    return std::string_view(frames).substr(send.begin, send.bytes);
  }
  // Keeps a bounded amount of memory for reuse.
  void Clear();
};

// A frame for a node whose id is unknown: a seed, or the argument of DYN.JOIN. Answers arrive under
// the id from its handshake.
struct SendToAddress {
  Address to;
  std::string frame;
};

struct LogLine {
  LogLevel level = LogLevel::kNotice;
  std::string text;
  NodeId peer = 0;  // when not 0, the driver adds the address from which this peer speaks
};

// A message or an event for the subscribers at this node. The driver takes it before the answers.
struct Published {
  bool sharded = false;
  std::string channel;
  std::string message;
};

// Asks the driver for records or memory that a step waits for (cluster/shared/waits.h). The input
// MemoryReady follows.
struct MemoryWanted {
  static constexpr size_t kLeastBytes = DiskReads::kLargeValueBytes;  // smaller ones need no wait
  uint64_t id = 0;
  std::vector<Stretch> cold = {};    // to read from the disk. If there are any, the rest is empty.
  std::vector<Position> large = {};  // for DiskReads::Prepare
  size_t bytes = 0;                  // of a value that the step makes
};

// Keys that have changed anywhere in the ring, in any database (Following). The driver
// takes them before the answers.
struct ChangedKeys {
  std::vector<Key> keys;
  bool all = false;  // any key may have changed

  bool empty() const { return keys.empty() && !all; }
};

struct Effects {
  std::optional<std::string> control;  // the node's whole control image, replacing the last one
  Outbox outbox;
  std::vector<SendToAddress> sends_to_address;
  std::vector<NodeId> silent_links;  // close the links that this node has dialled to these peers
  std::vector<Answer> answers;
  Replies replies;  // to commands of runs
  std::vector<LogLine> log;
  std::vector<Published> published;
  uint64_t swept_keys = 0;              // expired keys that this node's sweep has found
  std::optional<uint32_t> event_flags;  // a peer has set notify-keyspace-events for the ring
  std::vector<Key> evicted;             // by this node, to make room
  ChangedKeys changed;
  std::vector<MemoryWanted> memory_wanted;
  std::vector<uint64_t> blocked;    // operations that have begun to wait for keys
  std::optional<std::string> stop;  // why this node must exit with 1, such as its removal
  bool stops_at_once = false;       // with `stop`: no other effect may be carried out
  // A peer has changed the libraries of functions. The driver must end its lease on them before it
  // sends any frame.
  bool libraries_changed = false;
  bool departed = false;  // this node has left the ring, and must exit with 0

  Effects();
  Effects(Effects&&) noexcept;
  Effects& operator=(Effects&&) noexcept;
  ~Effects();

  void Clear();
};

}  // namespace cartwheel
