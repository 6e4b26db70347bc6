// Helpers that write and read data messages, for the .cc files of cluster/messages/.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/coding.h"
#include "cluster/messages/messages.h"

namespace cartwheel::coding {

// The first field of a frame under construction: the type and the message's numbers.
class Head {
 public:
  explicit Head(uint8_t type) { bytes_[size_++] = static_cast<char>(type); }

  [[gnu::always_inline]] Head& Number(uint64_t value) {
    CHECK(size_ + kMostVarintBytes <= sizeof(bytes_));
    size_ = static_cast<size_t>(WriteVarint(value, bytes_ + size_) - bytes_);
    return *this;
  }

  Head& Place(const Position& position) {
    return Number(position.slot).Number(position.high).Number(position.low);
  }

  std::string_view view() const { return {bytes_, size_}; }

 private:
  char bytes_[128];
  size_t size_ = 0;
};

void AppendFrame(const Head& head, std::initializer_list<std::string_view> fields,
                 std::string* out);

inline constexpr uint64_t kMaxDb = kMaxDatabases - 1;
// No monotonic clock shows more than this: 36,000 years.
inline constexpr uint64_t kLongestRunUs = uint64_t{1} << 60;

// Signed numbers (expiry times, increments) travel as two's complement.
inline uint64_t Unsigned(int64_t value) { return static_cast<uint64_t>(value); }

// Reads a frame's parts in order; ok() tells at the end whether all were there and in range.
class FrameReader {
 public:
  explicit FrameReader(Fields fields) : head_(fields[0].substr(1)), fields_(fields) {}

  [[gnu::always_inline]] uint64_t Number() { return head_.Varint(); }
  int64_t Signed() { return static_cast<int64_t>(Number()); }
  // A number of at most `max`, as an integer or enumeration.
  template <typename T>
  T Small(uint64_t max) {
    const uint64_t value = Number();
    in_range_ = in_range_ && value <= max;
    return static_cast<T>(in_range_ ? value : 0);
  }
  bool Flag() { return (Number() & 1) != 0; }
  Stamp ReadStamp() {
    const uint64_t run = Number();
    return {run, Small<int64_t>(kLongestRunUs)};
  }
  Position Place() {
    const auto slot = Small<uint16_t>(kSlotCount - 1);
    const uint64_t high = Number();
    return {slot, high, Number()};
  }
  std::string_view Field() {
    if (next_ < fields_.size()) return fields_[next_++];
    in_range_ = false;
    return {};
  }
  std::string_view Key() {
    const std::string_view key = Field();
    in_range_ = in_range_ && key.size() <= kMaxKeyBytes;
    return key;
  }
  bool ok() const { return in_range_ && head_.ok(); }

 private:
  Reader head_;
  Fields fields_;
  size_t next_ = 1;
  bool in_range_ = true;
};

}  // namespace cartwheel::coding
