// Gate: the waiting clients that a home has called for one slot. Plain data of the Coordinator
// (coordinator_calls.cc).
#pragma once

#include <cstdint>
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
// A slot's called clients, in order. No other program of the slot begins until all have come,
// because it could take their elements.
using Gate = std::vector<Called>;

}  // namespace cartwheel
