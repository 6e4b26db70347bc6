// LinearTable: a hash table that grows and shrinks by one bucket at a time (Litwin's linear
// hashing), so that no change pauses the thread. It does not own its items. They have the members
// `hash` and `next_in_bucket`.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace cartwheel {

template <typename Item>
class LinearTable {
 public:
  size_t bucket_count() const { return buckets_.size(); }

  template <typename IsIt>
  Item* Find(uint32_t hash, IsIt is_it) const {
    Item* item = buckets_[BucketOf(hash)];
    while (item != nullptr && (item->hash != hash || !is_it(*item))) item = item->next_in_bucket;
    return item;
  }

  void Add(Item* item) {
    item->next_in_bucket = nullptr;
    AddChain(item);
    for (++size_; buckets_.size() < 2 * size_;) {
      const size_t split = buckets_.size() - std::bit_floor(buckets_.size());
      buckets_.push_back(nullptr);
      AddChain(std::exchange(buckets_[split], nullptr));
    }
  }

  void Remove(Item* item) {
    Item** link = &buckets_[BucketOf(item->hash)];
    while (*link != item) link = &(*link)->next_in_bucket;
    *link = item->next_in_bucket;
    for (--size_; buckets_.size() > 3 * size_ + 1;) {
      Item* const chain = buckets_.back();
      buckets_.pop_back();
      AddChain(chain);
    }
  }

 private:
  size_t BucketOf(uint32_t hash) const {
    const size_t half = std::bit_floor(buckets_.size());
    const size_t bucket = hash & (2 * half - 1);
    return bucket < buckets_.size() ? bucket : bucket - half;
  }

  void AddChain(Item* item) {
    while (item != nullptr) {
      Item* const next = item->next_in_bucket;
      item->next_in_bucket = std::exchange(buckets_[BucketOf(item->hash)], item);
      item = next;
    }
  }

  std::deque<Item*> buckets_ = {nullptr};
  size_t size_ = 0;
};

}  // namespace cartwheel
