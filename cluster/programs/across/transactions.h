// Transactions takes the calls across slots of this node's clients, and answers them. It merges
// those of a turn into one Attempt, chooses their homes, and tries them again after an abort. A
// call waits here while an earlier one has one of its slots. So the calls on a hot key merge, too.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "cluster/programs/across/attempt.h"

namespace cartwheel {

class Transactions {
 public:
  Transactions(NodeContext* context, Participant* participant)
      : context_(context), participant_(participant) {}

  void Start(const NodeStep& step, uint64_t client, const ProgramOperation& operation);
  // Calls act(Attempt&) if the transaction is one of this node's, and acts on its result.
  template <typename Act>
  void With(const NodeStep& step, uint64_t transaction, const Act& act) {
    if (const auto found = attempts_.find(transaction); found != attempts_.end())
      Follow(step, found, act(found->second));
  }
  void OnPeerLost(const NodeStep& step, NodeId peer);

  // Begins the calls that need not wait.
  void EndTurn(const NodeStep& step);
  bool HasCollected() const { return may_begin_; }
  bool HasWorkIn(uint32_t db) const;
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;
  void Forgive(int64_t us);

 private:
  using Attempts = std::map<uint64_t, Attempt>;
  using Slots = absl::flat_hash_set<uint16_t>;
  // Calls that will be one Attempt.
  struct Group {
    std::vector<AcrossCall> calls;
    std::vector<Attempt::Way> ways;
    size_t weight = 0;

    bool Takes(const AcrossCall& call) const;
  };

  uint64_t AttemptOfHold(uint64_t hold) const;
  NodeId HomeOf(uint16_t slot, const AcrossCall& call) const;
  // Adds the call to the group, or else answers it or lets it wait.
  void Route(const NodeStep& step, AcrossCall call, Group* group);
  void OnNoWay(const NodeStep& step, AcrossCall call, uint16_t slot);
  void Begin(const NodeStep& step, Group group, uint64_t replaces);
  void Follow(const NodeStep& step, Attempts::iterator at, Attempt::Progress progress);
  void Publish(const NodeStep& step, uint64_t transaction);
  void AnswerStored(const NodeStep& step, Attempt* attempt);
  void EndHold(const NodeStep& step, uint64_t transaction);
  // Returns whether the call goes again.
  bool OnAborted(const NodeStep& step, Attempt::Failure* failure, bool was_alone, AcrossCall* call);
  void Pause(const NodeStep& step, int64_t most_us, AcrossCall* call);
  void Answer(const NodeStep& step, const AcrossCall& call, AnyResult result, uint64_t after = 0,
              bool sloppy = false);

  NodeContext* context_;
  Participant* participant_;
  std::deque<AcrossCall> waiting_;  // the oldest first
  Attempts attempts_;
  Attempts publishing_;  // they are stored, and their messages have not arrived
  // The slots in which a transaction has met another, and until when they count as contended.
  absl::flat_hash_map<uint16_t, int64_t> contended_;
  bool may_begin_ = false;
  int64_t due_us_ = 0;
  int64_t resume_us_ = kNoDeadline;
};

}  // namespace cartwheel
