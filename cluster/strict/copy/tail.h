// Tail: the last batches of a copy, in memory. A follower that is not far behind gets them, and
// need not copy.
#pragma once

#include <deque>

#include "base/rope.h"
#include "cluster/messages/strict_messages.h"

namespace cartwheel::strict {

class Tail {
 public:
  struct Batch {
    Serial previous;
    Serial serial;
    Rope bytes;
    uint64_t bytes_before = 0;  // of all batches that were ever added
  };

  void Add(const Serial& previous, const Serial& serial, Rope bytes) {
    constexpr size_t kOverhead = 2 * sizeof(Batch);
    const size_t size = bytes.size() + kOverhead;
    batches_.push_back({previous, serial, std::move(bytes), all_bytes_});
    all_bytes_ += size;
  }
  void Clear() { batches_.clear(); }

  // Drops the batches up to `needless`. Drops those up to `chosen` while the rest is too large.
  void Trim(uint64_t needless, const Serial& chosen, uint64_t most_bytes) {
    while (!batches_.empty() && batches_.front().serial <= chosen) {
      const bool is_long =
          batches_.size() > 1 && all_bytes_ - batches_[1].bytes_before > most_bytes;
      if (!is_long && batches_.front().serial.number > needless) return;
      batches_.pop_front();
    }
  }

  // The batch that follows exactly this serial, or nullptr.
  const Batch* After(const Serial& serial) const {
    if (batches_.empty() || serial.empty()) return nullptr;
    const uint64_t index = serial.number - batches_.front().previous.number;
    return index < batches_.size() && batches_[index].previous == serial ? &batches_[index]
                                                                         : nullptr;
  }
  uint64_t BytesAfter(const Serial& serial) const {
    const Batch* const next = After(serial);
    return next != nullptr ? all_bytes_ - next->bytes_before : 0;
  }

 private:
  std::deque<Batch> batches_;
  uint64_t all_bytes_ = 0;
};

}  // namespace cartwheel::strict
