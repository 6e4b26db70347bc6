// Gate: the waiting clients that a home has called for one slot. Plain data of the Coordinator
// (coordinator_calls.cc).
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/requests/round.h"

namespace cartwheel {

// A client that was called, and its program once that has come.
struct Called {
  TicketId ticket;
  uint64_t caller = 0;  // the round that has called it; 0: a merge
  int64_t until_us = 0;
  bool came = false;
  uint8_t r = 0;
  uint8_t w = 0;
  Round::Entry entry = {};
};
// A slot's called clients, in order. Until all have come, no other program of the slot begins: it
// would take what they were called for.
using Gate = std::vector<Called>;

}  // namespace cartwheel
