#include "cluster/requests/coordinator.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/programs/home/ended_collections.h"
#include "cluster/programs/shared/round.h"
#include "cluster/quorum/operations/candidates.h"
#include "cluster/quorum/operations/client_answers.h"
#include "cluster/quorum/writes/holder_waits.h"

namespace cartwheel {

void Coordinator::DeleteEnded(const NodeStep& step, const EndedKey& ended) {
  auto deletion = DeletionOf(*context_, ended, step.now);
  if (deletion) forwarder_.Start(step, kNobody, *std::move(deletion));
}

void Coordinator::RemoveExpiredFields(const NodeStep& step, const Key& key) {
  forwarder_.Start(step, kNobody, RemovalOfExpiredFields(*context_, key));
}

void Coordinator::AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) {
  if (progress == ReadProgress::kWaits) return;
  switch (op->type) {
    case OperationType::kRead:
    case OperationType::kDelete: return reads_.AfterRead(step, op, progress);
    case OperationType::kRound: return driver_.AfterRead(step, op, progress);
    case OperationType::kPut: CHECK(false);
  }
}

void Coordinator::CheckWrite(const NodeStep& step, Operation* op) {
  op->is_round() ? driver_.CheckWrite(step, op) : minting_.CheckWrite(step, op);
}

void Coordinator::OnReadResponse(const NodeStep& step, NodeId from, const ReadResponse& response) {
  // A large response has its own link, so it may overtake the response to its batch.
  if (reads_.batches().Has(response.request)) reads_.batches().EndAll(step);
  reads_.batches().far().Unfold(step, response.request);
  Operation* op = operations_.FindByIdOrAlias(response.request);
  if (op != nullptr) AfterRead(step, op, quorum_.OnResponse(step, op, from, response));
}

void Coordinator::OnConfirmResponse(const NodeStep& step, NodeId from,
                                    const ConfirmResponse& response) {
  Operation* op = operations_.Find(response.request);
  if (op == nullptr) return;
  if (op->stage == Stage::kVoting)
    return driver_.AfterVote(step, op, votes_.OnResponse(step, op, from, response));
  AfterRead(step, op, confirmation_.OnResponse(step, op, from, response));
}

void Coordinator::OnVoteResponse(const NodeStep& step, NodeId from, const VoteResponse& response) {
  Operation* op = operations_.Find(response.request);
  if (op == nullptr || !op->is_round()) return;
  if (op->stage == Stage::kVoting)
    return driver_.AfterVote(step, op, votes_.OnResponse(step, op, from, response));
  if (op->stage != Stage::kStoring) return;
  votes_.OnLateResponse(step, op, from, response);
  CheckWrite(step, op);
}

void Coordinator::Testify(const NodeStep& step, NodeId inquirer, std::string_view names) {
  if (inquirer == context_->self()) {
    cartwheel::Testify(context_, names, step.now, [&](const InquiryResponse& response) {
      inquiries_.OnResponse(step, inquirer, response);
    });
  } else if (context_->state->Find(inquirer) != nullptr) {
    AnswerInquiry(context_, step, inquirer, {.names = names});
  }
}

// A plain write or a read of this node has waited for a vote.
void Coordinator::OnKeysFreed(const NodeStep& step, uint64_t id) {
  Operation* const op = operations_.Find(id);
  if (op == nullptr) return;
  if (context_->holds.Delays(op->position)) return context_->holds.AddWaiter(id);
  if (op->stage == Stage::kSliced) return minting_.TryFirstMinter(step, op);
  if (op->stage == Stage::kWritingBack)
    return reads_.AfterWriteBack(step, op, reads_.write_back().OnKeyFreed(step, op));
  if (op->stage != Stage::kStoring) return;
  storing_.OnKeyFreed(step, op);
  CheckWrite(step, op);
}

void Coordinator::OnMintResponse(const NodeStep& step, NodeId from, const MintResponse& response) {
  if (operations_.Find(response.request) == nullptr) return puts_.OnResponse(step, from, response);
  minting_.OnResponse(step, from, response);
}

void Coordinator::OnMergeResponse(const NodeStep& step, NodeId from,
                                  const MergeResponse& response) {
  Operation* op = operations_.Find(response.request);
  if (op == nullptr) return puts_.OnResponse(step, from, response);
  if (op->stage == Stage::kVoting && RoundOf(*op).ballot.is_prepared) {
    across_.OnStoredByPeer(step, RoundOf(*op).transaction());
    op = operations_.Find(response.request);
    if (op == nullptr) return;
  }
  if (op->stage == Stage::kWritingBack)
    return reads_.AfterWriteBack(step, op, reads_.write_back().OnResponse(op, from, response));
  if (storing_.OnResponse(step, op, from, response)) CheckWrite(step, op);
}

void Coordinator::OnRevokeResponse(const NodeStep& step, NodeId from,
                                   const RevokeResponse& response) {
  Operation* op = operations_.Find(response.request);
  if (op == nullptr || op->stage != Stage::kStoring) return;
  OnRevoked(step.now, from, response, &op->write);
  CheckWrite(step, op);
}

// Other replicas would need as long, so the operation stops hedging.
void Coordinator::OnLargeAnswer(const NodeStep& step, NodeId from, const LargeAnswer& answer) {
  if (answer.is_refusal && reads_.batches().Has(answer.request)) reads_.batches().EndAll(step);
  reads_.batches().far().Unfold(step, answer.request);
  Operation* op = operations_.FindByIdOrAlias(answer.request);
  if (op != nullptr && answer.is_refusal && op->type == OperationType::kDelete) {
    // The bound was that of its read batch. A DEL has none.
    if (op->stage != Stage::kReading) return;
    operations_.DropAlias(op);
    return AfterRead(step, op, quorum_.Begin(step, op));
  }
  if (op != nullptr && answer.is_refusal)
    return AfterRead(step, op, ReadQuorum::OnRefusal(op, from, answer.bytes));
  if (op == nullptr || !op->WasAsked(from)) return;
  const bool writes = op->stage == Stage::kMinting || op->stage == Stage::kStoring;
  const bool asks = op->stage == Stage::kReading || op->stage == Stage::kVoting;
  if (!asks && (!writes || op->is_round())) return;
  if (TransferUs(answer.bytes) <= op->transfer_us) return;
  if (!op->write.has_debts() && op->stage != Stage::kVoting) op->hedge_us = kNoDeadline;
  operations_.AllowTransfer(op, answer.bytes);
  if (op->is_round()) answers_.SayUnderWay(step, RoundOf(*op), answer.bytes);
}

void Coordinator::OnMemoryReady(const NodeStep& step, uint64_t id) {
  Operation* op = operations_.Find(id);
  if (op != nullptr && op->stage == Stage::kFetching) return driver_.OnFetched(step, op);
  if (op == nullptr || op->stage != Stage::kWarming) return;
  op->warm = true;
  if (op->type == OperationType::kPut) return minting_.TryFirstMinter(step, op);
  op->is_round() ? driver_.Run(step, op) : AfterRead(step, op, quorum_.Begin(step, op));
}

void Coordinator::OnPeerLost(const NodeStep& step, NodeId peer) {
  clients_.RenewSoon();
  inquiries_.Inquire(step, peer, Inquiries::Cause::kLinkLost);
  tickets_.LoseTickets(step, peer);
  reads_.batches().EndAll(step);
  puts_.OnPeerLost(step);
  across_.OnPeerLost(step, peer);
  operations_.ForEach([&](Operation* op) {
    if (op->FindAsked(peer) == nullptr) return;
    if (op->stage == Stage::kReading) {
      AfterRead(step, op, quorum_.OnPeerLost(step, op, peer));
    } else if (op->stage == Stage::kMinting) {
      minting_.OnPeerLost(step, op, peer);
    } else if (op->stage == Stage::kVoting) {
      driver_.AfterVote(step, op, votes_.OnPeerLost(step, op, peer));
    } else if (op->stage == Stage::kStoring) {
      storing_.OnPeerLost(step, op, peer);
      CheckWrite(step, op);
    }
  });
}

void Coordinator::OnPlacementChanged(const NodeStep& step) {
  clients_.RenewSoon();
  tickets_.OpenAllGates(step);
  hand_over_.OnPlacementChanged();
  reads_.batches().EndAll(step);
  puts_.UnfoldAll(step);
  batches_.UnfoldAll(step);
  forwarder_.CloseLanes();
  operations_.ForEach([&](Operation* op) {
    if (!op->is_round()) return;
    RoundOf(*op).settled = false;
    if (RoundOf(*op).slots.size() > 1 && op->HasNotRun()) lines_.Split(step, op);
  });
  for (size_t i = 0, count = timetable_.size(); i < count; ++i) {
    const uint64_t id = timetable_.IdAt(i);
    if (Operation* const op = operations_.Find(id)) {
      FollowPlacement(step, op);
    } else if (auto* const program = programs_.Find(id);
               program != nullptr && !program->IsUnderWay()) {
      program->resume_us = step.now.mono_us;
      programs_.Schedule(*program);
    }
  }
}

// Reads start again with the new replicas. Writes also send their deltas to the new replicas.
// Programs go to the new home once the ring rests.
void Coordinator::FollowPlacement(const NodeStep& step, Operation* op) {
  if (hand_over_.IsForAnother(*op)) {
    driver_.Refuse(step, op, {.status = ProgramStatus::kElsewhere, .outcome = {}});
  } else if (op->stage == Stage::kReading ||
             (op->stage == Stage::kWarming && op->type != OperationType::kPut)) {
    if (op->is_round()) return driver_.ConfirmAgain(step, op);
    operations_.Renumber(op);
    AfterRead(step, op, quorum_.Begin(step, op));
  } else if (op->stage == Stage::kCollecting) {
    driver_.AskNext(step, op->slot());
  } else if (op->stage == Stage::kStoring) {
    storing_.StoreOnOthers(step, op);
    CheckWrite(step, op);
  }
}

void Coordinator::Hold(const NodeStep& step) {
  batches_.SendAll(step);
  hand_over_.set_holds(true);
  tickets_.OpenAllGates(step);
}

void Coordinator::GoOn(const NodeStep& step) {
  hand_over_.set_holds(false);
  peer_programs_.PassOnHeld(step);
  forwarder_.ResumeAll(step);
}

bool Coordinator::HasWorkIn(const NodeStep& step, uint32_t db) {
  reads_.ResumeDueBy(step, kNoDeadline);
  reads_.batches().EndAll(step);
  puts_.UnfoldAll(step);
  batches_.UnfoldAll(step);
  bool has_work =
      lost_pops_.HasAnyIn(db) || across_.HasWorkIn(db) || lines_.Has(context_->SlotOf({db, {}}));
  operations_.ForEach(
      [&](const Operation* op) { has_work = has_work || (!op->is_round() && op->key.db == db); });
  programs_.ForEach([&](const ForwardedProgram* program) {
    has_work = has_work || (program->is_own && program->key.db == db);
  });
  return has_work;
}

bool Coordinator::HasRoundsIn(uint32_t db) {
  const auto any_in = [db](const auto& all) {
    return std::ranges::any_of(all, [db](const auto& one) { return one.db == db; });
  };
  bool has = false;
  operations_.ForEach([&](const Operation* op) {
    if (!op->is_round() || RoundOf(*op).ran) return;
    has = has || any_in(RoundOf(*op).late) || any_in(RoundOf(*op).batched.run.commands);
    for (const Round::Entry& entry : RoundOf(*op).entries) has = has || any_in(entry.call.commands);
  });
  return has;
}

void Coordinator::YieldRoundsTo(const NodeStep& step, NodeId home, uint64_t last) {
  const auto waits = [last](const Operation& op) {
    return op.is_round() && op.HasNotRun() && RoundOf(op).number <= last;
  };
  operations_.ForEach([&](Operation* op) {
    if (waits(*op) && RoundOf(*op).slots.size() > 1) lines_.Split(step, op);
  });
  operations_.ForEach([&](Operation* op) {
    if (!waits(*op)) return;
    if (context_->homes.Of(op->slot()) == home) {
      CODE_PROBE_IF(context_, "requests/stuck-round-goes-to-returned-home",
                    !context_->homes.IsOffDuty(context_->self()));
      driver_.Refuse(step, op, {.status = ProgramStatus::kElsewhere, .outcome = {}});
    } else {
      driver_.AskNext(step, op->slot());
    }
  });
}

// One task may add others. The loop runs them in sequence, so that none runs inside another.
void Coordinator::FinishWaits(const NodeStep& step) {
  reads_.ResumeFreed(step);
  if (hearsay_.Finish(step)) {
    peer_programs_.PassOnHeld(step);
    forwarder_.ResumeAll(step);
    clients_.RenewSoon();
  }
  LocalWrites& local = context_->local_writes;
  while (true) {
    if (context_->holds.has_waiters()) {
      for (const uint64_t id : context_->holds.TakeWaiters()) OnKeysFreed(step, id);
    }
    if (answers_.has_news()) {
      across_.TakeNews(step);
    } else if (waker_.MayLookAgain()) {
      waker_.LookAgain(step);
    } else if (driver_.has_freed_slots()) {
      driver_.AskFreedSlots(step);
    } else if (local.has_changed()) {
      for (const Key& key : local.TakeChanged()) waker_.Look(step, key, true, 0);
    } else if (!tasks_.served.empty()) {
      for (const uint64_t round : std::exchange(tasks_.served, {})) answers_.OnServed(step, round);
    } else if (!tasks_.dismissed.empty()) {
      for (const TicketId& id : std::exchange(tasks_.dismissed, {})) waker_.TakeBack(step, id, 0);
    } else if (!tasks_.returned.empty()) {
      for (const uint64_t ticket : std::exchange(tasks_.returned, {})) {
        tickets_.GiveUp(step, {context_->self(), ticket});
      }
    } else if (!tasks_.waits.empty()) {
      for (auto& [to, response] : std::exchange(tasks_.waits, {})) {
        answers_.Respond(step, to, std::move(response));
      }
    } else if (!tasks_.to_wake.empty()) {
      for (const TicketId& id : std::exchange(tasks_.to_wake, {})) SendWake(step, id);
    } else if (!tasks_.to_try.empty()) {
      for (const uint64_t number : std::exchange(tasks_.to_try, {}))
        forwarder_.TryNext(step, number);
    } else if (!clients_.RenewIfAsked(step)) {
      break;
    }
  }
  local.set_notes_changed(!room_.empty());
}

void Coordinator::SendWake(const NodeStep& step, const TicketId& ticket) {
  if (ticket.node == context_->self()) return clients_.OnWoken(step, ticket.node, ticket.number);
  step.Request(ticket.node, TicketWake{context_->epoch(), ticket.number});
}

void Coordinator::Tick(const NodeStep& step) {
  context_->holds.Tick(step.now.mono_us);
  hearsay_.Tick(step);
  tickets_.Tick(step);
  waker_.Tick(step);
  keeper_.Tick(step);
  inquiries_.Tick(step);
  clients_.Tick(step);
  reads_.ResumeDueBy(step, step.now.mono_us);
  reads_.batches().EndOverdue(step);
  puts_.UnfoldOverdue(step);
  batches_.Tick(step);
  across_.Tick(step);
  timetable_.Tick(step.now.mono_us, [&](uint64_t id, int64_t late_us) {
    if (Operation* const op = operations_.Find(id)) {
      if (!operations_.Widen(step, op, late_us)) OnDue(step, op);
    } else if (ForwardedProgram* const program = programs_.Find(id)) {
      if (!programs_.Widen(step, program, late_us)) OnDue(step, program);
    }
  });
}

int64_t Coordinator::NextDeadline() const {
  return Earliest(timetable_.NextDeadline(), clients_.NextDeadline(), keeper_.NextDeadline(),
                  inquiries_.NextDeadline(), gates_.NextDeadline(), reads_.NextDeadline(),
                  batches_.NextDeadline(), puts_.NextDeadline(), hearsay_.NextDeadline(),
                  waker_.NextDeadline(), context_->holds.NextDeadline(), across_.NextDeadline());
}

void Coordinator::Forgive(int64_t us) {
  hearsay_.Forgive(us);
  gates_.Forgive(us);
  reads_.batches().Forgive(us);
  puts_.UnfoldSent();
  batches_.Forgive(us);
  across_.Forgive(us);
  operations_.Forgive(us);
  programs_.Forgive(us);
  timetable_.FindNextDeadline();
}

// One of the program's deadlines has passed.
void Coordinator::OnDue(const NodeStep& step, ForwardedProgram* program) {
  const auto has_passed = [&](int64_t* deadline_us) {
    if (*deadline_us > step.now.mono_us) return false;
    *deadline_us = kNoDeadline;
    programs_.Schedule(*program);
    return true;
  };
  if (program->final_us <= step.now.mono_us) return forwarder_.OnFinal(step, program);
  if (has_passed(&program->inquire_us)) return inquiries_.Suspect(step, program->home);
  const int64_t late_us = step.now.mono_us - program->doubt_us;
  if (has_passed(&program->doubt_us)) return OnDoubt(step, program, late_us);
  if (has_passed(&program->resume_us)) forwarder_.OnPauseOver(step, *program);
}

// The program's home has not answered yet.
void Coordinator::OnDoubt(const NodeStep& step, ForwardedProgram* program, int64_t late_us) {
  const int64_t now_us = step.now.mono_us;
  const NodeId home = program->home;
  if (!program->is_own) {
    if (peer_programs_.HasSilentHome(*program, now_us)) inquiries_.Suspect(step, home);
    return;
  }
  const int64_t last_us = program->inquire_us - context_->timeouts.ReplicaUs() / 2;
  if (program->inquire_us == kNoDeadline || now_us >= last_us) {
    if (now_us - context_->liveness.HeardUs(home) >= context_->timeouts.ReplicaUs() / 4)
      hearsay_.AskAbout(step, home);
    return;
  }
  const bool may_leave = forwarder_.MayFailOver(*program);
  program->doubt_us =
      may_leave ? std::min(last_us, now_us + context_->PatienceUs(home) / 2) : last_us;
  programs_.Schedule(*program);
  if (may_leave && late_us <= kLateForDoubtUs) Doubt(context_, step, home);
  if (may_leave && !context_->liveness.IsPrompt(home))
    inquiries_.Inquire(step, home, Inquiries::Cause::kStalls);
}

// One of the operation's deadlines has passed.
void Coordinator::OnDue(const NodeStep& step, Operation* op) {
  if (op->final_us <= step.now.mono_us) return OnFinal(step, op);
  if (op->stage == Stage::kSliced) {
    return op->is_round() ? driver_.OnSlicesDue(step, op) : minting_.TryFirstMinter(step, op);
  }
  if (op->timeout_us > step.now.mono_us) return OnHedge(step, op);
  op->timeout_us = kNoDeadline;
  operations_.Schedule(*op);
  OnTimeout(step, op);
}

void Coordinator::OnHedge(const NodeStep& step, Operation* op) {
  const int64_t late_us = step.now.mono_us - std::exchange(op->hedge_us, kNoDeadline);
  if (op->is_round() && RoundOf(*op).stored) {
    // The clients that the round has woken take too long.
    operations_.Schedule(*op);
    answers_.GiveUpWoken(step, op);
  } else if (op->is_round() && op->stage == Stage::kCollecting) {
    operations_.Schedule(*op);
    driver_.OnWaited(step, op);
  } else if (op->stage == Stage::kWritingBack) {
    operations_.Schedule(*op);
    reads_.AfterWriteBack(step, op, reads_.write_back().OnDelay(step, op));
  } else if (op->stage == Stage::kPaused) {
    driver_.ConfirmAgain(step, op);
  } else if (op->stage == Stage::kVoting) {
    if (late_us <= kLateForDoubtUs) votes_.DoubtSilent(step, *op);
    driver_.AfterVote(step, op, votes_.OnHedge(step, op));
  } else if (op->stage == Stage::kStoring) {
    // It has waited long enough for the holders of leases, or for the reports beyond W.
    operations_.Schedule(*op);
    CheckWrite(step, op);
  } else {
    if (late_us <= kLateForDoubtUs) DoubtSilent(context_, step, *op);
    if (op->stage == Stage::kMinting) return minting_.Hedge(step, op);
    AfterRead(step, op, quorum_.Hedge(step, op));
  }
}

void Coordinator::OnTimeout(const NodeStep& step, Operation* op) {
  if (op->stage == Stage::kReading) {
    AfterRead(step, op, quorum_.OnTimeout(step, op));
  } else if (op->stage == Stage::kWritingBack) {
    reads_.AfterWriteBack(step, op, WriteBack::Next::kAnswer);
  } else if (op->stage == Stage::kMinting) {
    minting_.OnTimeout(step, op);
  } else if (op->stage == Stage::kVoting) {
    driver_.AfterVote(step, op, votes_.OnTimeout(step, op));
  } else if (op->stage == Stage::kStoring) {
    storing_.OnTimeout(step, op);
    CheckWrite(step, op);
  }
}

void Coordinator::OnFinal(const NodeStep& step, Operation* op) {
  if (op->type == OperationType::kRead) return reads_.AfterRead(step, op, ReadProgress::kTooFew);
  if (op->stage == Stage::kVoting) return driver_.AfterVote(step, op, votes_.GiveUp(step, op));
  if (op->is_round() && RoundOf(*op).stored && answers_.GiveUpWoken(step, op)) return;
  const char which = op->HasNotRun() && op->type != OperationType::kPut ? 'R' : 'W';
  if (op->is_round()) return driver_.EndWithoutQuorum(step, op, which);
  AnswerNoQuorum(context_, step, op, which);
  operations_.Free(op);
}

}  // namespace cartwheel
