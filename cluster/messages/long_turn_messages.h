// The messages by which a node announces a long turn (cluster/links/long_turns.h). They are
// data messages, as those of cluster/messages/messages.h.
#pragma once

#include <cstdint>

#include "cluster/messages/frame.h"

namespace cartwheel {

struct LongTurnNotice {
  static constexpr uint8_t kType = 208;
  uint64_t epoch = 0;
  uint64_t run = 0;          // of the sender's process
  uint64_t number = 0;       // within a run, it rises with each change of the allowance
  int64_t allowance_us = 0;  // the sender may be silent for this long; 0 withdraws the notice
};

struct LongTurnHeard {
  static constexpr uint8_t kType = 209;
  uint64_t number = 0;  // the notice's
};

}  // namespace cartwheel
