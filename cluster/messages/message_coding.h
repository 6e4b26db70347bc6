// The one writer and the one reader of frames (cluster/messages/frame.h). Both have the same
// methods. So a message names its parts once, in a function that takes either of them:
//
//   bool Layout(auto& frame, Is<HoldsRequest> auto& m) {
//     return frame.Number(m.request).Db(m.db).End(m.key, m.context) && IsKey(m.key);
//   }
//
// A layout lives in namespace `coding`, and returns whether the message is sound. Only reading uses
// that result. Include this header only from the .cc files that have layouts.
#pragma once

#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/check.h"
#include "base/coding.h"
#include "cluster/api/release.h"
#include "cluster/api/types.h"
#include "cluster/messages/frame.h"
#include "cluster/messages/transit.h"
#include "storage/position.h"

namespace cartwheel {
namespace coding {

// The writer gets a const message, and the reader a mutable one.
template <typename T, typename Message>
concept Is = std::same_as<std::remove_const_t<T>, Message>;

// No monotonic clock shows more than this: 36,000 years.
inline constexpr uint64_t kLongestRunUs = uint64_t{1} << 60;

inline bool IsKey(std::string_view key) { return key.size() <= kMaxKeyBytes; }

// A field whose bytes have a format of their own.
template <typename T>
struct PackedField {
  using Value = std::remove_const_t<T>;

  T& value;
  std::string (*pack)(const Value& value);
  bool (*unpack)(std::string_view bytes, Value* value);
};
template <typename T>
PackedField<T> Packed(T& value, decltype(PackedField<T>::pack) pack,
                      decltype(PackedField<T>::unpack) unpack) {
  return {value, pack, unpack};
}

// The parts that consist of bounded numbers. `Frame` is the writer or the reader.
template <typename Frame>
class CommonParts {
 public:
  Frame& Db(auto& db) { return frame().Number(db, kMaxDatabases - 1); }
  Frame& Slot(auto& slot) { return frame().Number(slot, kSlotCount - 1); }
  Frame& Micros(auto& us) { return frame().Number(us, kLongestRunUs); }
  Frame& Sent(Is<Stamp> auto& stamp) { return frame().Number(stamp.run).Micros(stamp.sent_us); }
  Frame& Place(Is<Position> auto& at) { return Slot(at.slot).Number(at.high).Number(at.low); }
  // Optional.
  Frame& Runs(Is<Release> auto& release) {
    if (!frame().GoesOn(release != Release())) return frame();
    return frame().Number(release.highest_level).Number(release.version);
  }

 private:
  Frame& frame() { return static_cast<Frame&>(*this); }
};

class FrameWriter : public CommonParts<FrameWriter> {
 public:
  FrameWriter(uint8_t type, std::string* out) : out_(out) {
    head_[size_++] = static_cast<char>(type);
  }

  // Signed numbers travel as two's complement.
  [[gnu::always_inline]] FrameWriter& Number(auto value) {
    CHECK(size_ + kMostVarintBytes <= sizeof(head_));
    size_ = static_cast<size_t>(WriteVarint(static_cast<uint64_t>(value), head_ + size_) - head_);
    return *this;
  }
  // An integer or enumerator from 0 to `most`.
  [[gnu::always_inline]] FrameWriter& Number(auto value, auto /*most*/) { return Number(value); }
  // For random numbers: their varints would be longer.
  FrameWriter& Fixed(uint64_t value);
  // One number. The first flag is its lowest bit.
  [[gnu::always_inline]] FrameWriter& Flags(auto... flags) { return Number(Bits(flags...)); }
  // One number, with an enumerator from 0 to 3 below the flags.
  FrameWriter& StatusAndFlags(auto status, auto... flags) {
    return Number(static_cast<uint64_t>(status) | Bits(flags...) << 2);
  }
  // Whether optional numbers follow. The reader sees that from the head's length.
  static bool GoesOn(bool has_more) { return has_more; }
  // Writes the frame, with these fields behind its head.
  [[gnu::always_inline]] bool End(const auto&... fields) {
    Append({BytesOf(fields)...});
    return true;
  }

 private:
  static uint64_t Bits(std::same_as<bool> auto... flags) {
    uint64_t bits = 0;
    int bit = 0;
    ((bits |= uint64_t{flags} << bit++), ...);
    return bits;
  }
  static std::string_view BytesOf(std::string_view field) { return field; }
  template <typename T>
  static std::string BytesOf(const PackedField<T>& field) {
    return field.pack(field.value);
  }
  void Append(std::initializer_list<std::string_view> fields) const;

  std::string* const out_;
  size_t size_ = 0;
  char head_[240];
};

// See FrameWriter for the methods. End returns whether all parts were there and in range.
class FrameReader : public CommonParts<FrameReader> {
 public:
  explicit FrameReader(Fields fields) : head_(fields[0].substr(1)), fields_(fields) {}

  template <std::integral T>
  [[gnu::always_inline]] FrameReader& Number(T& value) {
    return Number(value, std::numeric_limits<std::make_unsigned_t<T>>::max());
  }
  template <typename T>
  [[gnu::always_inline]] FrameReader& Number(T& value, auto most) {
    const uint64_t number = head_.Varint();
    const bool fits = number <= static_cast<uint64_t>(most);
    value = static_cast<T>(fits ? number : 0);
    sound_ = sound_ && fits;
    return *this;
  }
  FrameReader& Fixed(uint64_t& value) {
    value = head_.Fixed64();
    return *this;
  }
  // Ignores unknown flags.
  [[gnu::always_inline]] FrameReader& Flags(auto&... flags) {
    TakeBits(head_.Varint(), flags...);
    return *this;
  }
  template <typename T>
  FrameReader& StatusAndFlags(T& status, auto&... flags) {
    const uint64_t number = head_.Varint();
    status = static_cast<T>(number & 3);
    sound_ = TakeBits(number >> 2, flags...) == 0 && sound_;
    return *this;
  }
  bool GoesOn(bool /*has_more*/) const { return !head_.done(); }
  [[gnu::always_inline]] bool End(auto&&... fields) {
    if (!sound_ || !head_.ok() || fields_.size() <= sizeof...(fields)) return false;
    [[maybe_unused]] size_t next = 1;
    return (Take(fields_[next++], fields) && ...);
  }

 private:
  // Returns the bits that are left.
  static uint64_t TakeBits(uint64_t bits, std::same_as<bool> auto&... flags) {
    ((flags = (bits & 1) != 0, bits >>= 1), ...);
    return bits;
  }
  template <typename Text>
  static bool Take(std::string_view bytes, Text& field) {
    field = bytes;
    return true;
  }
  template <typename T>
  static bool Take(std::string_view bytes, PackedField<T>& field) {
    return field.unpack(bytes, &field.value);
  }

  Reader head_;
  Fields fields_;
  bool sound_ = true;
};

}  // namespace coding

template <typename Message>
void Codec<Message>::Write(const Message& message, std::string* out) {
  coding::FrameWriter frame(Message::kType, out);
  Layout(frame, message);
}

template <typename Message>
bool Codec<Message>::Read(Fields fields, Message* message) {
  coding::FrameReader frame(fields);
  return Layout(frame, *message);
}

}  // namespace cartwheel
