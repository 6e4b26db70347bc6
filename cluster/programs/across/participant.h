// Participant is this node's share in the transactions of any coordinator: as a home, as a peer
// that has promised to store writes, and as a judge (docs/internals/across.md). It ends each of
// them when it hears the decision. If the coordinator is silent, it gets one from the judges.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "cluster/programs/across/part_rounds.h"
#include "cluster/programs/across/rulings.h"
#include "cluster/programs/votes/voter.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Participant {
 public:
  Participant(NodeContext* context, PartRounds* rounds) : context_(context), rounds_(rounds) {}

  void On(const NodeStep& step, NodeId from, const PrepareRequest& request);
  void On(const NodeStep& step, NodeId from, const VoteRequest& request, Voter* voter);
  void On(const NodeStep& step, NodeId from, const TransactionWord& word);
  void On(const NodeStep& step, NodeId from, const TransactionVerdict& verdict);
  // The transaction is decided.
  void End(const NodeStep& step, uint64_t transaction, bool commits);

  void OnPeerLost(const NodeStep& step, NodeId peer);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const {
    return opens_.empty() && warnings_.empty() ? kNoDeadline : due_us_;
  }
  void Forgive(int64_t us);

 private:
  // A round of another home.
  struct Promise {
    NodeId home;
    uint64_t request;
    uint16_t slot;
    std::vector<Position> places;
    Bytes writes;
  };
  // An undecided transaction.
  struct Open {
    TransactionHead head;
    int64_t began_us = 0;
    int64_t heard_us = 0;  // when a message last showed that it goes on
    bool is_home = false;
    std::vector<Promise> promises = {};
    int64_t settles_since_us = kNoDeadline;  // when this node first asked the judges
    NodeList aborting = {};
  };
  // An undecided transaction whose shares may hold the loop for longer than `node-timeout`.
  struct Warning {
    NodeId coordinator = 0;
    int64_t allowance_us = 0;
    int64_t heard_us = 0;
  };

  Open& Note(const NodeStep& step, const TransactionHead& head);
  void Heed(const NodeStep& step, NodeId from, const TransactionWord& word);
  void RepeatEnd(const NodeStep& step, NodeId to, uint64_t transaction);
  void Judge(const NodeStep& step, NodeId from, const TransactionWord& word);
  void Release(const NodeStep& step, NodeId home, const TransactionWord& word);
  void Close(const NodeStep& step, uint64_t transaction, PartRounds::End end);
  bool IsDeserted(const NodeStep& step, const Open& open, bool may_doubt);
  void AskForEnd(const NodeStep& step, uint64_t transaction, NodeId coordinator, int64_t heard_us);

  NodeContext* context_;
  PartRounds* rounds_;
  Rulings rulings_;
  std::map<uint64_t, Open> opens_;
  std::map<uint64_t, Warning> warnings_;
  int64_t due_us_ = 0;
};

}  // namespace cartwheel
