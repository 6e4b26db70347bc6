#include "cluster/programs/rounds/batch_runner.h"

#include <algorithm>
#include <iterator>

#include "cluster/programs/in_place/batch_coding.h"

namespace cartwheel {

size_t BatchRunner::Run() {
  for (size_t i = 0; op_->cache && i < round_->places.size(); ++i) {
    const KeyName key = round_->KeyAt(i);
    if (op_->cache->Decide(i, {round_->places[i], key.db, key.bytes}, step_.now))
      round_->have[i] = 0;
  }
  op_->after = std::max(op_->after, parts_.runner->RunAll(step_, round_->batched.run, this).after);
  return ran_;
}

bool BatchRunner::Trusts(const KeyRef& key, std::optional<size_t> command,
                         const VersionHead& head) {
  const Batched& batched = round_->batched;
  // The copy that the other replicas compared with may have been dropped.
  const auto is_there = [&](size_t index) { return head.hash != 0 || round_->have[index] == 0; };
  if (command) return round_->is_voted || is_there(batched.origins[*command].key);
  if (!batched.has_more_keys) return false;
  const auto asked = batched.known.find({key.position.high, key.position.low});
  if (asked != batched.known.end()) return is_there(asked->second);
  const uint16_t slot = key.position.slot;
  const bool is_confirmed =
      (round_->is_voted || (batched.same_slots & ConfirmResponse::BitOf(slot)) != 0) &&
      batched.run.commands[ran_].RunsScript() && !parts_.context->IsBehind(slot);
  CODE_PROBE_IF(parts_.context, "programs/batched-script-names-unconfirmed-key", !is_confirmed);
  return is_confirmed && !parts_.waker->HasStakeIn(slot, {key.db, key.bytes});
}

NodeList BatchRunner::Coordinators() const {
  NodeList nodes;
  for (const Batched::Part& part : round_->batched.parts) {
    if (!Contains(nodes, part.head.from)) nodes.push_back(part.head.from);
  }
  return nodes;
}

bool BatchRunner::OnRan(ProgramOutcome* outcome) {
  constexpr size_t kMostBytes = 2 << 20;
  Batched& batched = round_->batched;
  const Batched::Origin& origin = batched.origins[ran_];
  const CommandRun::Command& command = batched.run.commands[ran_];
  Batched::Part& part = batched.parts[origin.part];
  // It has left no trace, and runs again as a program that may wait.
  if (part.head.may_wait() && !outcome->changed) return false;
  if (batched.has_more_keys) {
    round_->binds = round_->binds || parts_.runner->WroteSeveralKeys();
    if (!outcome->logged.empty()) round_->Log(step_, outcome);
    std::ranges::move(outcome->messages, std::back_inserter(batched.messages));
  }
  if (has_receipts_ || part.head.may_wait())
    round_->AddReceipt(batched.NameOf(ran_), command.Has(CommandRun::kKeepsOrder), *outcome);
  if (part.head.may_wait()) {
    CODE_PROBE(parts_.context, "programs/pop-runs-in-batched-round");
    part.popped = std::make_unique<ProgramOutcome>(std::move(*outcome));
  } else {
    AppendReply(origin.index, *outcome, !HasShortForm(command), &batched.replies);
    part.replies_end = batched.replies.size();
  }
  ++ran_;
  return batched.replies.size() < kMostBytes && round_->writes.size() < kMostBytes;
}

}  // namespace cartwheel
