// Gates lists the waiting clients that this home has called, by slot. While a slot's gate is
// closed, no other program of the slot begins, because it could take their elements. Gates keeps
// the programs of these clients until all have come. It sends nothing.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "cluster/requests/rounds/round.h"

namespace cartwheel {

// A client that was called, and its program once that has come.
struct Called {
  TicketId ticket;
  uint64_t caller = 0;  // the round that called the client; 0: a merge did
  int64_t until_us = 0;
  bool came = false;
  uint8_t r = 0;
  uint8_t w = 0;
  Round::Entry entry = {};
};
// A slot's called clients, in order.
using Gate = std::vector<Called>;

class Gates {
 public:
  bool empty() const { return gates_.empty(); }
  bool IsClosed(uint16_t slot) const { return !empty() && gates_.contains(slot); }
  // Whether the gate is closed, although it waits for no client.
  bool HaveAllCome(uint16_t slot) const;
  // The lowest slot with a closed gate. There must be one.
  uint16_t FirstClosed() const { return gates_.begin()->first; }

  // Closes the gate for this client, too.
  void Await(uint16_t slot, const TicketId& ticket, uint64_t caller, int64_t until_us);
  // If the gate waits for the program's client, takes the program and returns true.
  bool Receive(uint16_t slot, uint8_t r, uint8_t w, Round::Entry* entry);
  // If the gate waits for the client, stops that and returns Called::caller.
  std::optional<uint64_t> Strike(uint16_t slot, const TicketId& ticket);
  // The gate must be closed. Returns its clients.
  Gate Open(uint16_t slot);

  // The clients that have not come in time.
  std::vector<TicketId> Late(int64_t now_us) const;
  int64_t NextDeadline() const;  // in mono_us
  // This node was paused for `us`.
  void Forgive(int64_t us);

 private:
  std::map<uint16_t, Gate> gates_;
};

}  // namespace cartwheel
