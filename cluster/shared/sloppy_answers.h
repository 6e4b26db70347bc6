// SloppyAnswers collects a cache's answers to sloppy writes and programs. *Sloppy* means that the
// quorum needed a fallback, or that the write took too long (CacheOp::IsOverdue). HeldAnswers takes
// the answers at the end of the step (cluster/cache/held_answers.h).
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/api/client_op.h"

namespace cartwheel {

struct SloppyAnswer {
  uint16_t slot = 0;
  uint8_t w = 0;  // while this many replicas have leases, one of them may lack the write
  int64_t since_us = 0;
  Answer answer = {};
};

class SloppyAnswers {
 public:
  // Returns an empty answer to fill.
  Answer& Add(uint16_t slot, uint8_t w, int64_t now_us) {
    return answers_.emplace_back(SloppyAnswer{slot, w, now_us}).answer;
  }
  bool empty() const { return answers_.empty(); }
  std::vector<SloppyAnswer> Take() { return std::exchange(answers_, {}); }

 private:
  std::vector<SloppyAnswer> answers_;
};

}  // namespace cartwheel
