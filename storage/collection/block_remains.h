// BlockRemains: large collections that an engine needs no more. Freeing ten million elements at
// once would hold the loop, so it frees them a little in each turn.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "storage/collection/elements.h"

namespace cartwheel {

class BlockRemains {
 public:
  bool empty() const { return roots_.empty() && shelves_.empty(); }
  // Does nothing for a small collection. No later version may grow from these elements.
  void Add(const Elements& elements);
  // Takes about half a millisecond.
  void FreeSome();

 private:
  // A root waits for the copies that programs still have. Otherwise the last of those would free
  // all at once.
  std::deque<std::shared_ptr<BlockNode>> roots_;
  std::vector<std::shared_ptr<BlockNode>> shelves_;
};

}  // namespace cartwheel
