// The arithmetic of scaling Bloom filters (Almeida et al., "Scalable Bloom Filters", 2007), with
// the same bits as RedisBloom. A filter is a chain of layers. Pure functions.
//
// Grammar of a chain's head, the first reply of BF.SCANDUMP:
//   head  := count:fixed64 layers:fixed32 options:fixed32 expansion:fixed32 { layer }
//   layer := bytes:fixed64 bits:fixed64 count:fixed64 error:double bits_per_item:double
//            hashes:fixed32 capacity:fixed64 0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budgets.h"

namespace cartwheel {

// A filter grows up to this bound, and to kMostBloomBytes.
inline constexpr uint64_t kMostBloomLayers = 1024;
// Each site may reach them during a network partition, and the merged filter's dump must load.
inline constexpr uint64_t kMostLoadedBloomBytes = 8 * kMostBloomBytes;
inline constexpr uint64_t kMostLoadedBloomLayers = 8 * kMostBloomLayers;
// Of a layer's count and capacity. Their sums and products then cannot overflow.
inline constexpr uint64_t kMostBloomItems = uint64_t{1} << 40;
// Of the arguments for a new filter.
inline constexpr int64_t kMostBloomCapacity = int64_t{1} << 30;
inline constexpr int64_t kMostBloomExpansion = 32768;
inline constexpr double kMostBloomError = 0.25;

// RedisBloom's options for 64-bit hashes, and sizes that need not be powers of two.
inline constexpr uint32_t kScalingBloom = 5;
inline constexpr uint32_t kFixedBloom = 13;

inline constexpr std::string_view kFullBloomError = "ERR non scaling filter is full";

struct BloomShape {
  uint64_t capacity = 0;
  double error = 0;
  double bits_per_item = 0;
  uint64_t bytes = 0;

  // Nothing if such a layer would pass a bound.
  static std::optional<BloomShape> For(uint64_t capacity, double error);
  bool IsSound() const;
  // How many bits an item sets. The shape must be sound.
  uint32_t hashes() const;
  bool operator==(const BloomShape&) const = default;
};

class BloomHash {
 public:
  explicit BloomHash(std::string_view item);
  uint64_t Bit(uint32_t index, const BloomShape& shape) const {
    return (first_ + index * step_) % (8 * shape.bytes);
  }

 private:
  uint64_t first_;
  uint64_t step_;
};

// A filter without its bits. An offset counts the bytes of all layers, in their order.
struct BloomChain {
  struct Layer {
    BloomShape shape;
    uint64_t count = 0;
  };

  bool scales = true;
  uint64_t expansion = 0;
  std::vector<Layer> layers = {};

  uint32_t options() const { return scales ? kScalingBloom : kFixedBloom; }
  uint64_t Items() const;
  uint64_t Bytes() const;
  // It has layers, they keep the bounds, and their capacities never fall.
  bool IsSound() const;
};

std::string EncodeBloomHead(const BloomChain& chain);
// Gives only a sound chain.
std::optional<BloomChain> DecodeBloomHead(std::string_view head);

}  // namespace cartwheel
