// TopKeys finds the heaviest keys of an endless stream, in bounded memory. It is Space-Saving
// (Metwally, Agrawal and El Abbadi 2005), applied to small buckets so that a step needs no heap. A
// key stays listed if it has over a quarter of the weight of its bucket. The loop's thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

class TopKeys {
 public:
  static constexpr size_t kBuckets = 512;
  static constexpr size_t kWays = 4;
  // Of a longer key, only the beginning is kept.
  static constexpr size_t kMostNameBytes = 1024;

  struct Entry {
    uint32_t db = 0;
    std::string_view name;  // valid until the next Add
    size_t cut_bytes = 0;   // that the name lacks
    uint64_t weight = 0;    // since the key was last admitted, so never more than the true one
  };

  // `hash` stands for the database and the key.
  [[gnu::always_inline]] void Add(uint64_t hash, uint32_t db, std::string_view key,
                                  uint64_t weight) {
    Bucket& bucket = buckets_[hash % kBuckets];
#pragma GCC unroll 4
    for (size_t way = 0; way < kWays; ++way) {
      if (bucket.hashes[way] != hash) continue;
      bucket.weights[way] += weight;
      return;
    }
    Admit(hash, db, key, weight);
  }
  // In no order.
  std::vector<Entry> Entries() const;

 private:
  // One line of the CPU's cache.
  struct alignas(64) Bucket {
    std::array<uint64_t, kWays> hashes{};
    std::array<uint64_t, kWays> weights{};
  };
  struct Tenant {
    uint64_t inherited = 0;  // the part of its weight that earlier keys have left
    uint32_t db = 0;
    size_t bytes = 0;  // of the whole key
    // It begins with the key, and never shrinks. A usual key needs no allocation.
    std::string room = std::string(64, '\0');
  };

  void Admit(uint64_t hash, uint32_t db, std::string_view key, uint64_t weight);

  std::vector<Bucket> buckets_{kBuckets};
  std::vector<Tenant> tenants_{kBuckets * kWays};
};

}  // namespace cartwheel
