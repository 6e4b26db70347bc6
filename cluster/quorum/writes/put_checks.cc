#include "cluster/quorum/writes/put_checks.h"

#include <algorithm>

#include "base/check.h"

namespace cartwheel {

void NoteUnreplaced(Operation* op, const Unreplaced& unreplaced) {
  if (unreplaced.empty()) return;
  if (!op->unreplaced) op->unreplaced = Unreplaced();
  op->unreplaced->Join(unreplaced);
}

// The wait is short, because the second version needs the rest of the deadline.
void HearAllReplicas(const NodeContext& context, const Now& now, Operation* op) {
  if (!op->version.plain || op->hears_until_us != 0) return;
  op->hears_until_us = now.mono_us + context.timeouts.ReplicaUs() / 4;
}

bool AwaitsReports(const NodeContext& context, const Now& now, const Operation& op) {
  if (now.mono_us >= op.hears_until_us) return false;
  return std::ranges::any_of(op.asked, [&](const Asked& asked) {
    return asked.hint_for == 0 && op.AwaitsCopyOf(asked.node) &&
           context.liveness.IsPrompt(asked.node);
  });
}

bool PrepareSecondVersion(const NodeContext& context, Operation* op) {
  // Most replicas may be counting on without this SET, on the other side of a network partition.
  const bool loses_mark =
      op->sloppy && NeedsMajority(op->version.operation) && !context.HasLiveMajority(op->slot());
  if (!op->unreplaced && !loses_mark) return false;
  const Bytes encoded = op->delta.Flatten();
  Object first;
  CHECK(DecodeObject(encoded, &first, encoded));
  NewVersion& version = op->version;
  // A long context brings the minter's other versions along. The put replaces none of those.
  if (const Sibling* const own = version.plain ? nullptr : first.Find(version.operation))
    first = DeltaOf(op->put_context, *own);
  const Sibling* const put = first.Find(version.operation);
  // A client has seen this put, and has replaced it.
  if (put == nullptr && !version.plain) return false;
  if (!op->unreplaced && (put == nullptr || !ParseAmount(put->bytes))) return false;
  if (put != nullptr && version.bytes.empty()) version.bytes = put->bytes;
  version.operation = SecondOperationOf(version.operation);
  if (loses_mark) version.operation = MarkedOperation(version.operation, false);
  version.attempt = 0;
  Unreplaced::AllOf(first, context.replica.CutsOver(first)).AddTo(&version);
  if (op->unreplaced) op->unreplaced->AddTo(&version);
  if (!version.plain) {
    // The client's context will name the second version in place of the first.
    version.context = op->put_context;
    CausalContext own;
    own.Add(put->dot);
    op->put_context.Subtract(own);
  }
  op->unreplaced = {};
  op->is_second = true;
  return true;
}

}  // namespace cartwheel
