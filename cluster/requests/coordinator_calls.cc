// Coordinator, as the home of clients that wait for keys (docs/architecture.md, "Waiting"). The
// home calls a client when a key may have something for it. It runs that client's program first.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "cluster/requests/coordinator.h"
#include "commands/streams/stream_group.h"
#include "storage/collection/collection.h"

namespace cartwheel {

// Whether the program could take elements for which the home has just called other clients.
bool Coordinator::Overtakes(const Round::Entry& entry) const {
  if (gates_.empty() || entry.called || !gates_.contains(entry.slot)) return false;
  const auto is_xadd = [](const auto& command) { return command.row->name == "xadd"; };
  return !entry.OnlyInserts() && !std::ranges::all_of(entry.call.commands, is_xadd);
}

// The program has run. Its client may wait from now on, and others may have something to take.
void Coordinator::NoteRun(const Turn& turn, Operation* op, Round::Entry* entry) {
  if (entry->ticket.number != 0) room_.Leave(entry->ticket);
  if (entry->outcome.waiting) LetWait(turn, entry);
  if (room_.empty()) return;
  Workspace& workspace = op->round->workspace;
  const auto look = [&](Workspace::Entry* key) {
    const KeyType type = key->type();
    const bool is_stream = type == KeyType::kStream;
    // Of several called consumers, only the last one must see whether entries are left.
    const bool others_follow = is_stream && entry->called && room_.HasCalled(key->key, type);
    if (room_.Awaits(key->key, KeyType::kStream) && !others_follow) {
      *workspace.meter() = WorkMeter();  // this is not the program's work
      CallGroups(turn, key->key, is_stream ? &workspace.Read(key, ElementKind::kStream) : nullptr);
    }
    if (is_stream || type == KeyType::kNone || !room_.Awaits(key->key, type)) return;
    const size_t count = workspace.Read(key, static_cast<ElementKind>(type)).Count();
    CallFor(turn, key->key, type, count, op->id);
  };
  workspace.ForEachWritten([&](Workspace::Entry* key) {
    CallFor(turn, key->key, KeyType::kNone, SIZE_MAX, op->id);
    look(key);
  });
  if (entry->ticket.number == 0) return;
  // A called client may have left its element in the key.
  entry->call.ForEachKey([&](const KeyName& name) {
    Workspace::Entry* const key = workspace.Find(name);
    if (key != nullptr) look(key);
  });
}

void Coordinator::LetWait(const Turn& turn, Round::Entry* entry) {
  const Waiting waiting = std::move(*entry->outcome.waiting);
  entry->outcome.waiting = {};
  if (!room_.HasRoomFor(waiting.keys.size())) {
    entry->outcome.reply = "-ERR too many clients wait for keys\r\n";
    return;
  }
  if (entry->since == 0) entry->since = context_->replica.TimeAbove(0, turn.now.wall_ms);
  const bool moves = entry->call.commands[0].row->keys[1].first != 0;
  Ticket ticket{entry->ticket, entry->since, waiting.type, waiting.keys, moves};
  if (waiting.type == KeyType::kStream) ticket.group = GroupNamedIn(entry->call.commands[0].words);
  room_.Enter(std::move(ticket));
  ProgramResponse response{.request = entry->request,
                           .status = ProgramStatus::kWaits,
                           .outcome = {},
                           .home = context_->self(),
                           .since = entry->since,
                           .timeout_ms = static_cast<uint64_t>(waiting.timeout_ms)};
  if (!waiting.words.empty()) response.outcome.reply = CallAfterWait(entry->call, waiting);
  waits_.emplace_back(entry->from, std::move(response));
  entry->answered = true;
}

// Calls one client for each of the key's `count` elements of that type. Other programs of the slot
// wait until these clients have come. Clients that wait for any change (kNone) take nothing from
// others, so no program waits for them.
void Coordinator::CallFor(const Turn& turn, const KeyName& key, KeyType type, size_t count,
                          uint64_t caller) {
  Summon(turn, room_.Call(key, type, count), type != KeyType::kNone, caller);
}

// Calls one more consumer of each group that has new entries, and all consumers of a group that is
// gone. `stream` is nullptr if the key holds no stream.
void Coordinator::CallGroups(const Turn& turn, const KeyName& key, Collection* stream) {
  for (const std::string& name : room_.WaitingGroups(key)) {
    std::optional<StreamGroup> group;
    if (stream != nullptr) group.emplace(Stream(stream), name);
    if (!group || !group->exists()) {
      Summon(turn, room_.CallGroup(key, name, SIZE_MAX), false, 0);
    } else if (group->HasNew()) {
      Summon(turn, room_.CallGroup(key, name, 1), true, 0);
    }
  }
}

// Sends the calls for tickets of one slot. `gated`: other programs wait for these clients.
void Coordinator::Summon(const Turn& turn, const std::vector<TicketId>& tickets, bool gated,
                         uint64_t caller) {
  if (tickets.empty()) return;
  to_call_.insert(to_call_.end(), tickets.begin(), tickets.end());
  if (!gated || holds_) {
    for (const TicketId& ticket : tickets) room_.Leave(ticket);
    return;
  }
  const Key& key = room_.Find(tickets[0])->keys[0];
  Gate& gate = gates_[context_->Locate(key.db, key.bytes).position.slot];
  Operation* const round = Find(caller);
  for (const TicketId& ticket : tickets) {
    const bool holds_answer = round != nullptr && room_.Find(ticket)->moves;
    const int64_t patience_us = ticket.node == context_->self() ? context_->ReplicaTimeoutUs() / 2
                                                                : context_->PatienceUs(ticket.node);
    gate.push_back({.ticket = ticket,
                    .caller = holds_answer ? caller : 0,
                    .until_us = turn.now.mono_us + patience_us});
    if (holds_answer) ++round->round->calls;
  }
}

// Calls the clients that the stored key can serve. `changed`: the key may have changed since the
// last look.
void Coordinator::Look(const Turn& turn, const Key& key, bool changed, uint64_t caller) {
  if (changed) CallFor(turn, key, KeyType::kNone, SIZE_MAX, caller);
  if (!room_.Awaits(key, KeyType::kList) && !room_.Awaits(key, KeyType::kSortedSet) &&
      !room_.Awaits(key, KeyType::kStream)) {
    return;
  }
  const KeyRef ref = context_->Locate(key.db, key.bytes);
  const uint16_t slot = ref.position.slot;
  StoredVersion version;
  const auto loaded =
      context_->Holds(slot, context_->self())
          ? context_->replica.Load(ref, &version)
          : context_->replica.LoadKept(ref, context_->ring->Replicas(slot), &version);
  if (!loaded) return;
  const View view = context_->ViewOf(key.db, turn.now);
  const KeyType type = TypeOf(version.object, view);
  if (type != KeyType::kStream) CallGroups(turn, key, nullptr);
  if (type == KeyType::kNone || !room_.Awaits(key, type)) return;
  Collection elements(static_cast<ElementKind>(type), view, &version.object);
  if (type == KeyType::kStream) return CallGroups(turn, key, &elements);
  CallFor(turn, key, type, elements.Count(), caller);
}

void Coordinator::NoteFlushes() {
  for (const KeyType type : {KeyType::kNone, KeyType::kStream}) {
    for (Key& key : room_.AwaitedKeys(type)) context_->local_writes.AddChanged(std::move(key));
  }
}

// Returns true if the program belongs to a called client. It then waits at the gate for the others.
bool Coordinator::ComesToCall(const Turn& turn, uint16_t slot, uint8_t r, uint8_t w,
                              Round::Entry* entry) {
  const auto gate = gates_.find(slot);
  if (gate == gates_.end()) return false;
  for (Called& called : gate->second) {
    if (called.came || called.ticket != entry->ticket) continue;
    called.came = true;
    called.r = r;
    called.w = w;
    called.entry = std::move(*entry);
    called.entry.called = true;
    called.entry.caller = called.caller;
    OpenIfAllCame(turn, slot);
    return true;
  }
  return false;
}

void Coordinator::OpenIfAllCame(const Turn& turn, uint16_t slot) {
  const auto gate = gates_.find(slot);
  if (gate == gates_.end()) return;
  const bool all = std::all_of(gate->second.begin(), gate->second.end(),
                               [](const Called& called) { return called.came; });
  if (all) OpenGate(turn, slot);
}

// The programs of the called clients run in the order of the calls, and then all others.
void Coordinator::OpenGate(const Turn& turn, uint16_t slot) {
  const auto found = gates_.find(slot);
  Gate gate = std::move(found->second);
  gates_.erase(found);
  uint64_t last = 0;
  for (Called& called : gate) {
    if (!called.came) continue;
    Operation* op = Find(last);
    if (op == nullptr || op->r != called.r || op->w != called.w ||
        op->round->entries.size() >= kMostInRound) {
      Line& line = lines_[slot];
      const auto next =
          std::find_if(line.rounds.begin(), line.rounds.end(), [&](const Operation* round) {
            return round->stage == Stage::kCollecting && !round->round->goes_first;
          });
      const auto place = static_cast<size_t>(next - line.rounds.begin());
      op = AddRound(turn, slot, called.r, called.w);
      op->round->goes_first = true;
      EnterLine(&lines_[slot], place, slot, op);
      last = op->id;
    }
    Join(turn, op, slot, std::move(called.entry));
  }
  AskNext(turn, slot);
}

// The client no longer waits. If it was called, the home calls the next client instead.
void Coordinator::GiveUp(const Turn& turn, const TicketId& id) {
  const Ticket* const ticket = room_.Find(id);
  if (ticket == nullptr) return;
  if (!room_.IsCalled(id)) return room_.Leave(id);
  const Key& key = ticket->keys[0];
  const uint16_t slot = context_->Locate(key.db, key.bytes).position.slot;
  const auto gate = gates_.find(slot);
  if (gate == gates_.end()) return;
  const auto called = std::find_if(gate->second.begin(), gate->second.end(),
                                   [&](const Called& other) { return other.ticket == id; });
  // Its program is here, and is about to run.
  if (called == gate->second.end() || called->came) return;
  const uint64_t caller = called->caller;
  gate->second.erase(called);
  TakeBack(turn, id, caller);
  served_.push_back(caller);
  OpenIfAllCame(turn, slot);
}

// The called client has taken nothing, so the home offers its keys to other clients.
void Coordinator::TakeBack(const Turn& turn, const TicketId& id, uint64_t caller) {
  if (!room_.IsCalled(id)) return;
  const std::vector<Key> keys = room_.Find(id)->keys;
  room_.Leave(id);
  for (const Key& key : keys) Look(turn, key, false, caller);
}

// The program is refused: it has not run, or its outcome is unknown.
void Coordinator::Dismiss(const Round::Entry& entry) {
  if (!entry.called) return;
  served_.push_back(entry.caller);
  dismissed_.push_back(entry.ticket);
}

// The node ignored a call, or is unreachable. If it is alive, it renews its tickets.
void Coordinator::LoseTickets(const Turn& turn, NodeId node) {
  const std::vector<TicketId> tickets = room_.TicketsOf(node);
  for (const TicketId& id : tickets) {
    if (!room_.IsCalled(id)) room_.Leave(id);
  }
  for (const TicketId& id : tickets) GiveUp(turn, id);
  if (!tickets.empty() && context_->liveness.IsAlive(node)) {
    turn.Request(node, TicketCall{.epoch = context_->epoch()});
  }
}

// For each entry of `callers`, one client that this round called is served or no longer waits.
void Coordinator::EndCalls(const Turn& turn, const std::vector<uint64_t>& callers) {
  for (const uint64_t caller : callers) {
    Operation* const op = Find(caller);
    if (op == nullptr || op->what != What::kRound || op->round->calls == 0) continue;
    if (--op->round->calls > 0 || !op->round->stored) continue;
    op->hedge_us = kNever;
    Schedule(*op);
    Settle(turn, op);
  }
}

void Coordinator::TickGates(const Turn& turn) {
  std::vector<TicketId> late;
  for (const auto& [slot, gate] : gates_) {
    for (const Called& called : gate) {
      if (!called.came && called.until_us <= turn.now.mono_us) late.push_back(called.ticket);
    }
  }
  for (const TicketId& id : late) {
    id.node == context_->self() ? GiveUp(turn, id) : LoseTickets(turn, id.node);
  }
}

// The slots may have other homes now, where the clients will ask for new tickets.
void Coordinator::OpenAllGates(const Turn& turn) {
  while (!gates_.empty()) {
    for (const Called& called : gates_.begin()->second) {
      if (called.came) continue;
      room_.Leave(called.ticket);
      served_.push_back(called.caller);
    }
    OpenGate(turn, gates_.begin()->first);
  }
}

void Coordinator::OnTicketReturn(const Turn& turn, NodeId from, const TicketReturn& ticket) {
  GiveUp(turn, {from, ticket.ticket});
}

void Coordinator::OnTicketsRequest(const Turn& turn, NodeId from, const TicketsRequest& request) {
  if (!request.listed) {
    const bool same = room_.SumOf(from) == request.sum;
    return turn.Respond(from, TicketsResponse{.same = same, .missing = {}});
  }
  std::vector<uint64_t> listed;
  Reader in(request.tickets);
  while (in.ok() && !in.done()) listed.push_back(in.Varint());
  if (!in.ok()) {
    ++context_->counters.messages_bad;
    return;
  }
  std::sort(listed.begin(), listed.end());
  for (const TicketId& id : room_.TicketsOf(from)) {
    if (!std::binary_search(listed.begin(), listed.end(), id.number)) GiveUp(turn, id);
  }
  std::string missing;
  for (const uint64_t number : listed) {
    if (room_.Find({from, number}) == nullptr) PutVarint(&missing, number);
  }
  turn.Respond(from, TicketsResponse{.same = true, .missing = missing});
}

}  // namespace cartwheel
