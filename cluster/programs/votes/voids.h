// Voids ends the doubt about a round that a silent peer may have stored (docs/internals/votes.md).
// It fetches the written keys from a peer that answers. If that peer has the round's dots, the
// round has won. Otherwise that peer votes on a *void*: a write of each key's present value, which
// replaces the round's write. The round's keys stay held meanwhile.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/vote_messages.h"
#include "cluster/programs/in_place/runner.h"
#include "cluster/programs/shared/round.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Voids {
 public:
  enum class [[nodiscard]] Next : uint8_t{kWait, kRoundHasWon, kVoided, kGiveUp};

  Voids(NodeContext* context, OperationTable* operations)
      : context_(context), operations_(operations), runner_(context) {}

  // False if a void would outdate the contexts of clients, or may need a whole copy that is unsafe.
  bool IsPossible(const Round& round, const Now& now) const;
  // From now on, answers to the round's own vote do not count.
  Next Begin(const NodeStep& step, Operation* op);
  Next AskAgain(const NodeStep& step, Operation* op);
  Next OnCopies(const NodeStep& step, Operation* op, NodeId from, const ConfirmResponse& response);
  Next OnVote(const NodeStep& step, Operation* op, NodeId from, const VoteResponse& response);
  // After kVoided. Stores the void here, and sends it to the other nodes. Returns false if this
  // node cannot store it.
  bool Store(const NodeStep& step, Operation* op);

 private:
  class Host;

  bool HasDotsOf(const Unstored& doubtful);
  bool Write(const NodeStep& step, Operation* op, size_t index);

  NodeContext* context_;
  OperationTable* operations_;
  Runner runner_;
};

}  // namespace cartwheel
