#include "commands/bloom/filter.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <tuple>

#include "base/check.h"
#include "base/coding.h"
#include "base/decimal.h"
#include "base/hash.h"
#include "commands/bloom/whole.h"

namespace cartwheel {
namespace {

constexpr std::string_view kLayerOrder{"\0\0\0\0\0\0\0\1", sizeof(uint64_t)};
constexpr uint64_t kBloomBlockBits = 8 * BloomFilter::kBlockBytes;
// Stands in for the shape of a root that is malformed.
constexpr BloomShape kLeastBloomShape = {1, 0.25, 3, 8};

// The number is part of the order, because a search compares orders fastest.
class BloomBlockName {
 public:
  BloomBlockName(uint64_t layer, uint64_t number)
      : words_{__builtin_bswap64(uint64_t{1} << 63 | layer >> 32 << 32 | number), layer} {}
  std::string_view view() const { return {reinterpret_cast<const char*>(words_), sizeof(words_)}; }

 private:
  uint64_t words_[2];
};

void PutBloomShape(const BloomShape& shape, std::string* out) {
  PutVarint(out, shape.capacity);
  PutFixed64(out, std::bit_cast<uint64_t>(shape.error));
  PutFixed64(out, std::bit_cast<uint64_t>(shape.bits_per_item));
  PutVarint(out, shape.bytes);
}

BloomShape ReadBloomShape(Reader* in) {
  const BloomShape shape{in->Varint(), std::bit_cast<double>(in->Fixed64()),
                         std::bit_cast<double>(in->Fixed64()), in->Varint()};
  if (!shape.IsSound()) in->Fail();
  return shape;
}

}  // namespace

std::string BloomFilter::Layer::Name() const {
  std::string name(kLayerOrder);
  PutFixed64(&name, root);
  name.push_back(static_cast<char>(site));
  PutFixed32(&name, level);
  PutFixed64(&name, id);
  PutBloomShape(shape, &name);
  return name;
}

bool BloomFilter::Layer::operator<(const Layer& other) const {
  return std::tie(shape.capacity, level, site, id) <
         std::tie(other.shape.capacity, other.level, other.site, other.id);
}

BloomFilter::BloomFilter(Collection* elements, std::optional<uint8_t> site)
    : elements_(elements), site_(site.value_or(0)) {
  absl::InlinedVector<uint64_t, 2> roots;
  for (const Entry& entry : elements_->VersionsOf(kRootName)) {
    Reader in(entry.value);
    const Root root{in.Fixed64(), in.Byte() != 0, in.Fixed32(), ReadBloomShape(&in)};
    if (roots.empty()) root_ = in.done() ? root : Root{root.id, true, 2, kLeastBloomShape};
    roots.push_back(root.id);
  }
  exists_ = !roots.empty();
  if (!exists_) return;
  for (auto at = elements_->AtIdentifier(kLayerOrder); !at.AtEnd(); at.Next()) {
    Reader in(at.name());
    if (in.Raw(kLayerOrder.size()) != kLayerOrder) break;
    Layer layer{in.Fixed64(), in.Byte(), in.Fixed32(), in.Fixed64(), ReadBloomShape(&in)};
    if (!in.done() || std::ranges::count(roots, layer.root) == 0) continue;
    layer.count = std::min(ParseUnsigned(at.value()).value_or(0), kMostBloomItems);
    layers_.push_back(layer);
  }
  std::sort(layers_.begin(), layers_.end());
}

uint64_t BloomFilter::NewId() {
  const auto [dot, time] = elements_->NextEvent();
  const uint64_t words[] = {dot.actor.node, dot.actor.birth, dot.counter, time};
  return Hash64({reinterpret_cast<const char*>(words), sizeof(words)});
}

// A second write of the root would end the entries of other sides, and hide their layers.
void BloomFilter::PutRoot(const Root& root) {
  CHECK(!exists_);
  exists_ = true;
  root_ = root;
  root_.id = NewId();
  std::string value;
  PutFixed64(&value, root_.id);
  value.push_back(root_.scales ? '\1' : '\0');
  PutFixed32(&value, root_.expansion);
  PutBloomShape(root_.first, &value);
  elements_->Put(kRootName, value);
}

BloomFilter::Layer& BloomFilter::PutLayer(Layer layer) {
  CHECK(exists_ && layer.shape.IsSound());
  layer.root = root_.id;
  layer.id = NewId();
  elements_->Put(layer.Name(), std::to_string(layer.count));
  return *layers_.insert(std::upper_bound(layers_.begin(), layers_.end(), layer), layer);
}

void BloomFilter::Create(const BloomChain& chain) {
  CHECK(chain.IsSound());
  const BloomShape& first = (chain.scales ? chain.layers.front() : chain.layers.back()).shape;
  PutRoot({0, chain.scales, static_cast<uint32_t>(chain.expansion), first});
  uint32_t level = 0;
  for (const auto& [shape, count] : chain.layers) {
    PutLayer({.site = site_, .level = level++, .shape = shape, .count = count});
  }
}

BloomFilter::Block BloomFilter::GetBlock(const Layer& layer, uint64_t number) const {
  Block block{};
  const BloomBlockName name(layer.id, number);
  for (const Entry& entry : elements_->VersionsOf(name.view())) {
    if (entry.value.size() != kBlockBytes) continue;
    for (size_t at = 0; at < kBlockBytes; ++at) block[at] |= static_cast<uint8_t>(entry.value[at]);
  }
  return block;
}

void BloomFilter::PutBlock(const Layer& layer, uint64_t number, const Block& block) {
  elements_->Put(BloomBlockName(layer.id, number).view(),
                 {reinterpret_cast<const char*>(block.data()), block.size()});
}

bool BloomFilter::Contains(const BloomHash& hash) const {
  return std::any_of(layers_.rbegin(), layers_.rend(), [&](const Layer& layer) {
    for (uint32_t index = layer.shape.hashes(); index-- > 0;) {
      const uint64_t bit = hash.Bit(index, layer.shape);
      const Block block = GetBlock(layer, bit / kBloomBlockBits);
      if ((block[bit / 8 % kBlockBytes] >> bit % 8 & 1) == 0) return false;
    }
    return true;
  });
}

BloomFilter::Layer* BloomFilter::OpenLayer(uint64_t most_stored_bytes) {
  Layer* last = nullptr;
  uint64_t bytes = 0;
  for (Layer& layer : layers_) {
    bytes += layer.shape.bytes;
    if (layer.site == site_) last = &layer;
  }
  if (last != nullptr && last->count < last->shape.capacity) return last;
  std::optional<BloomShape> shape = root_.first;
  if (last != nullptr && root_.scales) {
    const auto factor = std::clamp<uint64_t>(root_.expansion, 1, kMostBloomExpansion);
    shape = BloomShape::For(last->shape.capacity * factor, last->shape.error / 2);
  }
  if (!shape || layers_.size() >= kMostBloomLayers) return nullptr;
  bytes += shape->bytes;
  if (bytes > kMostBloomBytes || StoredBytes(bytes) > most_stored_bytes) return nullptr;
  return &PutLayer(
      {.site = site_, .level = last != nullptr ? last->level + 1 : 0, .shape = *shape});
}

BloomFilter::Added BloomFilter::Add(const BloomHash& hash, uint64_t most_stored_bytes) {
  if (Contains(hash)) return Added::kKnown;
  if (!root_.scales && Chain().Items() >= Capacity()) return Added::kFull;
  Layer* const layer = OpenLayer(most_stored_bytes);
  if (layer == nullptr) return Added::kPastBound;
  absl::InlinedVector<uint64_t, 32> bits(layer->shape.hashes());
  for (uint32_t index = 0; index < bits.size(); ++index)
    bits[index] = hash.Bit(index, layer->shape);
  std::sort(bits.begin(), bits.end());
  // It writes unchanged blocks too: a replica may get this add before the one that set their bits.
  for (size_t index = 0; index < bits.size();) {
    const uint64_t number = bits[index] / kBloomBlockBits;
    Block block = GetBlock(*layer, number);
    for (; index < bits.size() && bits[index] / kBloomBlockBits == number; ++index) {
      block[bits[index] / 8 % kBlockBytes] |= 1U << bits[index] % 8;
    }
    PutBlock(*layer, number, block);
  }
  elements_->PutSum(layer->Name(), std::to_string(++layer->count), AmountOf(1));
  return Added::kNew;
}

BloomChain BloomFilter::Chain() const {
  BloomChain chain{root_.scales, root_.expansion};
  for (const Layer& layer : layers_) chain.layers.push_back({layer.shape, layer.count});
  if (layers_.empty()) chain.layers.push_back({root_.first});
  return chain;
}

uint64_t BloomFilter::Capacity() const {
  if (!root_.scales || layers_.empty()) return root_.first.capacity;
  uint64_t capacity = 0;
  for (const Layer& layer : layers_) capacity += layer.shape.capacity;
  return capacity;
}

// Calls visit(layer, offset in the layer, bytes before, size) for the range's part in each block.
template <typename Visit>
void BloomFilter::ForEachBlock(uint64_t offset, uint64_t count, Visit visit) const {
  uint64_t done = 0;
  for (const Layer& layer : layers_) {
    while (offset < layer.shape.bytes && done < count) {
      const uint64_t size =
          std::min({kBlockBytes - offset % kBlockBytes, layer.shape.bytes - offset, count - done});
      visit(layer, offset, done, size);
      offset += size;
      done += size;
    }
    if (done == count) return;
    offset -= layer.shape.bytes;
  }
}

std::string BloomFilter::Read(uint64_t offset, uint64_t count) const {
  std::string bytes(count, '\0');
  ForEachBlock(offset, count, [&](const Layer& layer, uint64_t at, uint64_t done, uint64_t size) {
    std::memcpy(&bytes[done], GetBlock(layer, at / kBlockBytes).data() + at % kBlockBytes, size);
  });
  return bytes;
}

void BloomFilter::Load(uint64_t offset, std::string_view bytes) {
  if (layers_.empty()) PutLayer({.site = site_, .shape = root_.first});
  const auto load = [&](const Layer& layer, uint64_t at, uint64_t done, uint64_t size) {
    Block block = GetBlock(layer, at / kBlockBytes);
    for (size_t index = 0; index < size; ++index) {
      block[at % kBlockBytes + index] |= static_cast<uint8_t>(bytes[done + index]);
    }
    if (block != Block{}) PutBlock(layer, at / kBlockBytes, block);
  };
  ForEachBlock(offset, bytes.size(), load);
}

// It visits only stored blocks, so a large filter with few items is cheap to copy.
void BloomFilter::CopyTo(BloomFilter* empty) const {
  empty->PutRoot(root_);
  for (const Layer& layer : layers_) {
    const Layer& copy = empty->PutLayer(layer);
    const BloomBlockName first(layer.id, 0);
    for (auto at = elements_->AtIdentifier(first.view()); !at.AtEnd(); at.Next()) {
      if (!at.name().starts_with(first.view().substr(0, sizeof(uint32_t)))) break;
      const uint64_t number = at.hash() & UINT32_MAX;
      empty->PutBlock(copy, number, GetBlock(layer, number));
    }
  }
}

void CopyBloom(Collection* from, Collection* empty) {
  const BloomFilter original(from);
  BloomFilter copy(empty);
  if (original.exists()) original.CopyTo(&copy);
}

}  // namespace cartwheel
