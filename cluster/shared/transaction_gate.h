// TransactionGate: how a backup pauses and watches this node's transactions across slots
// (cluster/backup/cut.h). Plain data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

#include "base/clock.h"

namespace cartwheel {

struct TransactionGate {
  // --- a backup sets these
  int64_t closed_until_us = 0;  // until then this node begins none
  // Runs before this node stores its share of one.
  std::function<void(const Now&)> before_commit;

  // --- the transactions set these
  uint64_t begun = 0;    // by this node
  size_t under_way = 0;  // of those
  size_t undecided = 0;  // in which this node has a share
  bool has_heard_commit = false;
  uint32_t failed_stores = 0;  // of rounds that have won. It may wrap.
};

}  // namespace cartwheel
