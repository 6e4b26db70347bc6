// MurmurHash64A (Austin Appleby), little-endian. Redis's HyperLogLogs and Bloom filters use it.
#pragma once

#include <cstdint>
#include <cstring>
#include <string_view>

#include "base/coding.h"

namespace cartwheel {

inline uint64_t Murmur64(std::string_view bytes, uint64_t seed) {
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  constexpr int kShift = 47;
  const auto scramble = [](uint64_t word) {
    word *= kFactor;
    return (word ^ word >> kShift) * kFactor;
  };
  uint64_t hash = seed ^ bytes.size() * kFactor;
  for (; bytes.size() >= 8; bytes.remove_prefix(8)) {
    hash = (hash ^ scramble(GetFixed64(bytes.data()))) * kFactor;
  }
  if (!bytes.empty()) {
    uint64_t tail = 0;
    std::memcpy(&tail, bytes.data(), bytes.size());
    hash = (hash ^ tail) * kFactor;
  }
  hash = (hash ^ hash >> kShift) * kFactor;
  return hash ^ hash >> kShift;
}

}  // namespace cartwheel
