// ClientWaker decides which waiting clients this home wakes. It gives a ticket to each blocking
// program that finds nothing. When a key may have elements, it wakes clients and closes the slot's
// gate. It sends nothing itself: it fills WaitTasks. waiting_room.h defines the terms.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/programs/shared/hand_over.h"
#include "cluster/programs/waiting/gates.h"
#include "cluster/programs/waiting/wait_tasks.h"
#include "cluster/programs/waiting/waiting_room.h"
#include "cluster/quorum/operations/operation_table.h"
#include "cluster/shared/alarms.h"
#include "cluster/shared/node_context.h"
#include "storage/collection/collection.h"

namespace cartwheel {

class ClientWaker {
 public:
  ClientWaker(NodeContext* context, OperationTable* operations, const HandOver* hand_over,
              WaitingRoom* room, Gates* gates, WaitTasks* tasks)
      : context_(context),
        operations_(operations),
        hand_over_(hand_over),
        room_(room),
        gates_(gates),
        tasks_(tasks) {}

  // Whether the program could take elements for which the home has just woken other clients.
  bool Overtakes(const Round::Entry& entry) const;
  // Whether no client waits here, and none is woken.
  bool IsIdle() const { return room_->empty() && gates_->empty(); }
  // Whether a command on the key could wake a client, or overtake a woken one.
  bool HasStakeIn(uint16_t slot, const KeyName& key) const {
    return !IsIdle() && (gates_->IsClosed(slot) || IsAwaited(key));
  }
  // The program has run. If it must wait, gives its client a ticket. Then wakes the clients that
  // the program's keys can now serve.
  void NoteRun(const NodeStep& step, Operation* op, Round::Entry* entry) {
    if (entry->ticket.number != 0 || !room_->empty()) WakeAfterRun(step, op, entry);
  }
  // Wakes the clients that the stored key can serve. `changed`: the key may have changed, so
  // clients that wait for any change are woken, too. `woken_by`: see WokenClient::woken_by.
  void Look(const NodeStep& step, const Key& key, bool changed, uint64_t woken_by);
  // While peers vote, the store lacks the round's writes. So Look waits for the key's hold to end.
  bool MayLookAgain() const {
    return !held_.empty() && context_->holds.releases() != seen_releases_;
  }
  void LookAgain(const NodeStep& step);
  // The woken client has taken nothing. Removes its ticket, and wakes other clients for its keys.
  void TakeBack(const NodeStep& step, const TicketId& id, uint64_t woken_by);
  // Keys may have been flushed. Lists the keys for Look if clients wait for any change, or for a
  // stream.
  void NoteFlushes();
  // Wakes the clients whose Waiting::retry_ms have passed.
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return retries_.NextDeadline(); }

 private:
  bool IsAwaited(const KeyName& key) const;
  void WakeAfterRun(const NodeStep& step, Operation* op, Round::Entry* entry);
  void LetWait(const NodeStep& step, Round::Entry* entry);
  void WakeFor(const NodeStep& step, const KeyName& key, KeyType type, size_t count,
               uint64_t woken_by);
  void WakeGroups(const NodeStep& step, const KeyName& key, Collection* stream);
  void Wake(const NodeStep& step, const std::vector<TicketId>& tickets, bool gated,
            uint64_t woken_by);

  NodeContext* context_;
  OperationTable* operations_;
  const HandOver* hand_over_;
  WaitingRoom* room_;
  Gates* gates_;
  WaitTasks* tasks_;
  Alarms<TicketId> retries_;
  std::vector<std::pair<Key, uint64_t>> held_;  // with `woken_by`
  uint64_t seen_releases_ = 0;
};

}  // namespace cartwheel
