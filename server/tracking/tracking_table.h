// TrackingTable: which clients have read which keys. As in Redis it knows no databases. It sends
// nothing. The loop's thread only.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <set>
#include <string>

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

 private:
  absl::btree_map<std::string, Readers> readers_;
  size_t items_ = 0;
  std::string evicted_;
};

}  // namespace cartwheel
