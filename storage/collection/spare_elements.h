// SpareElements: the memory of small collections that nobody uses any more. A small collection is
// decoded for each command on it. With a spare, that only copies its blocks, and allocates nothing.
// One thread.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "base/boxed.h"
#include "storage/collection/elements.h"

namespace cartwheel {

class SpareElements {
 public:
  static constexpr size_t kMost = 64;  // of at most about 8 KiB each

  // The owner is done with these elements. They may stay with it, or be absent.
  void Keep(Boxed<Elements>* elements) {
    if (*elements && spares_.size() < kMost && (*elements)->Recycle())
      spares_.push_back(std::move(*elements));
  }
  // Elements for DecodeIntact, or nothing.
  Boxed<Elements> Take() {
    if (spares_.empty()) return {};
    Boxed<Elements> spare = std::move(spares_.back());
    spares_.pop_back();
    return spare;
  }

 private:
  std::vector<Boxed<Elements>> spares_;
};

}  // namespace cartwheel
