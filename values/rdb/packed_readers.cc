#include "values/rdb/packed_readers.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace cartwheel {
namespace {

constexpr uint8_t kEndMark = 0xff;
constexpr uint8_t kLongLength = 0xfe;  // four bytes follow
constexpr uint16_t kManyEntries = 0xffff;
constexpr uint8_t kManyFields = 0xfe;
// The longest entries of a listpack whose length takes 1, 2, 3 and 4 groups.
constexpr size_t kMostOfGroups[] = {127, 16382, 2097150, 268435454};

std::string_view TextOf(int64_t number, std::string* room) {
  const fmt::format_int text(number);
  room->assign(text.data(), text.size());
  return *room;
}

uint16_t ReadFixed16(Reader* in) { return static_cast<uint16_t>(PackedInteger(in->Raw(2))); }

// Appends this many bytes of the input to `high`, high bytes first.
uint64_t ReadHighFirst(uint64_t high, int bytes, Reader* in) {
  for (; bytes > 0; --bytes) high = high << 8 | in->Byte();
  return high;
}

uint32_t ReadShortLength(Reader* in) {
  const uint8_t byte = in->Byte();
  return byte == kLongLength ? in->Fixed32() : byte;
}

// Reads the `back` of a listpack's entry, and checks it against the entry's size.
bool ReadBack(size_t entry_bytes, Reader* in) {
  std::string expected;
  AppendBackLength(entry_bytes, &expected);
  return in->Raw(expected.size()) == expected && in->ok();
}

}  // namespace

void AppendBackLength(size_t entry_bytes, std::string* out) {
  auto group = std::count_if(std::begin(kMostOfGroups), std::end(kMostOfGroups),
                             [entry_bytes](size_t most) { return entry_bytes > most; });
  for (uint8_t mark = 0; group >= 0; --group, mark = 0x80) {
    out->push_back(static_cast<char>(((entry_bytes >> (7 * group)) & 0x7f) | mark));
  }
}

int64_t PackedInteger(std::string_view bytes) {
  if (bytes.empty()) return 0;
  uint64_t value = 0;
  for (auto byte = bytes.rbegin(); byte != bytes.rend(); ++byte) {
    value = value << 8 | static_cast<uint8_t>(*byte);
  }
  const size_t unused_bits = 64 - 8 * bytes.size();
  return static_cast<int64_t>(value << unused_bits) >> unused_bits;
}

// --- listpack

ListpackReader::ListpackReader(std::string_view bytes) : in_(bytes) {
  if (in_.Fixed32() != bytes.size()) in_ = Reader({});
  count_ = ReadFixed16(&in_);
}

std::optional<std::string_view> ListpackReader::Next(std::string* room) {
  const size_t before = in_.rest().size();
  const uint8_t head = in_.Byte();
  if (head == kEndMark) {
    done_ = in_.done() && (count_ == kManyEntries || count_ == seen_);
    return std::nullopt;
  }
  const auto text = ReadEntry(head, room);
  if (!text || !ReadBack(before - in_.rest().size(), &in_)) return std::nullopt;
  ++seen_;
  return text;
}

std::optional<std::string_view> ListpackReader::ReadEntry(uint8_t head, std::string* room) {
  if (head < 0x80) return TextOf(head, room);
  if (head < 0xc0) return in_.Raw(head & 0x3f);
  if (head < 0xe0) {
    constexpr int kUnusedBits = 64 - 13;
    const uint64_t bits = ReadHighFirst(head & 0x1f, 1, &in_) << kUnusedBits;
    return TextOf(static_cast<int64_t>(bits) >> kUnusedBits, room);
  }
  if (head < 0xf0) return in_.Raw(ReadHighFirst(head & 0x0f, 1, &in_));
  switch (head) {
    case 0xf0: return in_.Raw(in_.Fixed32());
    case 0xf1: return TextOf(PackedInteger(in_.Raw(2)), room);
    case 0xf2: return TextOf(PackedInteger(in_.Raw(3)), room);
    case 0xf3: return TextOf(PackedInteger(in_.Raw(4)), room);
    case 0xf4: return TextOf(PackedInteger(in_.Raw(8)), room);
    default: return std::nullopt;
  }
}

// --- ziplist

ZiplistReader::ZiplistReader(std::string_view bytes) : in_(bytes), bytes_(bytes.size()) {
  if (in_.Fixed32() != bytes.size()) in_ = Reader({});
  last_ = in_.Fixed32();
  count_ = ReadFixed16(&in_);
}

std::optional<std::string_view> ZiplistReader::Next(std::string* room) {
  const size_t begin = bytes_ - in_.rest().size();
  if (in_.rest().size() == 1) {
    done_ = in_.Byte() == kEndMark && last_ == begin - entry_bytes_ &&
            (count_ == kManyEntries || count_ == seen_);
    return std::nullopt;
  }
  if (ReadShortLength(&in_) != entry_bytes_) return std::nullopt;
  const auto text = ReadEntry(in_.Byte(), room);
  if (!text || !in_.ok()) return std::nullopt;
  entry_bytes_ = bytes_ - in_.rest().size() - begin;
  ++seen_;
  return text;
}

std::optional<std::string_view> ZiplistReader::ReadEntry(uint8_t head, std::string* room) {
  if (head < 0x40) return in_.Raw(head);
  if (head < 0x80) return in_.Raw(ReadHighFirst(head & 0x3f, 1, &in_));
  switch (head) {
    case 0x80: return in_.Raw(ReadHighFirst(0, 4, &in_));
    case 0xc0: return TextOf(PackedInteger(in_.Raw(2)), room);
    case 0xd0: return TextOf(PackedInteger(in_.Raw(4)), room);
    case 0xe0: return TextOf(PackedInteger(in_.Raw(8)), room);
    case 0xf0: return TextOf(PackedInteger(in_.Raw(3)), room);
    case 0xfe: return TextOf(PackedInteger(in_.Raw(1)), room);
    case 0xff: return std::nullopt;
    default: break;
  }
  if (head < 0xf0) return std::nullopt;
  return TextOf((head & 0x0f) - 1, room);
}

// --- zipmap

std::optional<std::string_view> ZipmapReader::Next(std::string*) {
  const bool is_value = seen_ % 2 != 0;
  if (in_.rest().size() == 1 && !is_value) {
    done_ = in_.Byte() == kEndMark && (count_ >= kManyFields || count_ == seen_ / 2);
    return std::nullopt;
  }
  const uint32_t length = ReadShortLength(&in_);
  const uint8_t unused = is_value ? in_.Byte() : 0;
  const std::string_view text = in_.Raw(length);
  in_.Raw(unused);
  if (!in_.ok()) return std::nullopt;
  ++seen_;
  return text;
}

// --- intset

IntsetReader::IntsetReader(std::string_view bytes) : in_(bytes), width_(in_.Fixed32()) {
  const uint64_t count = in_.Fixed32();
  const bool is_width = width_ == 2 || width_ == 4 || width_ == 8;
  is_sound_ = in_.ok() && is_width && count * width_ == in_.rest().size();
}

std::optional<std::string_view> IntsetReader::Next(std::string* room) {
  done_ = is_sound_ && in_.done();
  if (!is_sound_ || done_) return std::nullopt;
  const int64_t number = PackedInteger(in_.Raw(width_));
  is_sound_ = !before_ || *before_ < number;
  before_ = number;
  return TextOf(number, room);
}

}  // namespace cartwheel
