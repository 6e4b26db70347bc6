// Packed readers: the four forms in which Redis packs a small collection into one string. Each
// gives its entries as texts, one after another: the members of a set, or each field and its value.
//
//   ListpackReader entries(bytes);
//   while (auto text = entries.Next(&room)) Use(*text);
//   if (!entries.done()) ...   // the bytes are broken
//
// Grammars (integers are little-endian unless noted):
//   listpack := bytes:fixed32 count:fixed16 { entry back } 0xff
//   entry    := 0xxxxxxx                          an integer of 7 bits
//             | 10xxxxxx text                     length of 6 bits
//             | 110xxxxx byte                     a signed integer of 13 bits, high bits first
//             | 1110xxxx byte text                length of 12 bits, high bits first
//             | 0xf0 length:fixed32 text
//             | 0xf1..0xf4 integer                of 2, 3, 4 or 8 bytes
//   back     := the entry's length in groups of 7 bits, high ones first; all but the first
//               have 0x80. 16383, 2097151 and 268435455 have a group more than they need.
//
//   ziplist  := bytes:fixed32 last:fixed32 count:fixed16 { before entry } 0xff
//               last: where the last entry begins
//   before   := length of the entry before: a byte below 0xfe, or 0xfe and fixed32
//   entry    := 00xxxxxx text | 01xxxxxx byte text | 0x80 length text     high bytes first
//             | 0xc0, 0xd0, 0xe0, 0xf0, 0xfe integer                      of 2, 4, 8, 3 or 1 bytes
//             | 1111xxxx                                                  the integer xxxx - 1
//
//   zipmap   := count:byte { length field length unused:byte value unused bytes } 0xff
//   length   := a byte below 0xfe, or 0xfe and fixed32
//
//   intset   := width:fixed32 count:fixed32 { integer }        of 2, 4 or 8 bytes, in order
// A count with all bits set (in a zipmap: 254 or more) means "unknown".
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/coding.h"

namespace cartwheel {

// A signed little-endian integer of 1 to 8 bytes.
int64_t PackedInteger(std::string_view bytes);

// Appends the `back` that follows a listpack's entry of this size.
void AppendBackLength(size_t entry_bytes, std::string* out);

class ListpackReader {
 public:
  explicit ListpackReader(std::string_view bytes);
  // Returns a view of the bytes, or of `room`. Nothing at the end, or if the bytes are broken.
  std::optional<std::string_view> Next(std::string* room);
  // Whether Next reached the end without an error.
  bool done() const { return done_; }

 private:
  std::optional<std::string_view> ReadEntry(uint8_t head, std::string* room);

  Reader in_;
  uint16_t count_ = 0;
  size_t seen_ = 0;
  bool done_ = false;
};

class ZiplistReader {
 public:
  explicit ZiplistReader(std::string_view bytes);
  std::optional<std::string_view> Next(std::string* room);
  bool done() const { return done_; }

 private:
  std::optional<std::string_view> ReadEntry(uint8_t head, std::string* room);

  Reader in_;
  size_t bytes_;
  uint32_t last_ = 0;
  uint16_t count_ = 0;
  size_t seen_ = 0;
  size_t entry_bytes_ = 0;  // of the entry before
  bool done_ = false;
};

class ZipmapReader {
 public:
  explicit ZipmapReader(std::string_view bytes) : in_(bytes), count_(in_.Byte()) {}
  std::optional<std::string_view> Next(std::string* room);
  bool done() const { return done_; }

 private:
  Reader in_;
  uint8_t count_;
  size_t seen_ = 0;  // fields and values
  bool done_ = false;
};

class IntsetReader {
 public:
  explicit IntsetReader(std::string_view bytes);
  std::optional<std::string_view> Next(std::string* room);
  bool done() const { return done_; }

 private:
  Reader in_;
  uint32_t width_;
  bool is_sound_;
  std::optional<int64_t> before_;
  bool done_ = false;
};

}  // namespace cartwheel
