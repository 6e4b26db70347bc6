#include "commands/bloom/layer_bits.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"

namespace cartwheel {
namespace {

// These three are part of the format.
constexpr uint64_t kMostUnbufferedBytes = 4 * LayerBits::kBlockBytes;
constexpr uint32_t kLowestSpanLog = 16;  // a lowest buffer is for 64 blocks
constexpr uint32_t kFanOutLog = 4;

constexpr uint64_t kBloomBlockBits = 8 * LayerBits::kBlockBytes;
// The mean capacities of buffers. Each command rewrites the top one, so that is short.
constexpr uint64_t kTopBufferBits = 64;
constexpr uint64_t kBufferedBitsPerBlock = 16;
constexpr uint64_t kMostBufferBits = 1024;

// The name of a block, or the start of a buffer's name. The number is part of the order, because a
// search compares orders fastest.
class BloomPlace {
 public:
  BloomPlace(uint64_t order, uint64_t layer) : words_{__builtin_bswap64(order), layer} {}
  std::string_view view() const { return {reinterpret_cast<const char*>(words_), sizeof(words_)}; }

 private:
  uint64_t words_[2];
};

uint64_t BloomBlockOrder(uint64_t layer, uint64_t number) {
  return uint64_t{1} << 63 | layer >> 32 << 32 | number;
}

uint32_t BufferOffsetAt(std::string_view offsets, size_t width, size_t index) {
  uint32_t offset = 0;
  for (size_t at = width; at-- > 0;)
    offset = offset << 8 | static_cast<uint8_t>(offsets[index * width + at]);
  return offset;
}

bool BufferLists(std::string_view offsets, size_t width, uint64_t offset) {
  size_t from = 0;
  size_t left = offsets.size() / width;
  if (left == 0) return false;
  for (; left > 1; left -= left / 2)
    from += BufferOffsetAt(offsets, width, from + left / 2) <= offset ? left / 2 : 0;
  return BufferOffsetAt(offsets, width, from) == offset;
}

// Calls visit(block, offset in it, bytes before, size) for the range's part in each block.
template <typename Visit>
void ForEachBloomBlock(uint64_t offset, uint64_t count, Visit visit) {
  constexpr uint64_t kBytes = LayerBits::kBlockBytes;
  for (uint64_t done = 0; done < count;) {
    const uint64_t at = offset + done;
    const uint64_t size = std::min(kBytes - at % kBytes, count - done);
    visit(at / kBytes, at % kBytes, done, size);
    done += size;
  }
}

}  // namespace

LayerBits::LayerBits(Collection* elements, uint64_t id, uint64_t bytes)
    : elements_(elements), id_(id), bit_count_(8 * bytes) {
  if (bytes <= kMostUnbufferedBytes) return;
  // The two highest buffers both span the whole layer.
  height_ = 2;
  for (uint32_t log = kLowestSpanLog; bit_count_ > uint64_t{1} << log; log += kFanOutLog) ++height_;
}

// --- blocks

LayerBits::Block LayerBits::GetBlock(uint64_t number) const {
  Block block{};
  const BloomPlace name(BloomBlockOrder(id_, number), id_);
  for (const Entry& entry : elements_->VersionsOf(name.view())) {
    if (entry.value.size() != kBlockBytes) continue;
    for (size_t at = 0; at < kBlockBytes; ++at) block[at] |= static_cast<uint8_t>(entry.value[at]);
  }
  return block;
}

void LayerBits::PutBlock(uint64_t number, const Block& block) {
  elements_->Put(BloomPlace(BloomBlockOrder(id_, number), id_).view(),
                 {reinterpret_cast<const char*>(block.data()), block.size()});
}

// It writes unchanged blocks too: a replica may get this write before the one that set their bits.
void LayerBits::SetInBlocks(std::span<const uint32_t> bits) {
  for (size_t index = 0; index < bits.size();) {
    const uint64_t number = bits[index] / kBloomBlockBits;
    Block block = GetBlock(number);
    for (; index < bits.size() && bits[index] / kBloomBlockBits == number; ++index)
      block[bits[index] / 8 % kBlockBytes] |= 1U << bits[index] % 8;
    PutBlock(number, block);
  }
}

// --- buffers

uint32_t LayerBits::SpanLog(uint32_t height) const {
  return kLowestSpanLog + kFanOutLog * (std::min(height, height_ - 1) - 1);
}

LayerBits::Node LayerBits::NodeOf(uint32_t height, uint64_t bit) const {
  return {height, static_cast<uint32_t>(bit >> SpanLog(height))};
}

uint64_t LayerBits::OrderOf(Node node) const {
  return uint64_t{1} << 62 | id_ >> 34 << 32 | uint64_t{node.height} << 24 | node.number;
}

// Hashes fill all buffers at one pace. With equal capacities, one add would flush them all.
size_t LayerBits::Capacity(Node node) const {
  if (node.height == height_) return kTopBufferBits;
  const uint64_t blocks = (bit_count_ - FirstBit(node)) / kBloomBlockBits + 1;
  const uint64_t mean = std::min(kMostBufferBits, kBufferedBitsPerBlock * blocks);
  return mean / 2 + Hash64(BloomPlace(OrderOf(node), id_).view()) % mean;
}

// Calls visit(name, offsets). Only one actor writes a name, so a buffer has one entry.
template <typename Visit>
void LayerBits::ForEachBuffer(Node node, Visit visit) const {
  const uint64_t order = OrderOf(node);
  const BloomPlace place(order, id_);
  for (auto at = elements_->AtIdentifier(place.view()); !at.AtEnd() && at.hash() == order;
       at.Next()) {
    const std::string_view name = at.name();
    if (name.starts_with(place.view())) visit(name, at.value());
  }
}

// `bits` rise, before and after. It leaves out the offsets that break the grammar.
void LayerBits::AddListed(Node node, std::string_view offsets, Bits* bits) const {
  const size_t width = OffsetBytes(node.height);
  const uint64_t first = FirstBit(node);
  const uint64_t end = std::min(bit_count_, FirstBit({node.height, node.number + 1}));
  Bits all;
  all.reserve(bits->size() + offsets.size() / width);
  auto known = bits->begin();
  for (size_t index = 0; index < offsets.size() / width; ++index) {
    const uint64_t bit = first + BufferOffsetAt(offsets, width, index);
    if (bit >= end) continue;
    for (; known != bits->end() && *known <= bit; ++known) all.push_back(*known);
    if (all.empty() || all.back() < bit) all.push_back(static_cast<uint32_t>(bit));
  }
  all.insert(all.end(), known, bits->end());
  *bits = std::move(all);
}

void LayerBits::Push(uint32_t height, std::span<const uint32_t> bits) {
  if (height == 0) return SetInBlocks(bits);
  for (auto from = bits.begin(); from != bits.end();) {
    const Node node = NodeOf(height, *from);
    const auto to = std::lower_bound(from, bits.end(), FirstBit({height, node.number + 1}));
    PushInto(node, Bits(from, to));
    from = to;
  }
}

// A flushed buffer's name is never used again. A later write under it could overtake the flush, and
// would end the old entry at a replica that lacks the flushed bits.
void LayerBits::PushInto(Node node, Bits bits) {
  const Dot dot = elements_->NextEvent().first;
  const uint64_t actor[] = {dot.actor.node, dot.actor.birth};
  std::string own(BloomPlace(OrderOf(node), id_).view());
  PutFixed64(&own, Hash64({reinterpret_cast<const char*>(actor), sizeof(actor)}));
  const size_t own_bytes = own.size();
  PutFixed64(&own, dot.counter);
  absl::InlinedVector<std::string, 1> names;
  ForEachBuffer(node, [&](std::string_view name, std::string_view offsets) {
    AddListed(node, offsets, &bits);
    names.emplace_back(name);
    if (name.compare(0, own_bytes, own, 0, own_bytes) == 0) own = name;
  });
  const bool flushes = bits.size() > Capacity(node);
  if (flushes) {
    Push(node.height - 1, bits);
  } else {
    const size_t width = OffsetBytes(node.height);
    const uint64_t first = FirstBit(node);
    std::string offsets(bits.size() * width, '\0');
    char* out = offsets.data();
    for (const uint32_t bit : bits) {
      for (size_t at = 0; at < width; ++at) *out++ = static_cast<char>((bit - first) >> 8 * at);
    }
    elements_->Put(own, offsets);
  }
  for (const std::string& name : names) {
    if (flushes || name != own) elements_->Remove(name);
  }
}

// --- both

bool LayerBits::Has(uint32_t bit) const {
  bool is_set = (GetBlock(bit / kBloomBlockBits)[bit / 8 % kBlockBytes] >> bit % 8 & 1) != 0;
  for (uint32_t height = 1; height <= height_ && !is_set; ++height) {
    const Node node = NodeOf(height, bit);
    ForEachBuffer(node, [&](std::string_view, std::string_view offsets) {
      is_set = is_set || BufferLists(offsets, OffsetBytes(height), bit - FirstBit(node));
    });
  }
  return is_set;
}

void LayerBits::Set(std::span<const uint32_t> bits, bool may_buffer) {
  Push(may_buffer ? height_ : 0, bits);
}

void LayerBits::Read(uint64_t offset, std::span<char> out) const {
  const auto read = [&](uint64_t number, uint64_t at, uint64_t done, uint64_t size) {
    std::copy_n(GetBlock(number).begin() + at, size, &out[done]);
  };
  ForEachBloomBlock(offset, out.size(), read);
  const uint64_t end = offset + out.size();
  for (uint32_t height = 1; height <= height_; ++height) {
    for (Node node = NodeOf(height, 8 * offset); FirstBit(node) < 8 * end; ++node.number) {
      Bits bits;
      ForEachBuffer(node, [&](std::string_view, std::string_view offsets) {
        AddListed(node, offsets, &bits);
      });
      for (const uint32_t bit : bits) {
        if (bit / 8 < offset || bit / 8 >= end) continue;
        char& byte = out[bit / 8 - offset];
        byte = static_cast<char>(byte | 1 << bit % 8);
      }
    }
  }
}

void LayerBits::Load(uint64_t offset, std::string_view bytes) {
  const auto load = [&](uint64_t number, uint64_t at, uint64_t done, uint64_t size) {
    Block block = GetBlock(number);
    for (size_t index = 0; index < size; ++index)
      block[at + index] |= static_cast<uint8_t>(bytes[done + index]);
    if (block != Block{}) PutBlock(number, block);
  };
  ForEachBloomBlock(offset, bytes.size(), load);
}

// It visits only stored elements, so a large filter with few items is cheap to copy.
void LayerBits::CopyTo(LayerBits* empty) const {
  const auto for_each_number = [this](uint64_t first, uint64_t count, const auto& visit) {
    for (auto at = elements_->AtIdentifier(BloomPlace(first, id_).view());
         !at.AtEnd() && at.hash() - first < count; at.Next())
      visit(static_cast<uint32_t>(at.hash() - first));
  };
  for_each_number(BloomBlockOrder(id_, 0), (bit_count_ - 1) / kBloomBlockBits + 1,
                  [&](uint32_t number) { empty->PutBlock(number, GetBlock(number)); });
  for (uint32_t height = 1; height <= height_; ++height) {
    const uint64_t count = NodeOf(height, bit_count_ - 1).number + 1;
    for_each_number(OrderOf({height, 0}), count, [&](uint32_t number) {
      Bits bits;
      ForEachBuffer({height, number}, [&](std::string_view, std::string_view offsets) {
        AddListed({height, number}, offsets, &bits);
      });
      empty->Push(height, bits);
    });
  }
}

}  // namespace cartwheel
