// Load: what commands have cost, for HOTKEYS and CLUSTER SLOT-STATS. Plain data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace cartwheel {

struct Load {
  uint64_t us = 0;
  uint64_t in_bytes = 0;
  uint64_t out_bytes = 0;

  uint64_t bytes() const { return in_bytes + out_bytes; }
  void Add(const Load& other) {
    us += other.us;
    in_bytes += other.in_bytes;
    out_bytes += other.out_bytes;
  }
  // The part of one of `count` keys. The parts with the indexes below `count` add up to the whole.
  Load Part(size_t index, size_t count) const {
    return {(us + index) / count, (in_bytes + index) / count, (out_bytes + index) / count};
  }
};

// The size of a line of RESP such as "*12\r\n".
inline uint64_t LengthLineBytes(size_t length) {
  uint64_t bytes = 4;
  for (; length >= 10; length /= 10) ++bytes;
  return bytes;
}

// The size of a command as an array of RESP.
inline uint64_t RequestBytes(std::span<const std::string_view> words) {
  uint64_t bytes = LengthLineBytes(words.size());
  for (const std::string_view word : words) bytes += LengthLineBytes(word.size()) + word.size() + 2;
  return bytes;
}

}  // namespace cartwheel
