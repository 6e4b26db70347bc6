// Gates lists the clients that this home has woken, by slot. While a slot's gate is closed, no
// other program of the slot begins, because it could take their elements. Gates keeps the programs
// of the woken clients until all have arrived. It sends nothing. waiting_room.h defines the terms.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/programs/shared/round.h"

namespace cartwheel {

// A woken client, and its program once that has arrived.
struct WokenClient {
  TicketId ticket;
  uint64_t woken_by = 0;  // the round whose answer waits for this client; 0: none
  int64_t until_us = 0;
  bool came = false;  // the program has arrived
  Round::Entry entry = {};
};
// A slot's woken clients, in order.
using Gate = std::vector<WokenClient>;

class Gates {
 public:
  bool empty() const { return gates_.empty(); }
  bool IsClosed(uint16_t slot) const { return !empty() && gates_.contains(slot); }
  // Whether the gate is still closed, although the programs of all its clients have arrived.
  bool HaveAllCome(uint16_t slot) const;
  // The lowest slot with a closed gate. There must be one.
  uint16_t FirstClosed() const { return gates_.begin()->first; }

  // Closes the gate, if it is open, and adds the client to those that it waits for.
  void Await(uint16_t slot, const TicketId& ticket, uint64_t woken_by, int64_t until_us);
  // If the gate waits for the program's client, takes the program and returns true.
  bool Receive(Round::Entry* entry);
  // If the gate waits for the client's program, removes the client and returns its `woken_by`.
  std::optional<uint64_t> Strike(uint16_t slot, const TicketId& ticket);
  // The gate must be closed. Returns its clients.
  Gate Open(uint16_t slot);

  // The clients whose programs have not arrived in time.
  std::vector<std::pair<uint16_t, TicketId>> Late(int64_t now_us) const;
  int64_t NextDeadline() const;  // in mono_us
  // This node was paused for `us`. Moves all deadlines by that time.
  void Forgive(int64_t us);

 private:
  std::map<uint16_t, Gate> gates_;
};

}  // namespace cartwheel
