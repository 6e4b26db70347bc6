// Votes is the home's side of a vote (docs/internals/votes.md). The round has run, and has stored
// nothing. Votes holds its keys, sends it to the peers, and counts their answers. It stores the
// round when it and those who said yes are a majority. RoundDriver carries out what follows.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/vote_messages.h"
#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/rounds/round_writer.h"
#include "cluster/programs/votes/voids.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/quorum/writes/storing.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// With all but kOpen, the round's keys are free again.
enum class [[nodiscard]] Tally : uint8_t{
    kOpen,
    kWon,      // the round is stored here. It is in Stage::kStoring or Stage::kAnswering.
    kLost,     // no node has stored it. It is in Stage::kPaused, and runs again.
    kUndone,   // it has left no trace, and its programs must go back
    kUnknown,  // a peer may have stored it
};

class Votes {
 public:
  Votes(NodeContext* context, OperationTable* operations, RoundWriter* writer, Storing* storing,
        RoundAnswers* answers, PopKeeper* keeper)
      : context_(context),
        operations_(operations),
        writer_(writer),
        storing_(storing),
        answers_(answers),
        keeper_(keeper),
        voids_(context, operations) {}

  // Whether peers would vote on the round now.
  bool Apply(const Operation& op) const;
  // Whether such a round must hear the other replicas before it runs.
  bool NeedConfirmation(const Operation& op, const Now& now) const;

  Tally Begin(const NodeStep& step, Operation* op);
  // These are for Stage::kVoting.
  Tally OnResponse(const NodeStep& step, Operation* op, NodeId from, const VoteResponse& response);
  Tally OnResponse(const NodeStep& step, Operation* op, NodeId from,
                   const ConfirmResponse& response);
  Tally OnPeerLost(const NodeStep& step, Operation* op, NodeId peer);
  void DoubtSilent(const NodeStep& step, const Operation& op);
  Tally OnHedge(const NodeStep& step, Operation* op);
  Tally OnTimeout(const NodeStep& step, Operation* op);
  Tally GiveUp(const NodeStep& step, Operation* op);
  // The round has won before this answer came.
  void OnLateResponse(const NodeStep& step, Operation* op, NodeId from,
                      const VoteResponse& response);

  // --- for a round that is a part of a transaction (part_votes.cc). Its vote stores nothing, and
  // stays open when the round is prepared. Commit or GiveUp ends it.
  Tally Commit(const NodeStep& step, Operation* op);
  // A peer may store a round of this node that its own copies lack.
  void Abandon(const NodeStep& step);

 private:
  Tally CountPromises(const NodeStep& step, Operation* op);
  // Whether the peer's answer may still come.
  static bool IsOpen(const Operation& op, NodeId peer);
  void Ask(const NodeStep& step, Operation* op, const NodeList& peers);
  // Empty if the peers need the round's whole writes.
  Rope Shortened(const Round& round, const Now& now) const;
  void NoteVote(Vote vote, const Now& now);
  void Hurry(const NodeStep& step, Operation* op);
  Tally Count(const NodeStep& step, Operation* op);
  Tally AddYes(const NodeStep& step, Operation* op, NodeId from, const VoteResponse& yes);
  // These two are in wide_votes.cc.
  Tally CountWide(const NodeStep& step, Operation* op);
  Tally LoseClaims(const NodeStep& step, Operation* op);
  // Returns whether a live peer was left.
  bool AskOthers(const NodeStep& step, Operation* op);
  Tally Win(const NodeStep& step, Operation* op);
  Tally Lose(const NodeStep& step, Operation* op);
  Tally Follow(const NodeStep& step, Operation* op, Voids::Next next);
  void TakeYes(const NodeStep& step, Operation* op, const RoundBallot::Yes& yes);
  void SendBases(const NodeStep& step, Operation* op, const RoundBallot::Yes& yes,
                 uint64_t request);
  void Release(const Round& round, bool is_stored);

  NodeContext* context_;
  OperationTable* operations_;
  RoundWriter* writer_;
  Storing* storing_;
  RoundAnswers* answers_;
  PopKeeper* keeper_;
  Voids voids_;
  int64_t whole_until_us_ = 0;  // no request has renewals before then
};

}  // namespace cartwheel
