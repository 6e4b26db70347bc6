// Coordinator, the home of slots: collects their programs in rounds, keeps the rounds in order, and
// answers in that order (docs/architecture.md, "Programs"). coordinator_round.cc runs them.
#include <algorithm>
#include <utility>

#include "cluster/requests/coordinator.h"

namespace cartwheel {

void Coordinator::OnProgramRequest(const Turn& turn, NodeId from, const ProgramRequest& request) {
  const uint16_t slot = request.slot;
  const auto refuse = [&](ProgramStatus status) {
    Respond(turn, from,
            {.request = request.request, .status = status, .needed = request.r, .outcome = {}});
  };
  // The link may deliver a request twice: the first answer counts.
  if (!RememberProgram(from, request.request)) return;
  const bool hands_over = IsHandingOver(slot);
  const auto list = context_->ring->PreferenceList(slot);
  const bool moves =
      context_->ring->phase() == Phase::kSwitch && !context_->ring->OtherReplicas(slot).empty();
  const NodeId first = context_->homes.Of(slot);
  if (!hands_over && (std::find(list.begin(), list.end(), context_->self()) == list.end() ||
                      (moves && first != context_->self()))) {
    return refuse(ProgramStatus::kElsewhere);
  }
  // The asking node has told its client "unknown". The program must not run long after that.
  const int64_t waited_us = context_->transit.Waited(from, request.stamp, turn.now.mono_us);
  if (waited_us > ProgramLifeUs(GrowthOf(request.call, context_->options.programs))) {
    ++context_->counters.programs_too_late;
    return refuse(ProgramStatus::kLate);
  }
  if (context_->replica.engine()->Full() && !request.when_full) {
    ++context_->counters.disk_full_refusals;
    return refuse(ProgramStatus::kFull);
  }
  if (in_flight_ >= kMaxInFlight) {
    ++context_->counters.programs_refused;
    // The client learns that the program read nothing, and so wrote nothing.
    return refuse(ProgramStatus::kNoQuorum);
  }
  const uint8_t r = std::clamp<uint8_t>(request.r, 1, context_->ring->n());
  const uint8_t w = std::clamp<uint8_t>(request.w, 1, kMaxReplicas);
  // If this node sees another home, it passes the program on, once. If this node is off duty, it
  // does so again: the other node may not have known that yet.
  const NodeId before = context_->homes.OldHomeOf(slot);
  const NodeId home = before != 0 ? before : first;
  const int most_passed = context_->homes.IsOffDuty(context_->self()) ? kMostPassed : 1;
  const bool is_home = home == context_->self() || (before == 0 && request.passed >= most_passed);
  const int64_t sent_us = turn.now.mono_us - waited_us - request.age_us;
  if (!hands_over && (!is_home || holds_)) {
    Operation* op = AllocateAt(turn, What::kProgram, {slot, 0, 0});
    op->stage = Stage::kForwarded;
    op->peer = from;
    op->client = request.request;
    op->r = r;
    op->w = w;
    op->passed = static_cast<uint8_t>(std::min(request.passed + 1, kMostPassed));
    op->when_full = request.when_full;
    op->call = turn.source.Keep(request.call);
    op->ticket = request.ticket;
    op->since = request.since;
    op->name = request.name;
    op->placement = request.placement;
    op->started_us = sent_us;
    AllowTransfer(op, op->call.size());
    if (!is_home) {
      SendProgram(turn, op, home);
      return ProbeHome(turn, op);
    }
    op->parked = true;
    held_.push_back(op->id);
    return;
  }
  RunHere(turn, slot, r, w,
          {from, request.request, turn.source.Keep(request.call), request.when_full, request.ticket,
           request.since, request.name, sent_us, request.placement});
}

// Sends this home's answer to a peer, or to this node itself.
void Coordinator::Respond(const Turn& turn, NodeId to, ProgramResponse&& response, uint64_t after) {
  if (to == context_->self()) return OnProgramResponse(turn, to, std::move(response), after);
  response.placement = context_->placement();
  if (response.body().size() < Bytes::kLarge) return turn.Respond(to, response, after);
  const Bytes reply = std::exchange(response.body(), {});
  turn.RespondWith(to, std::move(response), reply, after);
}

// Joins the program to the slot's open round, or to one that begins at the end of this turn.
void Coordinator::RunHere(const Turn& turn, uint16_t slot, uint8_t r, uint8_t w,
                          Round::Entry&& entry) {
  if (entry.ticket.number != 0 && ComesToCall(turn, slot, r, w, &entry)) return;
  Operation* op = lines_[slot].open;
  if (op == nullptr || op->r != r || op->w != w || op->round->entries.size() >= kMostInRound) {
    // An earlier round may still be gathering, although it is no longer open.
    const Line& before = lines_[slot];
    const bool idle =
        op == nullptr && before.asking == nullptr && !gates_.contains(slot) &&
        std::none_of(before.rounds.begin(), before.rounds.end(),
                     [](const Operation* round) { return round->stage == Stage::kCollecting; });
    op = idle && context_->options.has_turns ? GatheringFor(turn, slot, r, w)
                                             : AddRound(turn, slot, r, w);
    Line& line = lines_[slot];
    EnterLine(&line, line.rounds.size(), slot, op);
    line.open = op;
  }
  if (Join(turn, op, slot, std::move(entry))) AskNext(turn, slot);
}

// Adds the program to the round, or refuses it and returns false. Frees a round that stays empty.
bool Coordinator::Join(const Turn& turn, Operation* op, uint16_t slot, Round::Entry&& entry) {
  Round::Entry& added = op->round->entries.emplace_back(std::move(entry));
  added.slot = slot;
  added.joined_us = turn.now.mono_us;
  bool in_slot = true;
  bool understood = added.Decode();
  added.call.ForEachKey([&](const KeyName& key) {
    understood = understood && NodeContext::MayName(key.db, key.bytes);
    in_slot = in_slot && context_->SlotOf(key) == slot;
  });
  if (!understood || !in_slot) {
    const NodeId from = added.from;
    ProgramResponse refusal{.request = added.request, .outcome = {}};
    refusal.status = understood ? ProgramStatus::kScattered : ProgramStatus::kFailed;
    if (!understood) refusal.outcome.reply = "malformed program";
    Dismiss(added);
    op->round->entries.pop_back();
    if (op->round->entries.empty()) {
      LeaveLines(op);
      Free(op);
    }
    Respond(turn, from, std::move(refusal));
    return false;
  }
  op->round->largest = std::max<size_t>(
      {op->round->largest, added.bytes.size(), ReachOf(added.call, context_->options.programs)});
  AllowTransfer(op, op->round->largest);
  return true;
}

// Returns this turn's round for the slot. Slots share a round if they have the same nodes in the
// same order. While the ring is in motion, each slot gets its own round.
Coordinator::Operation* Coordinator::GatheringFor(const Turn& turn, uint16_t slot, uint8_t r,
                                                  uint8_t w) {
  const Ring& ring = *context_->ring;
  const auto list = ring.PreferenceList(slot);
  for (const uint64_t id : gathering_) {
    Operation* op = Find(id);
    // A round may have begun in EndTurn already, and its answer may bring more programs.
    if (op == nullptr || !op->round->gathers || ring.in_motion()) continue;
    if (op->r != r || op->w != w) continue;
    if (op->round->entries.size() >= kMostGathered) continue;
    const auto other = ring.PreferenceList(op->position.slot);
    if (std::equal(list.begin(), list.end(), other.begin(), other.end())) return op;
  }
  Operation* op = AddRound(turn, slot, r, w);
  op->round->gathers = true;
  gathering_.push_back(op->id);
  return op;
}

// Programs that arrive in the same turn run in one round.
void Coordinator::EndTurn(const Turn& turn) {
  for (size_t i = 0; i < gathering_.size(); ++i) {
    Operation* op = Find(gathering_[i]);
    if (op == nullptr) continue;
    if (MayAsk(*op)) {
      Ask(turn, op);
      continue;
    }
    // One of its slots waits for clients that were called.
    op->round->gathers = false;
    const auto slots = op->round->slots;
    if (slots.size() > 1) Split(turn, op);
    for (const uint16_t slot : slots) AskNext(turn, slot);
  }
  gathering_.clear();
}

Coordinator::Operation* Coordinator::AddRound(const Turn& turn, uint16_t slot, uint8_t r,
                                              uint8_t w) {
  Operation* op = AllocateAt(turn, What::kRound, {slot, 0, 0});
  op->stage = Stage::kCollecting;
  op->r = r;
  op->w = w;
  if (!context_->Holds(slot, context_->self())) {
    op->hint_for = context_->FirstDown(slot);
    op->sloppy = true;
  }
  if (op->round == nullptr) op->round = std::make_unique<Round>();
  op->round->workspace.Seed(context_->random.Next());
  op->round->number = ++last_round_;
  return op;
}

void Coordinator::EnterLine(Line* line, size_t place, uint16_t slot, Operation* op) {
  if (place == 0 && !line->rounds.empty()) ++line->rounds.front()->round->waits;
  line->rounds.insert(line->rounds.begin() + static_cast<ptrdiff_t>(place), op);
  op->round->slots.push_back(slot);
  op->round->waits += place > 0 ? 1 : 0;
}

// The round asks the other replicas. Programs that arrive meanwhile join the round behind it. So
// one question serves many programs of a hot key.
void Coordinator::Ask(const Turn& turn, Operation* op) {
  op->round->gathers = false;
  if (op->round->slots.size() == 1) Absorb(op);
  if (!op->round->IsLong()) op->round->PutPushesFirst();
  for (const uint16_t slot : op->round->slots) {
    Line& line = lines_.at(slot);
    CHECK(line.asking == nullptr);
    line.asking = op;
    if (line.open == op) line.open = nullptr;
  }
  const Round& round = *op->round;
  if (round.IsLong() && round.slots.size() == 1 && round.entries.size() > 1) RunLater(turn, op, 1);
  BeginReading(turn, op);
}

// A round of called clients takes the programs that have waited behind it: one question serves all.
void Coordinator::Absorb(Operation* op) {
  Round& round = *op->round;
  // Another round's answer must not wait for more than its own called clients.
  const auto holds_answer = [](const Round::Entry& entry) { return entry.caller != 0; };
  if (!round.goes_first || std::ranges::any_of(round.entries, holds_answer)) return;
  const auto& rounds = lines_.at(round.slots[0]).rounds;
  while (rounds.back() != op) {
    Operation* const next = *(std::find(rounds.begin(), rounds.end(), op) + 1);
    Round& later = *next->round;
    const bool is_alike = next->r == op->r && next->w == op->w && later.slots == round.slots;
    const bool is_plain =
        !later.goes_first && later.late.empty() && later.largest <= kMostSharedBytes;
    if (!is_alike || !is_plain || later.IsLong() || next->stage != Stage::kCollecting) return;
    if (round.entries.size() + later.entries.size() > kMostInRound) return;
    for (Round::Entry& entry : later.entries) round.Add(std::move(entry));
    round.number = std::min(round.number, later.number);
    op->started_us = std::min(op->started_us, next->started_us);
    op->forgiven_us = std::max(op->forgiven_us, next->forgiven_us);
    op->final_us = std::min(op->final_us, next->final_us);
    LeaveLines(next);
    Free(next);
  }
}

// If no round of the slot is asking, begins the next one.
void Coordinator::AskNext(const Turn& turn, uint16_t slot) {
  const auto found = lines_.find(slot);
  if (found == lines_.end()) return;
  const Line& line = found->second;
  if (Operation* const op = line.asking; op != nullptr) {
    if (op->round->is_bound && !FollowsUnstored(*op, &Round::binds)) {
      op->round->is_bound = false;
      if (op->stage == Stage::kReading) CheckRead(turn, op);
    }
    return;
  }
  const auto next = std::find_if(line.rounds.begin(), line.rounds.end(), [](const Operation* op) {
    return op->stage == Stage::kCollecting;
  });
  if (next != line.rounds.end() && !(*next)->round->gathers && MayAsk(**next)) Ask(turn, *next);
}

// Whether the round's slots have no asking round, and wait for no called clients.
bool Coordinator::MayAsk(const Operation& op) const {
  const auto& slots = op.round->slots;
  return std::all_of(slots.begin(), slots.end(), [this](uint16_t slot) {
    return !gates_.contains(slot) && lines_.at(slot).asking == nullptr;
  });
}

bool Coordinator::FollowsUnstored(const Operation& op, bool Round::*flag) const {
  for (const uint16_t slot : op.round->slots) {
    for (const Operation* other : lines_.at(slot).rounds) {
      if (other != &op && (*other->round).*flag && !other->round->stored) return true;
    }
  }
  return false;
}

// Gives each slot of the round a round of its own. None of them asks yet.
void Coordinator::Split(const Turn& turn, Operation* op) {
  Round& round = *op->round;
  const auto slots = round.slots;
  for (const uint16_t slot : slots) {
    Operation* own = AddRound(turn, slot, op->r, op->w);
    own->started_us = op->started_us;
    own->round->number = round.number;
    for (Round::Entry& entry : round.entries) {
      if (entry.slot != slot) continue;
      Round::Entry& moved = own->round->Add(std::move(entry));
      own->round->largest = std::max<size_t>({own->round->largest, moved.bytes.size(),
                                              ReachOf(moved.call, context_->options.programs)});
    }
    for (Key& key : round.late) {
      if (context_->SlotOf(key) == slot) {
        own->round->late.push_back(std::move(key));
      }
    }
    Line& line = lines_.at(slot);
    const auto place = std::find(line.rounds.begin(), line.rounds.end(), op) - line.rounds.begin();
    EnterLine(&line, static_cast<size_t>(place) + 1, slot, own);
  }
  LeaveLines(op);
  op->answered = true;
  Free(op);
}

// The round is stored. Its answer waits for the clients that it has called. So a client that pushes
// an element and then looks finds that the waiting client has taken it.
void Coordinator::Settle(const Turn& turn, Operation* op) {
  op->round->stored = true;
  if (op->round->calls > 0) {
    op->hedge_us = turn.now.mono_us + kMostHeldUs;
    return Schedule(*op);
  }
  for (Round::Entry& entry : op->round->entries) {
    if (entry.caller != 0) served_.push_back(std::exchange(entry.caller, 0));
  }
  Release(turn, {op->id});
}

// Answers each of these rounds that is stored and first in all its lines. Then does the same for
// the rounds behind it. So each answer waits for all earlier writes of its slot.
void Coordinator::Release(const Turn& turn, std::vector<uint64_t> rounds) {
  for (size_t i = 0; i < rounds.size(); ++i) {
    Operation* op = Find(rounds[i]);
    if (op == nullptr || op->answered || !op->round->stored) continue;
    if (op->round->waits > 0 || op->round->calls > 0) continue;
    const std::vector<uint64_t> next = LeaveLines(op);
    rounds.insert(rounds.end(), next.begin(), next.end());
    AnswerRound(turn, op);
    op->answered = true;
    CheckRound(turn, op);
  }
}

void Coordinator::AnswerRound(const Turn& turn, Operation* op) {
  context_->load.Note(turn.now.mono_us - op->started_us, turn.now.mono_us);
  keeper_.NoteAnswered(op->round.get(), op->asked, op->after, turn.now);
  const bool doomed = op->round->doomed;
  for (Round::Entry& entry : op->round->entries) {
    if (entry.answered) continue;
    ProgramResponse response{.request = entry.request,
                             .status = doomed ? ProgramStatus::kNoQuorum : ProgramStatus::kDone,
                             .which = 'W',
                             .needed = op->w,
                             .answered = op->write.answered(),
                             .sloppy = op->sloppy,
                             .outcome = std::move(entry.outcome)};
    Respond(turn, entry.from, std::move(response), op->after);
  }
}

// All programs of the round get this answer. The round has written nothing, or its outcome is
// unknown.
void Coordinator::RefuseRound(const Turn& turn, Operation* op, const ProgramResponse& refusal) {
  const auto slots = op->round->slots;
  std::vector<uint64_t> next = LeaveLines(op);
  const std::deque<Round::Entry> entries = std::move(op->round->entries);
  op->answered = true;
  Free(op);
  for (const Round::Entry& entry : entries) {
    Dismiss(entry);
    if (entry.answered) continue;
    ProgramResponse response = refusal;
    response.request = entry.request;
    Respond(turn, entry.from, std::move(response));
  }
  Release(turn, std::move(next));
  for (const uint16_t slot : slots) AskNext(turn, slot);
}

// Returns the rounds that are now first in all their lines. If this round ran and could not store
// its writes, later rounds that ran may have read them. Marks those as doomed.
std::vector<uint64_t> Coordinator::LeaveLines(Operation* op) {
  std::vector<uint64_t> first;
  for (const uint16_t slot : op->round->slots) {
    const auto found = lines_.find(slot);
    Line& line = found->second;
    if (line.asking == op) line.asking = nullptr;
    if (line.open == op) line.open = nullptr;
    const auto place = std::find(line.rounds.begin(), line.rounds.end(), op);
    const bool was_first = place == line.rounds.begin();
    if (op->round->ran && !op->round->stored) {
      std::for_each(place + 1, line.rounds.end(),
                    [](Operation* later) { later->round->doomed = later->round->ran; });
    }
    line.rounds.erase(place);
    if (line.rounds.empty()) {
      lines_.erase(found);
    } else if (was_first && --line.rounds.front()->round->waits == 0) {
      first.push_back(line.rounds.front()->id);
    }
  }
  return first;
}

template <typename Is>
bool Coordinator::HasRoundUpTo(uint64_t last, const Is& is) const {
  return std::any_of(operations_.begin(), operations_.end(), [&](const auto& op) {
    return op->what == What::kRound && op->stage != Stage::kFree && !op->answered &&
           op->round->number <= last &&
           std::any_of(op->round->slots.begin(), op->round->slots.end(), is);
  });
}

bool Coordinator::HasHandedOver() const {
  return !HasRoundUpTo(handed_over_, [](uint16_t) { return true; });
}

bool Coordinator::HasRoundFor(NodeId home, uint64_t last) const {
  return HasRoundUpTo(last, [&](uint16_t slot) { return context_->homes.Of(slot) == home; });
}

// Whether a round of the slot is under way that this node began before reads switched.
bool Coordinator::IsHandingOver(uint16_t slot) const {
  return lines_.contains(slot) &&
         HasRoundUpTo(handed_over_, [slot](uint16_t other) { return other == slot; });
}

// Whether the round has written nothing yet, and its slot now has another home.
bool Coordinator::IsForAnother(const Operation& op) const {
  if (op.what != What::kRound || !HasNotRun(op) || context_->ring->in_motion()) return false;
  return context_->homes.Of(op.position.slot) != context_->self() && op.hint_for == 0;
}

}  // namespace cartwheel
