// Across is the one seam of transactions across slots (docs/internals/across.md). It hands each
// event to this node's roles:
//
//   Transactions, Attempt   the coordinator
//   Participant             any node that holds keys for one, and a judge
//   PartRounds              a home
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>

#include "cluster/programs/across/part_rounds.h"
#include "cluster/programs/across/participant.h"
#include "cluster/programs/across/transactions.h"

namespace cartwheel {

template <typename T>
concept AcrossMessage = std::same_as<T, PrepareRequest> || std::same_as<T, PrepareResponse> ||
    std::same_as<T, TransactionWord> || std::same_as<T, TransactionVerdict>;

class Across {
 public:
  Across(NodeContext* context, const PartRounds::Uses& uses)
      : rounds_(context, uses),
        participant_(context, &rounds_),
        transactions_(context, &participant_) {}

  // The answer is that of a program in one slot. With Scattered, nothing is written, and the
  // commands may run one by one.
  void Start(const NodeStep& step, uint64_t client, ProgramOperation&& operation) {
    transactions_.Start(step, client, operation);
  }

  void On(const NodeStep& step, NodeId from, const PrepareRequest& request) {
    participant_.On(step, from, request);
  }
  void On(const NodeStep& step, NodeId from, const VoteRequest& request, Voter* voter) {
    participant_.On(step, from, request, voter);
  }
  void On(const NodeStep& step, NodeId from, const PrepareResponse& response);
  void On(const NodeStep& step, NodeId from, const TransactionWord& word);
  void On(const NodeStep& step, NodeId from, const TransactionVerdict& verdict);
  // A peer has acknowledged the writes of a prepared round, so it has heard of the commit.
  void OnStoredByPeer(const NodeStep& step, uint64_t transaction) {
    participant_.End(step, transaction, true);
  }
  // After RoundAnswers::has_news.
  void TakeNews(const NodeStep& step) { rounds_.TakeNews(step); }
  void OnPeerLost(const NodeStep& step, NodeId peer) {
    transactions_.OnPeerLost(step, peer);
    participant_.OnPeerLost(step, peer);
  }

  void EndTurn(const NodeStep& step) {
    if (HasCollected()) transactions_.EndTurn(step);
  }
  bool HasCollected() const { return transactions_.HasCollected(); }
  bool HasWorkIn(uint32_t db) const { return transactions_.HasWorkIn(db); }
  void Tick(const NodeStep& step) {
    transactions_.Tick(step);
    participant_.Tick(step);
    rounds_.Tick(step);
  }
  int64_t NextDeadline() const {
    return std::min(
        {transactions_.NextDeadline(), participant_.NextDeadline(), rounds_.NextDeadline()});
  }
  void Forgive(int64_t us) {
    transactions_.Forgive(us);
    participant_.Forgive(us);
  }

 private:
  PartRounds rounds_;
  Participant participant_;
  Transactions transactions_;
};

}  // namespace cartwheel
