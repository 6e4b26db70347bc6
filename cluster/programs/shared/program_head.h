// ProgramHead is all that travels with a program's call: from its coordinator, through a node that
// passes it on, into a round of its home, and into an inquiry. Each of them copies it as a whole.
#pragma once

#include <cstdint>

#include "cluster/api/types.h"

namespace cartwheel {

struct ProgramHead {
  NodeId from = 0;       // the node that gets the answer; this one for its own clients
  uint64_t request = 0;  // the id under which `from` expects the answer
  uint16_t slot = 0;
  uint8_t r = 0;
  uint8_t w = 0;
  uint8_t passed = 0;      // nodes that passed the program on, or were skipped
  bool when_full = false;  // no node has room, and this program needs none
  TicketId ticket = {};    // if its client may wait
  uint64_t since = 0;      // since when the client has waited; 0: not yet
  uint64_t name = 0;       // ProgramRequest::name; 0: it needs no witnesses
  int64_t sent_us = 0;     // when it got that name, or earlier
  uint64_t placement = 0;  // ProgramRequest::placement

  bool may_wait() const { return ticket.number != 0; }
};

}  // namespace cartwheel
