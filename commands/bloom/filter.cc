#include "commands/bloom/filter.h"

#include <absl/container/flat_hash_set.h>
#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <bit>
#include <tuple>

#include "base/check.h"
#include "base/coding.h"
#include "base/decimal.h"
#include "base/hash.h"
#include "commands/bloom/whole.h"

namespace cartwheel {
namespace {

constexpr std::string_view kLayerOrder{"\0\0\0\0\0\0\0\1", sizeof(uint64_t)};
// A command sorts and writes its bits in pieces, because it cannot pause within a sort.
constexpr size_t kMostUnwrittenBits = 16384;
// Stands in for the shape of a root that is malformed.
constexpr BloomShape kLeastBloomShape = {1, 0.25, 3, 8};

uint32_t BloomBit(const BloomHash& hash, uint32_t index, const BloomShape& shape) {
  static_assert(8 * kMostBloomBytes - 1 <= UINT32_MAX);
  return static_cast<uint32_t>(hash.Bit(index, shape));
}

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

// The new items of one layer that a command has yet to write. Its count includes them.
struct BloomFilter::Unwritten {
  Layer* layer = nullptr;
  int64_t items = 0;
  std::vector<uint32_t> bits = {};
  absl::flat_hash_set<uint32_t> known = {};  // the same bits
};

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

bool BloomFilter::Contains(const BloomHash& hash) const { return Contains(hash, {}); }

bool BloomFilter::Contains(const BloomHash& hash, const Unwritten& unwritten) const {
  return std::any_of(layers_.rbegin(), layers_.rend(), [&](const Layer& layer) {
    const LayerBits bits = BitsOf(layer);
    for (uint32_t index = layer.shape.hashes(); index-- > 0;) {
      const uint32_t bit = BloomBit(hash, index, layer.shape);
      if (!(&layer == unwritten.layer && unwritten.known.contains(bit)) && !bits.Has(bit))
        return false;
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

void BloomFilter::Write(uint64_t most_stored_bytes, Unwritten* unwritten) {
  const Layer* const layer = unwritten->layer;
  if (layer == nullptr) return;
  // Buffers must not take the room that the blocks may need.
  uint64_t bytes = 0;
  for (const Layer& one : layers_)
    bytes += StoredBytes(one.shape.bytes) + LayerBits::MostBufferedBytes(one.shape.bytes);
  std::sort(unwritten->bits.begin(), unwritten->bits.end());
  BitsOf(*layer).Set(unwritten->bits, bytes <= most_stored_bytes);
  elements_->PutSum(layer->Name(), std::to_string(layer->count), AmountOf(unwritten->items));
  *unwritten = {};
}

BloomFilter::Added BloomFilter::AddOne(const BloomHash& hash, uint64_t most_stored_bytes,
                                       Unwritten* unwritten) {
  if (Contains(hash, *unwritten)) return Added::kKnown;
  if (!root_.scales && Chain().Items() >= Capacity()) return Added::kFull;
  if (unwritten->layer == nullptr) unwritten->layer = OpenLayer(most_stored_bytes);
  Layer* const layer = unwritten->layer;
  if (layer == nullptr) return Added::kPastBound;
  for (uint32_t index = layer->shape.hashes(); index-- > 0;) {
    const uint32_t bit = BloomBit(hash, index, layer->shape);
    if (unwritten->known.insert(bit).second) unwritten->bits.push_back(bit);
  }
  ++unwritten->items;
  if (++layer->count == layer->shape.capacity || unwritten->bits.size() >= kMostUnwrittenBits)
    Write(most_stored_bytes, unwritten);
  return Added::kNew;
}

std::vector<BloomFilter::Added> BloomFilter::Add(std::span<const BloomHash> hashes,
                                                 uint64_t most_stored_bytes) {
  std::vector<Added> results;
  Unwritten unwritten;
  for (const BloomHash& hash : hashes) {
    results.push_back(AddOne(hash, most_stored_bytes, &unwritten));
    if (results.back() == Added::kFull) break;
  }
  Write(most_stored_bytes, &unwritten);
  return results;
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

// Calls visit(bits, offset in the layer, bytes before, size) for the range's part in each layer.
template <typename Visit>
void BloomFilter::ForEachLayer(uint64_t offset, uint64_t count, Visit visit) const {
  uint64_t done = 0;
  for (const Layer& layer : layers_) {
    if (offset < layer.shape.bytes && done < count) {
      const uint64_t size = std::min(layer.shape.bytes - offset, count - done);
      visit(BitsOf(layer), offset, done, size);
      done += size;
    }
    offset -= std::min(offset, layer.shape.bytes);
  }
}

std::string BloomFilter::Read(uint64_t offset, uint64_t count) const {
  std::string bytes(count, '\0');
  ForEachLayer(offset, count, [&](LayerBits bits, uint64_t at, uint64_t done, uint64_t size) {
    bits.Read(at, std::span(bytes).subspan(done, size));
  });
  return bytes;
}

void BloomFilter::Load(uint64_t offset, std::string_view bytes) {
  if (layers_.empty()) PutLayer({.site = site_, .shape = root_.first});
  const auto load = [&](LayerBits bits, uint64_t at, uint64_t done, uint64_t size) {
    bits.Load(at, bytes.substr(done, size));
  };
  ForEachLayer(offset, bytes.size(), load);
}

void BloomFilter::CopyTo(BloomFilter* empty) const {
  empty->PutRoot(root_);
  for (const Layer& layer : layers_) {
    LayerBits copy = empty->BitsOf(empty->PutLayer(layer));
    BitsOf(layer).CopyTo(&copy);
  }
}

void CopyBloom(Collection* from, Collection* empty) {
  const BloomFilter original(from);
  BloomFilter copy(empty);
  if (original.exists()) original.CopyTo(&copy);
}

}  // namespace cartwheel
