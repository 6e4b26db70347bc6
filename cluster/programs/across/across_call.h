// AcrossCall: one client's transaction across slots at its coordinator, through all its tries. It
// is plain data.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>

#include "cluster/api/client_op.h"
#include "cluster/shared/known_ring.h"
#include "commands/call_parts.h"

namespace cartwheel {

struct AcrossCall {
  uint64_t client = 0;
  CallParts split;
  absl::InlinedVector<uint32_t, 2> databases = {};
  uint64_t layout_epoch = 0;  // in which the slots hold
  uint8_t r = 0;
  uint8_t w = 0;
  bool decides = false;  // so it must not run without isolation
  bool only_reads = false;
  bool needs_room = false;
  uint64_t hold = 0;  // these two are as in ProgramCall
  bool only_holds = false;
  size_t weight = 0;  // TurnWork::Weight
  int64_t began_us = 0;
  int64_t final_us = 0;

  // What its earlier tries have shown:
  bool may_merge = false;  // with other clients' calls
  bool is_apart = false;   // these two are as in PrepareRequest
  bool when_full = false;
  uint8_t refusals = 0;
  NodeList full = {};
  int64_t resume_us = 0;
  int64_t wasted_percent = 0;  // sums, for each try that got kAgain, the used share of its time
};

}  // namespace cartwheel
