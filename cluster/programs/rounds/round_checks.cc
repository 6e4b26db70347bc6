#include "cluster/programs/rounds/round_checks.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/links/long_turns.h"
#include "cluster/programs/rounds/excerpts.h"
#include "cluster/programs/shared/round.h"
#include "commands/deciding_calls.h"

namespace cartwheel {
namespace {

Workspace::Room RoomIn(const NodeContext& context, uint16_t slot, uint8_t w) {
  const DiskState& disk = context.replica.disk();
  if (!disk.Full() && !context.full_disks.LeaveTooFew(slot, w)) return Workspace::Room::kEnough;
  return disk.TakesNothing() ? Workspace::Room::kNone : Workspace::Room::kForRemovals;
}

void CountAsLate(const Round::Entry& program, StatusCounters* counters) {
  ++counters->programs_too_late;
  counters->updates_too_late += CountUpdates(program.bytes);
}

bool HasBatchedFollower(const SentBack& sent_back, const Batched& batched, int64_t now_us) {
  if (!sent_back.HasAny(now_us)) return false;
  for (size_t i = 0; i < batched.size(); ++i) {
    if (sent_back.Includes(batched.HeadOf(i), batched.parts[batched.origins[i].part].joined_us))
      return true;
  }
  return false;
}

}  // namespace

RoundVerdict RoundChecks::Admit(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  const uint16_t slot = op->slot();  // the round's other slots have the same nodes
  round.is_bound = round.waits > 0 && lines_->FollowsUnstored(*op, &Round::binds);
  if (round.is_bound) return RoundVerdict::Wait();
  if (round.is_batched() && MayRunBatched(step, *op)) return RoundVerdict::GoOn();
  round.Unfold();
  if (!round.ballot.has_versions) return RoundVerdict::ConfirmAgain();
  // Confirming very many keys is itself a long turn, and would be one each time.
  const int64_t own_us = round.IsLong() ? TurnWork{round.places.size()}.AllowanceUs() : 0;
  const int64_t shared_us =
      round.transaction() != 0 ? round.entries[0].transaction.allowance_us : 0;
  if (op->forgiven_us <= std::max(own_us, shared_us))
    op->started_us += std::exchange(op->forgiven_us, 0);
  if (op->forgiven_us > 0) return AfterPause(step, op);
  if (op->hint_for != 0 && !context_->Replicates(slot, op->hint_for)) {
    CODE_PROBE(context_, "programs/ring-changes-under-fallback-round");
    // The ring has changed: LoadKept no longer reads the hints for that node.
    op->hint_for = context_->Holds(slot, context_->self()) ? 0 : context_->FirstDown(slot);
    return RoundVerdict::ConfirmAgain();
  }
  if (operations_->IsOverdue(*op, step.now)) {
    for (const Round::Entry& entry : round.entries) CountAsLate(entry, &context_->counters);
    return RoundVerdict::Refuse(ProgramStatus::kLate);
  }
  if (RoundVerdict verdict = RefuseDeciding(step, op); !verdict.goes_on()) return verdict;
  if (RoundVerdict verdict = RefuseDenied(step, op); !verdict.goes_on()) return verdict;
  if (RoundVerdict verdict = RefuseFollowers(step, op); !verdict.goes_on()) return verdict;
  if (RoundVerdict verdict = CheckRoom(step, op); !verdict.goes_on()) return verdict;
  return AwaitMemory(step, op);
}

bool RoundChecks::MayRunInPlace(const Operation& op) const {
  const Round& round = RoundOf(op);
  if (op.hint_for != 0 || !round.settled || !round.has_copies) return false;
  if (!round.excerpts.empty() || context_->waits.IsLarge(round.largest)) return false;
  if (RoomIn(*context_, op.slot(), op.w) != Workspace::Room::kEnough) return false;
  return std::ranges::count(round.lacked, true) == 0;
}

bool RoundChecks::MayRunBatched(const NodeStep& step, const Operation& op) {
  const Round& round = RoundOf(op);
  if (op.forgiven_us > 0 || round.largest >= kLargeObjectBytes || !MayRunInPlace(op)) return false;
  if (operations_->IsOverdue(op, step.now) || operations_->IsHeld(op) || LacksMajority(op))
    return false;
  const int64_t now_us = step.now.mono_us;
  if (HasBatchedFollower(answers_->sent_back(), round.batched, now_us)) return false;
  if (round.HasNamesBefore(now_us - context_->witness.DeniedForUs(now_us))) return false;
  return context_->witness.Note(round.Names(), now_us).empty();
}

// This node stood still while the round was under way. Another home may have run programs since, so
// the round confirms its keys again. Peers no longer wait for programs that they sent before.
RoundVerdict RoundChecks::AfterPause(const NodeStep& step, Operation* op) {
  if (operations_->IsOverdue(*op, step.now)) {
    const auto of_peer = [this](const Round::Entry& entry) {
      return entry.from != context_->self();
    };
    for (const Round::Entry& entry : RoundOf(*op).entries) {
      if (of_peer(entry)) CountAsLate(entry, &context_->counters);
    }
    RoundVerdict verdict =
        answers_->RefuseSome(step, op, RoundVerdict::Refuse(ProgramStatus::kLate), of_peer);
    if (!verdict.goes_on()) return verdict;
  }
  CODE_PROBE(context_, "programs/round-confirms-after-pause");
  op->started_us += std::exchange(op->forgiven_us, 0);
  return RoundVerdict::ConfirmAgain();
}

bool RoundChecks::LacksMajority(const Operation& op) const {
  return !RoundOf(op).is_voted && context_->WantsMajority(op.slot(), op.w) &&
         !context_->HasLiveMajority(op.slot());
}

// The other side of a network partition may have most replicas. Only one side may grant a lock.
RoundVerdict RoundChecks::RefuseDeciding(const NodeStep& step, Operation* op) {
  // Another part may decide.
  if (RoundOf(*op).transaction() != 0 && LacksMajority(*op))
    return RoundVerdict::Refuse(ProgramStatus::kLate);
  const auto decides = [this](const Round::Entry& entry) {
    return Decides(entry.call, context_->options.programs.scripts);
  };
  if (!LacksMajority(*op) || std::ranges::none_of(RoundOf(*op).entries, decides))
    return RoundVerdict::GoOn();
  CODE_PROBE(context_, "programs/deciding-program-lacks-majority");
  const auto replicas = context_->ring->Replicas(op->slot());
  RoundVerdict refusal = RoundVerdict::Refuse(ProgramStatus::kNoQuorum);
  refusal.needed = static_cast<uint8_t>(replicas.size() / 2 + 1);
  refusal.answered = static_cast<uint8_t>(std::ranges::count_if(
      replicas, [this](NodeId node) { return context_->liveness.IsAlive(node); }));
  return answers_->RefuseSome(step, op, std::move(refusal), decides);
}

// Refuses the programs that a witness has denied. The home is a witness, too. The round waits if a
// program names a later placement.
RoundVerdict RoundChecks::RefuseDenied(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  for (Round::Entry& entry : round.entries) {
    op->placement = std::max(op->placement, entry.placement);
    entry.denied =
        entry.denied || (entry.placement != 0 && entry.placement < context_->placement());
  }
  if (operations_->IsHeld(*op)) return RoundVerdict::Wait();
  const int64_t now_us = step.now.mono_us;
  round.Deny(context_->witness.Note(round.Names(), now_us));
  const int64_t since_us = now_us - context_->witness.DeniedForUs(now_us);
  const auto is_denied = [since_us](const Round::Entry& entry) {
    return entry.name != 0 && (entry.denied || entry.sent_us < since_us);
  };
  if (std::ranges::none_of(round.entries, is_denied)) return RoundVerdict::GoOn();
  CODE_PROBE(context_, "programs/denied-program-refused");
  return answers_->RefuseSome(step, op, RoundVerdict::Refuse(ProgramStatus::kLate), is_denied);
}

// Refuses the programs that would overtake one that this node has sent back.
RoundVerdict RoundChecks::RefuseFollowers(const NodeStep& step, Operation* op) {
  const auto follows = [this](const Round::Entry& entry) {
    return answers_->sent_back().Includes(entry, entry.joined_us);
  };
  if (std::ranges::none_of(RoundOf(*op).entries, follows)) return RoundVerdict::GoOn();
  CODE_PROBE(context_, "programs/round-sends-follower-back");
  return answers_->RefuseSome(step, op, RoundVerdict::Refuse(ProgramStatus::kLate), follows);
}

// If the disk is full, the home runs only programs that need no room.
RoundVerdict RoundChecks::CheckRoom(const NodeStep& step, Operation* op) {
  const bool has_room = context_->local_writes.HasRoomFor(op->hint_for);
  const Workspace::Room room = RoomIn(*context_, op->slot(), op->w);
  RoundOf(*op).workspace.set_room(room);
  RoundOf(*op).workspace.set_chunks_from(context_->options.chunks_from_bytes);
  if (room == Workspace::Room::kEnough && has_room) return RoundVerdict::GoOn();
  ++context_->counters.disk_full_refusals;
  const auto needs_room = [&](const Round::Entry& entry) { return !has_room || !entry.when_full; };
  return answers_->RefuseSome(step, op, RoundVerdict::Refuse(ProgramStatus::kFull), needs_room);
}

// Plans the excerpts. Returns false if the round waits for the disk, and then confirms again.
bool RoundChecks::HasExcerpts(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  round.excerpts.clear();
  if (round.largest < kLargeObjectBytes) return true;
  std::vector<Stretch> pieces;
  if (op->hint_for == 0 && round.late.empty()) {
    round.excerpts = PlanExcerpts(context_, &round, &pieces);
  }
  const bool needs_rest = round.excerpts.empty() && round.OnlyReadsParts();
  if ((pieces.empty() && !needs_rest) || !context_->replica.MayBeCold()) return true;
  if (std::exchange(round.has_fetched, true)) return true;
  operations_->Renumber(op);
  return operations_->Ready(step, op,
                            needs_rest ? Needs{.places = round.places, .reach = Reach::kAll}
                                       : Needs{.stretches = pieces});
}

RoundVerdict RoundChecks::AwaitMemory(const NodeStep& step, Operation* op) {
  Round& round = RoundOf(*op);
  if (!HasExcerpts(step, op)) return RoundVerdict::Wait();
  if (round.IsOversized()) {
    round.Charge(&round.loaded_charge, 0);
    if (round.NeedsNoValues()) return RoundVerdict::GoOn();
    if (round.entries.size() == 1)
      return RoundVerdict::Refuse(ProgramStatus::kFailed, kTooLargeTogether);
    if (round.transaction() != 0) return RoundVerdict::Refuse(ProgramStatus::kApart);
    // The late keys belong to the first program.
    std::vector<Key> late = std::exchange(round.late, {});
    lines_->SplitOff(step, op, round.entries.size() / 2, {});
    round.late = std::move(late);
    return RoundVerdict::ConfirmAgain();
  }
  round.Charge(&round.loaded_charge, round.LoadedBytes());
  if (!round.excerpts.empty() || !context_->waits.IsLarge(round.largest))
    return RoundVerdict::GoOn();
  const Needs needs{
      .places = round.places, .value_bytes = round.largest, .copies = !round.OnlyRemoves()};
  return operations_->Ready(step, op, needs) ? RoundVerdict::GoOn() : RoundVerdict::Wait();
}

}  // namespace cartwheel
