#include "values/rdb/listpack_writer.h"

#include <algorithm>
#include <bit>

#include "base/coding.h"
#include "base/decimal.h"
#include "values/rdb/packed_readers.h"

namespace cartwheel {
namespace {

constexpr size_t kMostCounted = 0xffff;  // that many or more

size_t PackedBytesOf(int64_t number) {
  if (number >= 0 && number < 0x80) return 1;
  const auto bits = std::bit_width(static_cast<uint64_t>(number < 0 ? ~number : number)) + 1;
  if (bits <= 13) return 2;
  return bits <= 32 ? 1 + (static_cast<size_t>(bits) + 7) / 8 : 9;
}

size_t HeadBytesOfText(size_t length) {
  if (length < 1 << 6) return 1;
  return length < 1 << 12 ? 2 : 5;
}

}  // namespace

size_t ListpackBytesOf(std::string_view text) {
  const auto number = ParseInteger(text);
  const size_t bytes = number ? PackedBytesOf(*number) : HeadBytesOfText(text.size()) + text.size();
  std::string back;
  AppendBackLength(bytes, &back);
  return bytes + back.size();
}

void ListpackWriter::Number(uint64_t number) {
  const size_t begin = entries_.size();
  if (number < 0x80) {
    entries_.push_back(static_cast<char>(number));
  } else {
    entries_.push_back('\xf4');
    PutFixed64(&entries_, number);
  }
  EndEntry(begin);
}

void ListpackWriter::Text(std::string_view text) {
  const size_t begin = entries_.size();
  const size_t length = text.size();
  if (length < 1 << 6) {
    entries_.push_back(static_cast<char>(0x80 | length));
  } else if (length < 1 << 12) {
    entries_.push_back(static_cast<char>(0xe0 | length >> 8));
    entries_.push_back(static_cast<char>(length));
  } else {
    entries_.push_back('\xf0');
    PutFixed32(&entries_, static_cast<uint32_t>(length));
  }
  entries_.append(text);
  EndEntry(begin);
}

void ListpackWriter::Append(const ListpackWriter& other) {
  entries_.append(other.entries_);
  count_ += other.count_;
}

void ListpackWriter::EndEntry(size_t begin) {
  AppendBackLength(entries_.size() - begin, &entries_);
  ++count_;
}

std::string ListpackWriter::Finish() {
  std::string packed;
  PutFixed32(&packed, static_cast<uint32_t>(kEmptyListpackBytes + entries_.size()));
  const size_t count = std::min(count_, kMostCounted);
  packed.push_back(static_cast<char>(count));
  packed.push_back(static_cast<char>(count >> 8));
  packed.append(entries_);
  packed.push_back('\xff');
  return packed;
}

}  // namespace cartwheel
