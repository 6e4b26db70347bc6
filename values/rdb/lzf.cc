#include "values/rdb/lzf.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <vector>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr uint8_t kFirstRepetition = 32;
constexpr uint64_t kLongRepetition = 7;
constexpr size_t kLeastLength = 3;  // of a repetition
constexpr size_t kMostLength = 264;
constexpr size_t kMostDistance = 8192;

void PutLiterals(std::string_view bytes, std::string* packed) {
  while (!bytes.empty()) {
    const std::string_view run = bytes.substr(0, kFirstRepetition);
    packed->push_back(static_cast<char>(run.size() - 1));
    packed->append(run);
    bytes.remove_prefix(run.size());
  }
}

void PutRepetition(size_t distance, size_t length, std::string* packed) {
  const size_t in_head = std::min<size_t>(length - 2, kLongRepetition);
  packed->push_back(static_cast<char>(in_head * kFirstRepetition | (distance - 1) >> 8));
  if (in_head == kLongRepetition) packed->push_back(static_cast<char>(length - 2 - in_head));
  packed->push_back(static_cast<char>(distance - 1));
}

// Hashes the first three bytes.
size_t HashOf(std::string_view text) {
  const auto byte = [text](size_t i) { return uint32_t{static_cast<uint8_t>(text[i])}; };
  return (byte(0) << 16 | byte(1) << 8 | byte(2)) * 2654435761U >> 16;
}

// Calls literal(bytes) and repetition(distance, length) in turn. False where a byte is missing.
template <typename Literal, typename Repetition>
bool ReadRuns(std::string_view packed, const Literal& literal, const Repetition& repetition) {
  Reader in(packed);
  while (in.ok() && !in.done()) {
    const uint8_t head = in.Byte();
    if (head < kFirstRepetition) {
      literal(in.Raw(uint64_t{head} + 1));
      continue;
    }
    uint64_t length = head / kFirstRepetition;
    if (length == kLongRepetition) length += in.Byte();
    const uint64_t high = head % kFirstRepetition;
    const uint64_t distance = (high << 8 | in.Byte()) + 1;
    if (in.ok()) repetition(distance, length + 2);
  }
  return in.ok();
}

// Nothing if `packed` is broken.
std::optional<uint64_t> UnpackedBytes(std::string_view packed) {
  uint64_t bytes = 0;
  bool begins_in_text = true;
  const bool whole = ReadRuns(
      packed, [&](std::string_view literal) { bytes += literal.size(); },
      [&](uint64_t distance, uint64_t length) {
        begins_in_text = begins_in_text && distance <= bytes;
        bytes += length;
      });
  if (!whole || !begins_in_text) return std::nullopt;
  return bytes;
}

}  // namespace

std::string Pack(std::string_view text) {
  // By the hash of three bytes: where the text last had such bytes.
  std::vector<uint32_t> places(std::bit_ceil(std::min(text.size(), kMostDistance)));
  std::string packed;
  size_t done = 0;
  for (size_t at = 0; at + kLeastLength <= text.size();) {
    const std::string_view next = text.substr(at, kMostLength);
    uint32_t& place = places[HashOf(next) & (places.size() - 1)];
    const size_t distance = at - place;
    const auto length = static_cast<size_t>(
        std::mismatch(next.begin(), next.end(), text.begin() + place).first - next.begin());
    place = static_cast<uint32_t>(at);
    if (distance == 0 || distance > kMostDistance || length < kLeastLength) {
      ++at;
      continue;
    }
    PutLiterals(text.substr(done, at - done), &packed);
    PutRepetition(distance, length, &packed);
    at += length;
    done = at;
  }
  PutLiterals(text.substr(done), &packed);
  return packed;
}

bool Unpack(std::string_view packed, uint64_t bytes, std::string* text) {
  if (UnpackedBytes(packed) != bytes) return false;
  text->clear();
  text->reserve(bytes);
  ReadRuns(
      packed, [text](std::string_view literal) { text->append(literal); },
      [text](uint64_t distance, uint64_t length) {
        // The repeated bytes may be fewer than `length`. They double with each pass.
        const size_t begin = text->size() - distance;
        while (length > 0) {
          const size_t part = std::min(length, text->size() - begin);
          text->append(*text, begin, part);
          length -= part;
        }
      });
  return true;
}

}  // namespace cartwheel
