// BloomFilter: the elements of one key as a scaling Bloom filter (docs/internals/bloom.md). It
// lasts for one command. It ignores elements that it cannot parse.
//
// Grammar of names and values. An `order` has 8 bytes, the high one first:
//   root  := order(0)                          -> id:fixed64 scales:byte expansion:fixed32 shape
//   layer := order(1) root:fixed64 site:byte level:fixed32 id:fixed64 shape  -> its count, decimal
//   shape := capacity:varint error:double bits_per_item:double bytes:varint
// commands/bloom/layer_bits.h has the elements with the bits.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "commands/bloom/layer_bits.h"
#include "storage/collection/collection.h"
#include "values/bloom.h"

namespace cartwheel {

class BloomFilter {
 public:
  // About the size of a key whose layers have this many bytes, once all its blocks are written.
  static constexpr uint64_t StoredBytes(uint64_t bytes) { return bytes + bytes / 3; }
  static constexpr uint64_t WorkToLoad(uint64_t bytes) {
    return bytes / LayerBits::kBlockBytes * kWriteElementWork;
  }

  // New layers belong to `site`.
  explicit BloomFilter(Collection* elements, std::optional<uint8_t> site = {});

  bool exists() const { return exists_; }
  // The filter must not exist, and the chain must be sound. All bits are 0.
  void Create(const BloomChain& chain);
  bool Contains(const BloomHash& hash) const;

  // --- only for a filter that exists
  enum class Added : uint8_t { kNew, kKnown, kFull, kPastBound };
  // Adds the items in their order. The results end with the first kFull.
  std::vector<Added> Add(std::span<const BloomHash> hashes, uint64_t most_stored_bytes);
  // The layers of all sites, the largest last. There is at least one.
  BloomChain Chain() const;
  uint64_t Capacity() const;
  // The bytes of the chain from an offset on.
  std::string Read(uint64_t offset, uint64_t count) const;
  // Sets the bits that are set in `bytes`, and clears none.
  void Load(uint64_t offset, std::string_view bytes);
  // Each layer keeps its site.
  void CopyTo(BloomFilter* empty) const;

 private:
  struct Root {
    uint64_t id = 0;
    bool scales = true;
    uint32_t expansion = 0;
    BloomShape first;  // of each site's first layer
  };
  struct Layer {
    uint64_t root = 0;
    uint8_t site = 0;
    uint32_t level = 0;  // its index among the layers of its site
    uint64_t id = 0;
    BloomShape shape;
    uint64_t count = 0;

    std::string Name() const;
    bool operator<(const Layer& other) const;
  };
  struct Unwritten;

  uint64_t NewId();
  void PutRoot(const Root& root);
  Layer& PutLayer(Layer layer);
  // The layer for this site's next item. nullptr if a new one would pass a bound.
  Layer* OpenLayer(uint64_t most_stored_bytes);
  LayerBits BitsOf(const Layer& layer) const { return {elements_, layer.id, layer.shape.bytes}; }
  bool Contains(const BloomHash& hash, const Unwritten& unwritten) const;
  Added AddOne(const BloomHash& hash, uint64_t most_stored_bytes, Unwritten* unwritten);
  void Write(uint64_t most_stored_bytes, Unwritten* unwritten);
  template <typename Visit>
  void ForEachLayer(uint64_t offset, uint64_t count, Visit visit) const;

  Collection* const elements_;
  const uint8_t site_;
  bool exists_ = false;
  Root root_;                  // the newest entry
  std::vector<Layer> layers_;  // of all the root's entries, sorted; their shapes are sound
};

}  // namespace cartwheel
