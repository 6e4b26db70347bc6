#include "cluster/requests/coordinator.h"

#include <algorithm>
#include <utility>

#include "base/prefetch.h"
#include "cluster/requests/coordinator_slices.h"

namespace cartwheel {
namespace {

// If a tick is later than this, this node is slow, not its peers.
constexpr int64_t kLateUs = 20'000;
// If a tick is later than this, it suspects no peer of a stall: answers may wait in the sockets.
constexpr int64_t kLateForDoubtUs = 5'000;

}  // namespace

void Coordinator::Operation::Clear() {
  answered = false;
  explain = false;
  sloppy = false;
  cleared = false;
  parked = false;
  passed = 0;
  when_full = false;
  r = 0;
  w = 0;
  hedge_us = timeout_us = final_us = again_us = refused_us = kNever;
  transfer_us = 0;
  forgiven_us = 0;
  asked_before = 0;
  widened = warm = false;
  client = 0;
  peer = 0;
  hint_for = 0;
  after = 0;
  placement = 0;
  ticket = {};
  since = 0;
  name = puts_back = 0;
  asked.clear();
  failed.clear();
  call.clear();
  if (what == What::kProgram) return;
  read.Begin(position, 0, 0);
  read.use.reset();
  replicas.clear();
  if (what == What::kRead) return;  // a read never uses the fields below
  write.Begin(0);
  version.Clear();
  if (what == What::kRound) round->Clear();
  put_context.Clear();
  delta.Clear();
}

Coordinator::Operation* Coordinator::Allocate(const Turn& turn, What what, Key&& key) {
  Operation* op = AllocateAt(turn, what, context_->Locate(key.db, key.bytes).position);
  op->key = std::move(key);
  return op;
}

Coordinator::Operation* Coordinator::AllocateAt(const Turn& turn, What what,
                                                const Position& position) {
  if (free_.empty()) {
    CHECK(operations_.size() < (size_t{1} << kIndexBits));
    free_.push_back(static_cast<uint32_t>(operations_.size()));
    operations_.push_back(std::make_unique<Operation>());
    due_us_.push_back(kNever);
    // The generation starts at random, so that an answer to an earlier run of this node matches no
    // request of this run.
    const uint64_t generation = context_->random.Below(uint64_t{1} << 32);
    operations_.back()->id = generation << kIndexBits | (operations_.size() - 1);
  }
  const uint32_t index = free_.back();
  free_.pop_back();
  Operation* op = operations_[index].get();
  // A thousand operations do not fit into the processor's cache.
  if (!free_.empty())
    PrefetchRange(operations_[free_.back()].get(), &operations_[free_.back()]->read);
  op->id += uint64_t{1} << kIndexBits;
  op->what = what;
  op->serial = ++last_serial_;
  op->started_us = turn.now.mono_us;
  op->position = position;
  if (context_->SharesCache() && what != What::kProgram)
    op->cache = std::make_unique<CacheOp>(context_);
  op->final_us = turn.now.mono_us + 2 * StepUs(*op);
  Schedule(*op);
  context_->counters.operations_in_flight = ++in_flight_;
  return op;
}

Coordinator::Operation* Coordinator::Find(uint64_t id) {
  const size_t index = IndexOf(id);
  if (index >= operations_.size()) return nullptr;
  Operation* op = operations_[index].get();
  return op->id == id && op->stage != Stage::kFree ? op : nullptr;
}

void Coordinator::LookAhead(uint64_t request) const {
  if (IndexOf(request) >= operations_.size()) return;
  const Operation& op = *operations_[IndexOf(request)];
  PrefetchRange(&op, &op.read);
}

void Coordinator::Free(Operation* op) {
  if (op->cache) {
    op->cache->EndWriting([op](NodeId node) { return op->write.HasStored(node); });
    op->cache.reset();
  }
  op->stage = Stage::kFree;
  op->Clear();
  due_us_[IndexOf(op->id)] = kNever;
  free_.push_back(static_cast<uint32_t>(IndexOf(op->id)));
  context_->counters.operations_in_flight = --in_flight_;
}

void Coordinator::EnterStep(const Turn& turn, Operation* op, Stage stage) {
  op->stage = stage;
  op->asked.clear();
  op->failed.clear();
  op->hedge_us = kNever;
  const int64_t now_us = turn.now.mono_us;
  op->timeout_us = now_us + StepUs(*op);
  // A step that begins late leaves time to ask others, or to ask again.
  if (op->timeout_us >= op->final_us) op->timeout_us = now_us + (op->final_us - now_us) / 2;
  op->again_us = op->timeout_us;
  op->asked_before = 0;
  op->widened = false;
  Schedule(*op);
}

void Coordinator::AllowTransfer(Operation* op, size_t bytes) {
  const int64_t more_us = NodeContext::TransferUs(bytes) - op->transfer_us;
  if (more_us <= 0) return;
  op->transfer_us += more_us;
  op->final_us += 2 * more_us;
  for (int64_t* deadline_us : {&op->timeout_us, &op->again_us}) {
    if (*deadline_us != kNever) *deadline_us += more_us;
  }
  Schedule(*op);
}

void Coordinator::Schedule(const Operation& op) {
  const int64_t due_us = std::min({op.hedge_us, op.timeout_us, op.final_us});
  due_us_[IndexOf(op.id)] = due_us;
  next_due_us_ = std::min(next_due_us_, due_us);
}

// Asks the driver to prepare `bytes` of memory, and the stored values of the keys. Otherwise the
// node would stand still while the system finds the memory and reads the disk.
void Coordinator::WarmUp(const Turn& turn, Operation* op, size_t bytes,
                         std::span<const KeyRef> keys) {
  op->stage = Stage::kWarming;
  op->hedge_us = op->timeout_us = kNever;
  Schedule(*op);
  MemoryWanted wanted{.id = op->id, .bytes = bytes};
  for (const KeyRef& key : keys) wanted.Add(context_->replica.engine(), key.place());
  turn.effects->memory_wanted.push_back(std::move(wanted));
}

void Coordinator::OnMemoryReady(const Turn& turn, uint64_t id) {
  Operation* op = Find(id);
  if (op == nullptr || op->stage != Stage::kWarming) return;
  op->warm = true;
  if (op->what == What::kPut) return TryFirstMinter(turn, op);
  op->what == What::kRound ? RunRound(turn, op) : BeginReading(turn, op);
}

// Other replicas would need as long, so the operation stops hedging.
void Coordinator::OnLargeAnswer(const Turn& turn, NodeId from, const LargeAnswer& answer) {
  Operation* op = Find(answer.request);
  if (op == nullptr || !WasAsked(*op, from)) return;
  const bool writes = op->stage == Stage::kMinting || op->stage == Stage::kStoring;
  if (op->stage != Stage::kReading && (!writes || op->what == What::kRound)) return;
  if (NodeContext::TransferUs(answer.bytes) <= op->transfer_us) return;
  op->hedge_us = kNever;
  AllowTransfer(op, answer.bytes);
  if (op->what == What::kRound) SayUnderWay(turn, *op->round, answer.bytes);
}

bool Coordinator::WasAsked(const Operation& op, NodeId node) {
  return std::any_of(op.asked.begin() + static_cast<ptrdiff_t>(op.asked_before), op.asked.end(),
                     [node](const Asked& asked) { return asked.node == node; });
}

NodeId Coordinator::NextCandidate(const Operation& op, bool self_first, NodeId except) const {
  const auto list = context_->ring->PreferenceList(op.position.slot);
  const size_t replicas = context_->ring->Replicas(op.position.slot).size();
  NodeId down = 0;
  NodeId live = 0;
  NodeId prompt = 0;
  for (size_t i = 0; i < list.size(); ++i) {
    if (i >= replicas && live != 0) break;
    const NodeId node = list[i];
    if (node == except || WasAsked(op, node)) continue;
    if (self_first && i < replicas && node == context_->self()) return node;
    if (prompt == 0 && context_->liveness.IsPrompt(node)) {
      prompt = node;
      live = live != 0 ? live : node;
    } else if (live == 0 && context_->liveness.IsAlive(node)) {
      live = node;
    }
    if (down == 0 && i < replicas) down = node;
  }
  if (prompt != 0) return prompt;
  return live != 0 ? live : down;
}

void Coordinator::FinishNoQuorum(const Turn& turn, Operation* op, char which) {
  const NoQuorum answer =
      which == 'R' ? NoQuorum{'R', op->r, op->read.answered()}
                   : NoQuorum{'W', std::min(op->w, context_->ring->n()), op->write.answered()};
  if (op->what == What::kRound && !op->answered) {
    return RefuseRound(turn, op,
                       {.status = ProgramStatus::kNoQuorum,
                        .which = which,
                        .needed = answer.needed,
                        .answered = answer.answered,
                        .outcome = {}});
  }
  if (!op->answered && GoesOnWaiting(*op, which)) {
    WaitAgain(*op);
  } else if (!op->answered) {
    ++context_->counters.no_quorum;
    Reply(turn, op, 0, answer);
  }
  Free(op);
}

void Coordinator::OnPeerLost(const Turn& turn, NodeId peer) {
  RenewSoon();
  Inquire(turn, peer, true);
  LoseTickets(turn, peer);
  const size_t count = operations_.size();
  for (size_t i = 0; i < count; ++i) {
    Operation* op = operations_[i].get();
    const bool waits = std::any_of(op->asked.begin(), op->asked.end(),
                                   [&](const Asked& asked) { return asked.node == peer; });
    if (!waits) continue;
    switch (op->stage) {
      case Stage::kReading:
        if (!op->read.HasReplied(peer)) {
          for (Asked& asked : op->asked) asked.lost = asked.lost || asked.node == peer;
          MarkFailed(op, peer);
          CheckRead(turn, op);
        }
        break;
      case Stage::kMinting:
        if (op->asked.back().node == peer && !HasFailed(*op, peer)) {
          op->version.NoteUnanswered();
          TryNextMinter(turn, op);
        }
        break;
      case Stage::kStoring:
        for (size_t at = 0; at < op->asked.size(); ++at) {
          if (op->asked[at].node == peer) ReplaceLate(turn, op, at);
        }
        CheckWrite(turn, op);
        break;
      case Stage::kFree:
      case Stage::kForwarded:
      case Stage::kCollecting:
      case Stage::kWarming:
      case Stage::kSliced:
      case Stage::kAnswering: break;
    }
  }
}

void Coordinator::Renumber(Operation* op) { op->id += uint64_t{1} << kIndexBits; }

// Reads start again with the new replicas. Writes also send their deltas to the new replicas.
// Programs go to the new home once the ring rests.
void Coordinator::OnPlacementChanged(const Turn& turn) {
  RenewSoon();
  OpenAllGates(turn);
  handed_over_ = last_round_;
  for (size_t i = 0; i < operations_.size(); ++i) {
    Operation* op = operations_[i].get();
    // The program's home may now refuse it. Later programs of the slot must not overtake it.
    if (op->stage == Stage::kForwarded && !op->parked && op->peer == 0 && op->placement != 0)
      lanes_.at(op->position.slot).home = 0;
    if (op->what != What::kRound || op->stage == Stage::kFree) continue;
    op->round->settled = false;
    if (op->round->slots.size() > 1 && HasNotRun(*op)) Split(turn, op);
  }
  const size_t count = operations_.size();
  for (size_t i = 0; i < count; ++i) {
    Operation* op = operations_[i].get();
    if (IsForAnother(*op)) {
      RefuseRound(turn, op, {.status = ProgramStatus::kElsewhere, .outcome = {}});
    } else if (op->stage == Stage::kReading ||
               (op->stage == Stage::kWarming && op->what != What::kPut)) {
      Renumber(op);
      BeginReading(turn, op);
    } else if (op->stage == Stage::kCollecting) {
      AskNext(turn, op->position.slot);
    } else if (op->stage == Stage::kStoring) {
      StoreOnOthers(turn, op);
      CheckWrite(turn, op);
    } else if (op->stage == Stage::kForwarded && op->parked) {
      op->hedge_us = turn.now.mono_us;
      Schedule(*op);
    }
  }
}

void Coordinator::MarkFailed(Operation* op, NodeId node) {
  if (!HasFailed(*op, node)) op->failed.push_back(node);
}

void Coordinator::OnTimeout(const Turn& turn, Operation* op) {
  switch (op->stage) {
    case Stage::kReading:
      for (Asked& asked : op->asked) {
        if (op->read.HasReplied(asked.node) || HasFailed(*op, asked.node)) continue;
        context_->liveness.Suspect(asked.node);
        asked.lost = true;
        MarkFailed(op, asked.node);
      }
      if (!op->read.Enough()) CountBehind(op);
      CheckRead(turn, op);
      break;
    case Stage::kMinting:
      // Do not suspect a minter that refused or lost its link: it may be well by now.
      if (!HasFailed(*op, op->asked.back().node)) {
        op->version.NoteUnanswered();
        context_->liveness.Suspect(op->asked.back().node);
      }
      TryNextMinter(turn, op);
      break;
    case Stage::kStoring:
      for (size_t at = 0, count = op->asked.size(); at < count; ++at) {
        const NodeId node = op->asked[at].node;
        if (!op->write.HasStored(node) && !HasFailed(*op, node)) context_->liveness.Suspect(node);
      }
      for (size_t at = 0, count = op->asked.size(); at < count; ++at) ReplaceLate(turn, op, at);
      StoreAgain(turn, op);
      CheckWrite(turn, op);
      break;
    case Stage::kForwarded:
      context_->liveness.Suspect(op->asked.back().node);
      RenewSoon();
      Inquire(turn, op->asked.back().node, false);
      break;
    case Stage::kCollecting:
    case Stage::kWarming:
    case Stage::kSliced:
    case Stage::kAnswering:
    case Stage::kFree: break;
  }
}

void Coordinator::OnFinal(const Turn& turn, Operation* op) {
  if (op->what == What::kRound && op->round->stored && op->round->calls > 0) {
    op->round->calls = 0;
    return Settle(turn, op);
  }
  switch (op->stage) {
    case Stage::kCollecting:
    case Stage::kWarming:
    case Stage::kSliced:
    case Stage::kReading: FinishNoQuorum(turn, op, op->what == What::kPut ? 'W' : 'R'); break;
    case Stage::kMinting:
    case Stage::kStoring:
    case Stage::kAnswering: FinishNoQuorum(turn, op, 'W'); break;
    case Stage::kForwarded:
      if (op->parked) return FinishNoQuorum(turn, op, 'R');  // all have refused it
      NoteLost(turn, *op);
      FinishProgram(turn, op, 0, Unknown{});
      break;
    case Stage::kFree: break;
  }
}

// One of the operation's deadlines has passed.
void Coordinator::OnDue(const Turn& turn, Operation* op) {
  const int64_t now_us = turn.now.mono_us;
  if (op->final_us <= now_us) return OnFinal(turn, op);
  if (op->stage == Stage::kSliced) return Slices(this, turn, op).OnDue();
  if (op->timeout_us <= now_us) {
    op->timeout_us = kNever;
    Schedule(*op);
    return OnTimeout(turn, op);
  }
  const int64_t late_us = now_us - std::exchange(op->hedge_us, kNever);
  if (op->stage == Stage::kForwarded) {
    Schedule(*op);
    if (op->peer != 0 && !op->parked) {
      if (HasSilentHome(*op, now_us)) OnTimeout(turn, op);
      return;
    }
    const auto lane = lanes_.find(op->position.slot);
    if (lane != lanes_.end()) lane->second.refused = false;
    return ResumeLane(turn, op->position.slot);
  }
  if (op->what == What::kRound && op->round->stored) {
    // The clients that the round has called take too long. Its answer stops waiting for them.
    Schedule(*op);
    if (std::exchange(op->round->calls, 0) > 0) Settle(turn, op);
    return;
  }
  if (late_us <= kLateForDoubtUs) {
    const bool reads = op->stage == Stage::kReading;
    for (const Asked& asked : op->asked) {
      const bool owes = !HasFailed(*op, asked.node) && !(reads && op->read.HasReplied(asked.node));
      if (owes && asked.node != context_->self()) Doubt(turn, asked.node);
    }
  }
  op->stage == Stage::kMinting ? HedgeMint(turn, op) : HedgeRead(turn, op);
}

void Coordinator::Doubt(const Turn& turn, NodeId node) {
  const int64_t patience_us = context_->PatienceUs(node);
  switch (context_->liveness.Doubt(node, patience_us, turn.now.mono_us)) {
    case Liveness::Doubted::kPing: turn.Request(node, context_->MakePing(turn.now)); break;
    case Liveness::Doubted::kStalls: ++context_->counters.stalls; break;
    case Liveness::Doubted::kWait: break;
  }
}

// Widens a timeout once in each step, and a hedge as often as needed. Never moves final_us.
bool Coordinator::Widen(const Turn& turn, Operation* op, int64_t late_us) {
  const int64_t now_us = turn.now.mono_us;
  if (late_us < kLateUs || op->final_us <= now_us) return false;
  const int64_t until_us = now_us + std::min(late_us, context_->options.replica_timeout_ms * 1000);
  if (op->timeout_us <= now_us) {
    if (std::exchange(op->widened, true)) return false;
    op->timeout_us = until_us;
    ++context_->counters.timeouts_widened;
  }
  if (op->hedge_us <= now_us) op->hedge_us = until_us;
  Schedule(*op);
  return true;
}

int64_t Coordinator::NextDeadline() const {
  int64_t next_us = std::min({next_due_us_, renew_us_, sleepers_.NextDeadline(),
                              lost_pops_.NextDeadline(), keeper_.NextDeadline()});
  for (const Inquiry& inquiry : inquiries_) next_us = std::min(next_us, inquiry.NextDeadline());
  for (const auto& [slot, gate] : gates_) {
    for (const Called& called : gate) {
      if (!called.came) next_us = std::min(next_us, called.until_us);
    }
  }
  return next_us;
}

void Coordinator::Forgive(int64_t us) {
  for (auto& [slot, gate] : gates_) {
    for (Called& called : gate) called.until_us += us;
  }
  next_due_us_ = kNever;
  for (const auto& op : operations_) {
    if (op->stage == Stage::kFree) continue;
    op->forgiven_us += us;
    for (int64_t* deadline_us : {&op->hedge_us, &op->timeout_us, &op->final_us, &op->again_us}) {
      if (*deadline_us != kNever) *deadline_us += us;
    }
    Schedule(*op);
  }
}

void Coordinator::Tick(const Turn& turn) {
  const int64_t now_us = turn.now.mono_us;
  TickGates(turn);
  keeper_.Tick(turn);
  TickInquiries(turn);
  while (Sleeper* const due = sleepers_.TakeDue(now_us)) {
    if (due->end == WaitEnd::kNot) due->end = WaitEnd::kTimeout;
    to_try_.push_back(due->number);
  }
  if (now_us >= renew_us_) RenewTickets(turn);
  if (now_us < next_due_us_) return;
  const int64_t late_us = now_us - next_due_us_;
  next_due_us_ = kNever;
  for (size_t i = 0; i < due_us_.size(); ++i) {
    if (due_us_[i] <= now_us) {
      Operation* op = operations_[i].get();
      if (!Widen(turn, op, late_us)) OnDue(turn, op);
    }
    next_due_us_ = std::min(next_due_us_, due_us_[i]);
  }
}

}  // namespace cartwheel
