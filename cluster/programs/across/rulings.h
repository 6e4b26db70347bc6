// Rulings: what this node has said or heard about the ends of recent transactions. A judge keeps
// the first word that it hears. One "commit" decides, and so do two "aborts". It is in memory only.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <utility>

namespace cartwheel {

class Rulings {
 public:
  struct Ruling {
    bool commits = false;
    bool is_final = false;
    bool has_share = false;      // this node has begun to store one
    uint32_t failed_stores = 0;  // TransactionGate's count before that
  };

  // The pointer and the reference last until the next Keep.
  Ruling* Find(uint64_t transaction) {
    for (Half* const half : {&newer_, &older_}) {
      if (const auto found = half->find(transaction); found != half->end()) return &found->second;
    }
    return nullptr;
  }
  // Returns the earlier ruling, if there is one.
  Ruling& Keep(uint64_t transaction, const Ruling& ruling, int64_t now_us) {
    if (Ruling* const earlier = Find(transaction)) return *earlier;
    if (newer_.size() == kMostInHalf) {
      older_.swap(newer_);
      newer_.clear();
      older_us_ = std::exchange(newer_us_, now_us);
    }
    return newer_[transaction] = ruling;
  }
  // Whether it has dropped no ruling since that time.
  bool RemembersSince(int64_t mono_us) const { return older_us_ <= mono_us; }

 private:
  using Half = absl::flat_hash_map<uint64_t, Ruling>;
  static constexpr size_t kMostInHalf = 28'000;

  Half older_;
  Half newer_;
  int64_t older_us_ = INT64_MIN;  // when each half began
  int64_t newer_us_ = INT64_MIN;
};

}  // namespace cartwheel
