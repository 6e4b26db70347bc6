// Coding: converts integers and byte strings to bytes and back. Fixed integers are little-endian.
// Varints are LEB128: 7 bits a byte, least significant first. A byte string is its varint length
// and its bytes. Reader never reads past its end. After short or overlong input, it stays failed.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace cartwheel {

inline void PutFixed32(std::string* out, uint32_t value) {
  char bytes[4];
  std::memcpy(bytes, &value, sizeof(bytes));
  out->append(bytes, sizeof(bytes));
}

inline void PutFixed64(std::string* out, uint64_t value) {
  char bytes[8];
  std::memcpy(bytes, &value, sizeof(bytes));
  out->append(bytes, sizeof(bytes));
}

inline void PutVarint(std::string* out, uint64_t value) {
  while (value >= 0x80) {
    out->push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  out->push_back(static_cast<char>(value));
}

inline void PutBytes(std::string* out, std::string_view bytes) {
  PutVarint(out, bytes.size());
  out->append(bytes);
}

// Writes a four-byte length, then lets `append` write the bytes in place. This saves a copy. Read
// them with Raw(Fixed32()).
template <typename Append>
void PutAppended(std::string* out, const Append& append) {
  const size_t begin = out->size();
  PutFixed32(out, 0);
  append(out);
  const auto length = static_cast<uint32_t>(out->size() - begin - sizeof(uint32_t));
  std::memcpy(out->data() + begin, &length, sizeof(length));
}

// Like PutBytes, for a few bytes that `append` writes in place.
template <typename Append>
void PutBytesBy(std::string* out, const Append& append) {
  const size_t at = out->size();
  out->push_back('\0');
  append(out);
  const size_t length = out->size() - at - 1;
  (*out)[at] = static_cast<char>(length);
  if (length < 0x80) return;
  std::string varint;
  PutVarint(&varint, length);
  out->replace(at, 1, varint);
}

// How many bytes PutVarint appends.
inline size_t VarintLength(uint64_t value) {
  return (static_cast<size_t>(std::bit_width(value | 1)) + 6) / 7;
}

inline uint32_t GetFixed32(const char* bytes) {
  uint32_t value;
  std::memcpy(&value, bytes, sizeof(value));
  return value;
}

inline uint64_t GetFixed64(const char* bytes) {
  uint64_t value;
  std::memcpy(&value, bytes, sizeof(value));
  return value;
}

inline constexpr size_t kMostVarintBytes = 10;

// Returns the end of the written bytes.
[[gnu::always_inline]] inline char* WriteVarint(uint64_t value, char* at) {
  for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
  *at++ = static_cast<char>(value);
  return at;
}

// Likewise. With _FORTIFY_SOURCE, std::memcpy would call the C library even for one byte.
template <typename Integer>
[[gnu::always_inline]] inline char* WriteFixed(Integer value, char* at) {
  __builtin_memcpy(at, &value, sizeof(value));
  return at + sizeof(value);
}

// Appends many small fields to a string, faster than the Put functions do. It collects them on the
// stack. They are in the string after Flush, or when the writer ends.
class Writer {
 public:
  explicit Writer(std::string* out) : out_(out) {}
  Writer(const Writer&) = delete;
  ~Writer() { Flush(); }

  void Byte(uint8_t value) { Fixed(value); }
  void Fixed32(uint32_t value) { Fixed(value); }
  void Fixed64(uint64_t value) { Fixed(value); }
  [[gnu::always_inline]] void Varint(uint64_t value) {
    EndAt(WriteVarint(value, MakeRoom(kMostVarintBytes)));
  }
  void Bytes(std::string_view bytes) {
    Varint(bytes.size());
    Raw(bytes);
  }
  [[gnu::always_inline]] void Raw(std::string_view bytes) {
    if (bytes.size() > kMostBuffered) return AppendLong(bytes);
    EndAt(std::copy(bytes.begin(), bytes.end(), MakeRoom(bytes.size())));
  }
  void Flush();

  static constexpr size_t kMostBuffered = 256;
  // Returns room for this many bytes, kMostBuffered at most. The caller then says where they end.
  [[gnu::always_inline]] char* MakeRoom(size_t bytes) {
    if (size_ > kMostBuffered - bytes) [[unlikely]]
      Flush();
    return buffer_ + size_;
  }
  void EndAt(const char* end) { size_ = static_cast<size_t>(end - buffer_); }

 private:
  template <typename Integer>
  [[gnu::always_inline]] void Fixed(Integer value) {
    EndAt(WriteFixed(value, MakeRoom(sizeof(value))));
  }
  void AppendLong(std::string_view bytes);

  std::string* out_;
  size_t size_ = 0;
  char buffer_[kMostBuffered];
};

// Its small functions are always inlined: the reader can then stay in registers.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : at_(bytes.data()), end_(at_ + bytes.size()) {}

  // After a failed read every value is 0 or empty and ok() stays false.
  [[gnu::always_inline]] uint8_t Byte() { return Fixed<uint8_t>(); }
  [[gnu::always_inline]] uint32_t Fixed32() { return Fixed<uint32_t>(); }
  [[gnu::always_inline]] uint64_t Fixed64() { return Fixed<uint64_t>(); }
  [[gnu::always_inline]] uint64_t Varint() {
    if (at_ != end_ && static_cast<uint8_t>(*at_) < 0x80) [[likely]]
      return static_cast<uint8_t>(*at_++);
    const Parsed parsed = ParseLongVarint(rest());
    if (parsed.length == 0) Fail();
    at_ += parsed.length;
    return parsed.value;
  }
  // A varint length and that many bytes.
  [[gnu::always_inline]] std::string_view Bytes() { return Raw(Varint()); }
  // Exactly that many bytes.
  [[gnu::always_inline]] std::string_view Raw(uint64_t length) {
    if (!Has(length)) return {};
    at_ += length;
    return {at_ - length, length};
  }

  // Discards the rest of the input.
  void Fail() {
    ok_ = false;
    at_ = end_;
  }
  bool ok() const { return ok_; }
  bool done() const { return ok_ && at_ == end_; }
  std::string_view rest() const { return {at_, static_cast<size_t>(end_ - at_)}; }

 private:
  // Both are 0 if the bytes are malformed.
  struct Parsed {
    uint64_t value = 0;
    size_t length = 0;
  };
  static Parsed ParseLongVarint(std::string_view bytes);

  template <typename Integer>
  [[gnu::always_inline]] Integer Fixed() {
    if (!Has(sizeof(Integer))) return 0;
    Integer value;
    std::memcpy(&value, at_, sizeof(value));
    at_ += sizeof(value);
    return value;
  }
  // Fails if fewer bytes are left.
  [[gnu::always_inline]] bool Has(uint64_t bytes) {
    if (bytes <= rest().size()) [[likely]]
      return true;
    Fail();
    return false;
  }
  const char* at_;
  const char* end_;
  bool ok_ = true;
};

}  // namespace cartwheel
