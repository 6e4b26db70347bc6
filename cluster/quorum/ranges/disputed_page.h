// DisputedPage: a page of SCAN with keys whose type the replicas' pages leave open (listed_key.h).
// It reads those keys from R replicas, as EXISTS does, which also repairs them (Dynamo, section 5).
// It reads one at a time, because each may be large. The loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

struct DisputedPage {
  uint64_t client = 0;
  uint32_t db = 0;
  uint8_t r = 0;
  bool conflicts = false;  // a key stays only if it is in conflict
  int64_t late_us = 0;     // from then on, the page ends before its next disputed key
  uint64_t after = 0;      // Answer::after
  ScanAnswer page;
  std::vector<size_t> disputed;     // ascending indices into page.keys
  size_t settled = 0;               // how many of those have been read
  KeyQuestions::Pending read = {};  // of the next one, once it is asked for

  // Takes the answer of the read, and asks for the next. Returns true once it has answered the
  // client.
  bool Advance(NodeContext* context, const NodeStep& step);
};

}  // namespace cartwheel
