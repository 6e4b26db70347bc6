// TrackingTable: which clients have read which keys. As in Redis it knows no databases. It sends
// nothing. The loop's thread only.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace cartwheel {

class TrackingTable {
 public:
  using Readers = absl::InlinedVector<uint64_t, 2>;  // client ids, sorted

  // Readers that are not among `clients` any more may be dropped from the key.
  void Add(const std::string& key, uint64_t reader, const std::set<uint64_t>& clients);
  // Forgets the key.
  Readers Take(const std::string& key);
  // Cycles through the keys. At least one must exist.
  std::string NextToEvict();

  size_t keys() const { return readers_.size(); }
  size_t items() const { return items_; }  // pairs of key and reader
  size_t bytes() const { return key_bytes_ + items_ * sizeof(uint64_t); }

 private:
  static constexpr size_t kEntryBytes = 96;  // beside the key's own

  // A search compares hashes, which lie in the tree's nodes. A hash table would stall as it grows.
  using Name = std::pair<uint64_t, std::string>;
  using NameView = std::pair<uint64_t, std::string_view>;
  struct ByHash {
    using is_transparent = void;  // NOLINT(readability-identifier-naming)
    bool operator()(const NameView& a, const NameView& b) const { return a < b; }
  };

  absl::btree_map<Name, Readers, ByHash> readers_;
  size_t items_ = 0;
  size_t key_bytes_ = 0;
  Name evicted_;
};

}  // namespace cartwheel
