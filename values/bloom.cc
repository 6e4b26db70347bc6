#include "values/bloom.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "base/coding.h"
#include "values/murmur.h"

namespace cartwheel {
namespace {

// More digits would give other sizes than RedisBloom's.
constexpr double kLogOfTwo = 0.693147180559945;
constexpr double kSquaredLogOfTwo = 0.480453013918201;
constexpr double kMostBitsPerItem = 1550;  // for the least positive double as the error
constexpr uint64_t kBloomSeed = 0xc6a4a7935bd1e995;

}  // namespace

std::optional<BloomShape> BloomShape::For(uint64_t capacity, double error) {
  if (!(error > 0 && error < 1) || capacity > kMostBloomItems) return std::nullopt;
  const double each = -std::log(error) / kSquaredLogOfTwo;
  const auto bits = static_cast<uint64_t>(static_cast<double>(capacity) * each);
  const BloomShape shape{capacity, error, each, (std::max<uint64_t>(bits, 1) + 63) / 64 * 8};
  return shape.IsSound() ? std::optional(shape) : std::nullopt;
}

bool BloomShape::IsSound() const {
  return capacity > 0 && capacity <= kMostBloomItems && error > 0 && error < 1 &&
         bits_per_item > 0 && bits_per_item <= kMostBitsPerItem && bytes > 0 &&
         bytes <= kMostBloomBytes;
}

uint32_t BloomShape::hashes() const {
  return static_cast<uint32_t>(std::ceil(kLogOfTwo * bits_per_item));
}

BloomHash::BloomHash(std::string_view item)
    : first_(Murmur64(item, kBloomSeed)), step_(Murmur64(item, first_)) {}

uint64_t BloomChain::Items() const {
  uint64_t items = 0;
  for (const Layer& layer : layers) items += layer.count;
  return items;
}

uint64_t BloomChain::Bytes() const {
  uint64_t bytes = 0;
  for (const Layer& layer : layers) bytes += layer.shape.bytes;
  return bytes;
}

bool BloomChain::IsSound() const {
  uint64_t capacity = 0;
  for (const auto& [shape, count] : layers) {
    if (!shape.IsSound() || count > kMostBloomItems || shape.capacity < capacity) return false;
    capacity = shape.capacity;
  }
  return !layers.empty() && layers.size() <= kMostLoadedBloomLayers &&
         Bytes() <= kMostLoadedBloomBytes && expansion <= UINT32_MAX;
}

std::string EncodeBloomHead(const BloomChain& chain) {
  std::string head;
  PutFixed64(&head, chain.Items());
  PutFixed32(&head, static_cast<uint32_t>(chain.layers.size()));
  PutFixed32(&head, chain.options());
  PutFixed32(&head, static_cast<uint32_t>(chain.expansion));
  for (const auto& [shape, count] : chain.layers) {
    PutFixed64(&head, shape.bytes);
    PutFixed64(&head, 8 * shape.bytes);
    PutFixed64(&head, count);
    PutFixed64(&head, std::bit_cast<uint64_t>(shape.error));
    PutFixed64(&head, std::bit_cast<uint64_t>(shape.bits_per_item));
    PutFixed32(&head, shape.hashes());
    PutFixed64(&head, shape.capacity);
    head.push_back(0);
  }
  return head;
}

// It passes over the fields that follow from others. The comparison at the end checks them.
std::optional<BloomChain> DecodeBloomHead(std::string_view head) {
  Reader in(head);
  in.Fixed64();
  in.Fixed32();
  BloomChain chain{.scales = in.Fixed32() == kScalingBloom, .expansion = in.Fixed32()};
  while (!in.rest().empty() && chain.layers.size() < kMostLoadedBloomLayers) {
    auto& [shape, count] = chain.layers.emplace_back();
    shape.bytes = in.Fixed64();
    in.Fixed64();
    count = in.Fixed64();
    shape.error = std::bit_cast<double>(in.Fixed64());
    shape.bits_per_item = std::bit_cast<double>(in.Fixed64());
    in.Fixed32();
    shape.capacity = in.Fixed64();
    in.Byte();
  }
  if (!chain.IsSound() || EncodeBloomHead(chain) != head) return std::nullopt;
  return chain;
}

}  // namespace cartwheel
