#include "cluster/programs/waiting/client_waker.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "cluster/programs/shared/round.h"
#include "commands/streams/stream_group.h"

namespace cartwheel {

bool ClientWaker::Overtakes(const Round::Entry& entry) const {
  if (entry.woken || !gates_->IsClosed(entry.slot)) return false;
  const auto is_xadd = [](const auto& command) { return command.row->name == "xadd"; };
  return !entry.OnlyInserts() && !std::ranges::all_of(entry.call.commands, is_xadd);
}

bool ClientWaker::IsAwaited(const KeyName& key) const {
  constexpr std::array kTypes{KeyType::kNone, KeyType::kList, KeyType::kSortedSet,
                              KeyType::kStream};
  return std::ranges::any_of(kTypes, [&](KeyType type) { return room_->Awaits(key, type); });
}

void ClientWaker::WakeAfterRun(const NodeStep& step, Operation* op, Round::Entry* entry) {
  if (entry->ticket.number != 0) room_->Leave(entry->ticket);
  if (entry->outcome.waiting) LetWait(step, entry);
  if (room_->empty()) return;
  Workspace& workspace = RoundOf(*op).workspace;
  const auto look = [&](Workspace::Entry* key) {
    const KeyType type = key->type();
    const bool is_stream = type == KeyType::kStream;
    // If the home wakes several consumers, only the last one must check for remaining entries.
    const bool others_follow = is_stream && entry->woken && room_->HasWoken(key->key, type);
    if (room_->Awaits(key->key, KeyType::kStream) && !others_follow) {
      *workspace.meter() = WorkMeter();  // this is not the program's work
      WakeGroups(step, key->key, is_stream ? &workspace.Read(key, ElementKind::kStream) : nullptr);
    }
    if (is_stream || type == KeyType::kNone || !room_->Awaits(key->key, type)) return;
    const size_t count = workspace.Read(key, static_cast<ElementKind>(type)).Count();
    WakeFor(step, key->key, type, count, op->id);
  };
  workspace.ForEachWritten([&](Workspace::Entry* key) {
    WakeFor(step, key->key, KeyType::kNone, SIZE_MAX, op->id);
    look(key);
  });
  if (entry->ticket.number == 0) return;
  // A woken client may have left its element in the key.
  entry->call.ForEachKey([&](const KeyName& name) {
    Workspace::Entry* const key = workspace.Find(name);
    if (key != nullptr) look(key);
  });
}

void ClientWaker::LetWait(const NodeStep& step, Round::Entry* entry) {
  const Waiting waiting = std::move(*entry->outcome.waiting);
  entry->outcome.waiting = {};
  if (!room_->HasRoomFor(waiting.keys.size())) {
    entry->outcome.reply = "-ERR too many clients wait for keys\r\n";
    return;
  }
  if (entry->since == 0) entry->since = context_->replica.TimeAbove(0, step.now.wall_ms);
  const bool moves = entry->call.commands[0].row->keys[1].first != 0;
  Ticket ticket{entry->ticket, entry->since, waiting.type, waiting.keys, moves};
  if (waiting.type == KeyType::kStream) ticket.group = GroupNamedIn(entry->call.commands[0].words);
  ticket.claims = waiting.retry_ms != 0;
  if (ticket.claims) retries_.Set(ticket.id, step.now.mono_us + int64_t{waiting.retry_ms} * 1000);
  room_->Enter(std::move(ticket));
  ProgramResponse response{.request = entry->request,
                           .status = ProgramStatus::kWaits,
                           .outcome = {},
                           .home = context_->self(),
                           .since = entry->since,
                           .timeout_ms = static_cast<uint64_t>(waiting.timeout_ms),
                           .slot = entry->slot};
  if (!waiting.words.empty()) response.outcome.reply = CallAfterWait(entry->call, waiting);
  tasks_->waits.emplace_back(entry->from, std::move(response));
  entry->answered = true;
}

// Wakes one client for each of the key's `count` elements of that type, and closes the gate.
// Clients that wait for any change (kNone) take nothing from others, so they need no gate.
void ClientWaker::WakeFor(const NodeStep& step, const KeyName& key, KeyType type, size_t count,
                          uint64_t woken_by) {
  Wake(step, room_->Wake(key, type, count), type != KeyType::kNone, woken_by);
}

// Wakes one more consumer of each group that has entries for it, and all consumers of a group that
// is gone. `stream` is nullptr if the key holds no stream.
void ClientWaker::WakeGroups(const NodeStep& step, const KeyName& key, Collection* stream) {
  for (const std::string& name : room_->WaitingGroups(key)) {
    std::optional<StreamGroup> group;
    if (stream != nullptr) group.emplace(Stream(stream), name);
    if (!group || !group->exists()) {
      Wake(step, room_->WakeGroup(key, name, SIZE_MAX), false, 0);
    } else if (group->HasNew()) {
      Wake(step, room_->WakeGroup(key, name, 1), true, 0);
    } else if (group->HasReleased()) {
      Wake(step, room_->WakeClaimer(key, name), true, 0);
    }
  }
}

// Wakes the clients of these tickets, which have the same slot. `gated`: closes the gate for them.
void ClientWaker::Wake(const NodeStep& step, const std::vector<TicketId>& tickets, bool gated,
                       uint64_t woken_by) {
  if (tickets.empty()) return;
  tasks_->to_wake.insert(tasks_->to_wake.end(), tickets.begin(), tickets.end());
  if (!gated || hand_over_->holds()) {
    for (const TicketId& ticket : tickets) room_->Leave(ticket);
    return;
  }
  const Key& key = room_->Find(tickets[0])->keys[0];
  const uint16_t slot = context_->SlotOf(key);
  Operation* const round = operations_->Find(woken_by);
  for (const TicketId& ticket : tickets) {
    const bool holds_answer = round != nullptr && room_->Find(ticket)->moves;
    const int64_t patience_us = ticket.node == context_->self() ? context_->timeouts.ReplicaUs() / 2
                                                                : context_->PatienceUs(ticket.node);
    gates_->Await(slot, ticket, holds_answer ? woken_by : 0, step.now.mono_us + patience_us);
    if (holds_answer) ++RoundOf(*round).woken_clients;
  }
}

void ClientWaker::Look(const NodeStep& step, const Key& key, bool changed, uint64_t woken_by) {
  if (changed) WakeFor(step, key, KeyType::kNone, SIZE_MAX, woken_by);
  if (!room_->Awaits(key, KeyType::kList) && !room_->Awaits(key, KeyType::kSortedSet) &&
      !room_->Awaits(key, KeyType::kStream)) {
    return;
  }
  const KeyRef ref = context_->Locate(key.db, key.bytes);
  if (context_->holds.IsHeld(ref.position)) {
    CODE_PROBE(context_, "programs/vote-delays-wake");
    if (held_.empty()) seen_releases_ = context_->holds.releases();
    held_.emplace_back(key, woken_by);
    return;
  }
  const uint16_t slot = ref.position.slot;
  StoredVersion version;
  const auto loaded =
      context_->Holds(slot, context_->self())
          ? context_->replica.Load(ref, &version)
          : context_->replica.LoadKept(ref, context_->ring->Replicas(slot), &version);
  if (!loaded) return;
  const View view = context_->ViewOf(key.db, step.now).ForClients();
  const KeyType type = TypeOf(version.object, view);
  if (type != KeyType::kStream) WakeGroups(step, key, nullptr);
  if (type == KeyType::kNone || !room_->Awaits(key, type)) return;
  // After a lost page the key is repaired, and that wakes its clients.
  (void)RunInterruptible([&] {
    Collection elements(static_cast<ElementKind>(type), view, &version.object);
    if (type == KeyType::kStream) return WakeGroups(step, key, &elements);
    WakeFor(step, key, type, elements.Count(), woken_by);
  });
}

void ClientWaker::LookAgain(const NodeStep& step) {
  for (const auto& [key, woken_by] : std::exchange(held_, {})) Look(step, key, false, woken_by);
}

void ClientWaker::TakeBack(const NodeStep& step, const TicketId& id, uint64_t woken_by) {
  if (!room_->IsWoken(id)) return;
  const std::vector<Key> keys = room_->Find(id)->keys;
  room_->Leave(id);
  for (const Key& key : keys) Look(step, key, false, woken_by);
}

void ClientWaker::Tick(const NodeStep& step) {
  while (const auto id = retries_.TakeDue(step.now.mono_us)) {
    if (room_->Find(*id) != nullptr && !room_->IsWoken(*id)) Wake(step, {*id}, false, 0);
  }
}

void ClientWaker::NoteFlushes() {
  for (const KeyType type : {KeyType::kNone, KeyType::kStream}) {
    for (Key& key : room_->AwaitedKeys(type)) context_->local_writes.AddChanged(std::move(key));
  }
}

}  // namespace cartwheel
