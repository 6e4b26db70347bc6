// Summoner decides which waiting clients this home calls (docs/architecture.md, "Waiting"). It
// gives a ticket to each program that finds nothing. When a key may have something, it calls
// clients and closes the slot's gate for them. The calls leave through WaitTasks.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/context/node_context.h"
#include "cluster/requests/home/hand_over.h"
#include "cluster/requests/operations/operation_table.h"
#include "cluster/requests/waiting/gates.h"
#include "cluster/requests/waiting/wait_tasks.h"
#include "cluster/requests/waiting/waiting_room.h"
#include "storage/collection/collection.h"

namespace cartwheel {

class Summoner {
 public:
  Summoner(NodeContext* context, OperationTable* operations, const HandOver* hand_over,
           WaitingRoom* room, Gates* gates, WaitTasks* tasks)
      : context_(context),
        operations_(operations),
        hand_over_(hand_over),
        room_(room),
        gates_(gates),
        tasks_(tasks) {}

  // Whether the program could take elements for which the home has just called other clients.
  bool Overtakes(const Round::Entry& entry) const;
  // The program has run. Its client may wait from now on, and others may have something to take.
  void NoteRun(const NodeStep& step, Operation* op, Round::Entry* entry) {
    if (entry->ticket.number != 0 || !room_->empty()) CallAfterRun(step, op, entry);
  }
  // Calls the clients that the stored key can serve. `changed`: the key may have changed since the
  // last look. `caller` is the round whose answer waits for them, or 0.
  void Look(const NodeStep& step, const Key& key, bool changed, uint64_t caller);
  // The called client has taken nothing, so the home offers its keys to other clients.
  void TakeBack(const NodeStep& step, const TicketId& id, uint64_t caller);
  // Keys may have been flushed, so clients that wait for any change of a key must look again.
  void NoteFlushes();

 private:
  void CallAfterRun(const NodeStep& step, Operation* op, Round::Entry* entry);
  void LetWait(const NodeStep& step, Round::Entry* entry);
  void CallFor(const NodeStep& step, const KeyName& key, KeyType type, size_t count,
               uint64_t caller);
  void CallGroups(const NodeStep& step, const KeyName& key, Collection* stream);
  void Summon(const NodeStep& step, const std::vector<TicketId>& tickets, bool gated,
              uint64_t caller);

  NodeContext* context_;
  OperationTable* operations_;
  const HandOver* hand_over_;
  WaitingRoom* room_;
  Gates* gates_;
  WaitTasks* tasks_;
};

}  // namespace cartwheel
