#include "tests/simulation/world/slot_watch.h"

#include "base/coding.h"
#include "cluster/messages/messages.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_texts.h"

namespace cartwheel::sim {

// Each command is a request of its own, which may get a ProgramResponse.
void SlotWatch::NoteBatch(int from, Fields fields, const KeyPlacement& keys) {
  BatchRequest batch;
  if (!Decode(fields, &batch)) return;
  CommandRun run;
  for (Reader in(TakeScriptTexts(batch.commands, nullptr)); !in.done() && ReadCommand(&in, &run);
       ++batch.request) {
    const CommandRun::Command& command = run.commands.back();
    requests_.insert({from, batch.request});
    slots_.insert({from, batch.request, PositionOf(command.db, run.KeyOf(command), keys).slot});
  }
}

bool SlotWatch::Note(int from, int to, Fields fields, const KeyPlacement& keys) {
  Reader head(fields[0]);
  const uint8_t type = head.Byte();
  const uint64_t slot = head.Varint();
  const uint64_t request = head.Varint();
  switch (type) {
    case ReadRequest::kType:
    case MintRequest::kType:
    case MergeRequest::kType:
    case HoldsRequest::kType:
    case ProgramRequest::kType:
    case ConfirmRequest::kType:
    case WritesRequest::kType:
    case VoteRequest::kType:
      requests_.insert({from, request});
      slots_.insert({from, request, slot});
      return true;
    case BatchRequest::kType: NoteBatch(from, fields, keys); return true;
    case ReadResponse::kType:
    case MintResponse::kType:
    case MergeResponse::kType:
    case HoldsResponse::kType:
    case ProgramResponse::kType:
    case ConfirmResponse::kType:
    case VoteResponse::kType:
    case LargeAnswer::kType:
      // A read of a batch has no request of its own.
      return !requests_.contains({to, request}) || slots_.contains({to, request, slot});
    default: return true;
  }
}

}  // namespace cartwheel::sim
