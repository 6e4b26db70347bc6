// LayerBits: the bits of one layer of a Bloom filter, in the elements of its key. A bit is set if
// its block has it, or if one of the buffers above that block lists it. Buffers collect new bits,
// and pass them down in bulk, as in Arge's buffer tree (docs/internals/bloom.md#buffers).
//
// Grammar of names and values. An `order` has 8 bytes, the high one first:
//   block  := order(2^63 | the high half of the layer's id | number) layer:fixed64   -> 128 bytes
//   buffer := order(2^62 | the layer's id / 2^34 * 2^32 | height * 2^24 | number) layer:fixed64
//             writer:fixed64 counter:fixed64                                         -> { offset }
// Offsets rise, and count from the buffer's first bit. Each has as many bytes as the last bit of
// its span needs, the low one first. `writer` and `counter` tell the dot of the buffer's first
// write.
//
// Invariant: an event that ends a buffer's entry travels with all bits of that entry, and of all
// earlier ones under its name. So no order of deltas clears a bit.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "storage/collection/collection.h"

namespace cartwheel {

class LayerBits {
 public:
  static constexpr uint64_t kBlockBytes = 128;
  // A bound on the size of a layer's buffers.
  static constexpr uint64_t MostBufferedBytes(uint64_t bytes) { return bytes / 2 + (8 << 10); }

  LayerBits(Collection* elements, uint64_t id, uint64_t bytes);

  bool Has(uint32_t bit) const;
  // The bits must rise. Unless `may_buffer`, they go straight into the blocks.
  void Set(std::span<const uint32_t> bits, bool may_buffer);
  // Sets the layer's bits from that byte on in `out`.
  void Read(uint64_t offset, std::span<char> out) const;
  // Sets the bits that are set in `bytes`.
  void Load(uint64_t offset, std::string_view bytes);
  // The other layer must have the same size.
  void CopyTo(LayerBits* empty) const;

 private:
  using Block = std::array<uint8_t, kBlockBytes>;
  using Bits = std::vector<uint32_t>;
  // A place in the tree. Each writer has its own buffer there.
  struct Node {
    uint32_t height = 0;  // 1 is just above the blocks
    uint32_t number = 0;
  };

  Block GetBlock(uint64_t number) const;
  void PutBlock(uint64_t number, const Block& block);
  void SetInBlocks(std::span<const uint32_t> bits);

  uint32_t SpanLog(uint32_t height) const;
  Node NodeOf(uint32_t height, uint64_t bit) const;
  uint64_t FirstBit(Node node) const { return uint64_t{node.number} << SpanLog(node.height); }
  size_t OffsetBytes(uint32_t height) const { return (SpanLog(height) + 7) / 8; }
  uint64_t OrderOf(Node node) const;
  size_t Capacity(Node node) const;
  template <typename Visit>
  void ForEachBuffer(Node node, Visit visit) const;
  void AddListed(Node node, std::string_view offsets, Bits* bits) const;
  void Push(uint32_t height, std::span<const uint32_t> bits);
  void PushInto(Node node, Bits bits);

  Collection* const elements_;
  const uint64_t id_;
  const uint64_t bit_count_;
  uint32_t height_ = 0;  // of the top buffer; 0: the layer is too small for buffers
};

}  // namespace cartwheel
