// FarReads holds the open reads of keys of which this node is no replica. One replica sends the
// value, and R - 1 send its hash. The reads of a turn share one message to each peer, and need no
// Operation while all answers agree. Otherwise ReadQuorum continues the read, and may ask a replica
// a second time. That question may find a newer version than a later read has found. So the reads
// of a key end in their order, and each includes the result before it (docs/internals/requests.md).
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "cluster/messages/far_key.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/reads/read_quorum.h"
#include "cluster/quorum/reads/read_repair.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class FarReads {
 public:
  FarReads(NodeContext* context, OperationTable* operations, ReadQuorum* quorum, ReadRepair* repair)
      : context_(context), operations_(operations), quorum_(quorum), repair_(repair) {}

  bool IsFar(uint16_t slot) const { return !context_->Replicates(slot, context_->self()); }
  // Adds a far read to this turn's messages. Returns false if fewer than R replicas are prompt.
  bool TryAdd(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
              ReplyBound bound = {});
  // Gives a far read that begins as an Operation its place in the order.
  void Add(const NodeStep& step, Operation* op);
  // Returns false if the read's Operation must take this answer, or if the read has ended.
  bool TryTake(const NodeStep& step, NodeId from, const ValuesResponse& response,
               const FarVersion& version);
  bool Has(const Operation& op) const { return Find(op.alias) != nullptr; }
  // Takes the result of an Operation that ends. Returns false if that is no far read.
  bool TryFinish(const NodeStep& step, Operation* op, ReadProgress progress);

  // If the read with this request id is batched, gives it an Operation, which goes on waiting.
  void Unfold(const NodeStep& step, uint64_t request);
  void UnfoldDueBy(const NodeStep& step, int64_t mono_us);

  bool has_unsent() const { return unsent_ > 0; }
  bool HasUnsent(uint16_t slot) const { return has_unsent() && unsent_slots_[slot]; }
  void SendAll(const NodeStep& step);
  // Whether the comparisons of ended reads wait to share packets with the next requests.
  bool holds_comparisons() const { return compare_us_ != kNoDeadline; }
  void SendComparisons(const NodeStep& step);
  // This node was paused for `us`. Every read keeps the time that it had left.
  void Forgive(int64_t us);
  int64_t NextDeadline() const { return std::min(due_us_, compare_us_); }

 private:
  // A read passes these in this order, and may skip one of the first two.
  enum class State : uint8_t {
    kBatched,   // some peer has not answered, and all answers so far have `hash`
    kUnfolded,  // an Operation has the read's id as its alias
    kDone,      // it has its result, and waits only for the earlier read
  };
  // A read with a low R must not wait for one that needs more replicas. So each R has its own line.
  using Line = std::tuple<uint64_t, uint64_t, uint8_t>;
  struct Version {
    uint64_t hash = 0;  // 0: nothing
    Object object;
  };
  struct Read {
    uint64_t id = 0;
    uint64_t client = 0;
    State state = State::kBatched;
    uint8_t r = 0;
    ReplyBound bound;
    uint32_t refused_bytes = 0;  // as in Operation; it then has a failure, too
    bool sloppy = false;
    bool follows = false;   // an earlier read of its line is open
    Read* later = nullptr;  // the next read of its line
    Now started;
    Position position;
    Key key;
    absl::InlinedVector<NodeId, 3> peers;     // the first one sends the value
    absl::InlinedVector<NodeId, 3> answered;  // some of `peers`
    uint64_t after = 0;                       // as in Operation
    KeyUse use;
    std::optional<NoQuorum> failure;
    std::unique_ptr<Version> earlier;  // the result of the read before it
    Version found;

    Line line() const { return {position.high, position.low, r}; }
  };
  // The next ValuesRequest to one peer.
  struct Unsent {
    uint64_t request = 0;
    size_t count = 0;
    std::string keys;
  };

  Read* Find(uint64_t id) const;
  Read* Open(const Now& now, uint64_t client, const KeyRef& key, uint8_t r, State state);
  void Advance(const NodeStep& step, Read* read, State state);
  void FindNextDeadline();
  void Ask(const NodeStep& step, const Read& read, NodeId peer);
  void Send(const NodeStep& step, NodeId peer, Unsent* unsent);
  bool TakeIfSame(Read* read, NodeId from, const FarVersion& version) const;
  void Finish(const NodeStep& step, Read* read);
  void IncludeEarlier(Read* read) const;
  void AnswerAndClose(const NodeStep& step, Read* read);

  NodeContext* context_;
  OperationTable* operations_;
  ReadQuorum* quorum_;
  ReadRepair* repair_;
  size_t unsent_ = 0;                 // messages
  ReplyBound unsent_bound_;           // of all their reads
  int64_t due_us_ = kNoDeadline;      // of the oldest batched read
  int64_t compare_us_ = kNoDeadline;  // when the held comparisons leave at the latest
  // Read i has the id `first_id_ + i`. A closed read leaves nullptr, but never at the front.
  std::deque<std::unique_ptr<Read>> reads_;
  uint64_t first_id_ = 0;
  size_t unbatched_ = 0;  // so many at the front of reads_ are not batched
  std::vector<std::unique_ptr<Read>> free_;
  absl::flat_hash_map<Line, Read*> last_in_line_;
  std::vector<std::pair<NodeId, Unsent>> messages_;  // sorted by peer
  std::bitset<kSlotCount> unsent_slots_;             // at least those of the unsent reads
};

}  // namespace cartwheel
