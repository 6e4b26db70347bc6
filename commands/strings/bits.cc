// Commands on the bits of string values: SETBIT, GETBIT, BITCOUNT, BITPOS, BITOP.
#include "values/bits.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/strings/bit_offset.h"
#include "values/index_range.h"

namespace cartwheel {
namespace {

// The part of a value that BITCOUNT and BITPOS look at.
struct BitSpan {
  int64_t first = 0;
  int64_t last = -1;
  bool last_given = false;
  bool in_bits = false;  // the unit of first and last; else bytes
  bool nothing = false;
};

Result<bool> ParseUnit(std::string_view word) {
  if (EqualsIgnoreCase(word, "BIT")) return true;
  if (EqualsIgnoreCase(word, "BYTE")) return false;
  return SyntaxError();
}

// [start end [BYTE | BIT]] of BITCOUNT.
Result<BitSpan> ParseCountSpan(std::span<const std::string_view> words) {
  BitSpan span;
  if (words.empty()) return span;
  if (words.size() != 2 && words.size() != 3) return SyntaxError();
  const auto first = ParseInteger(words[0]);
  const auto last = ParseInteger(words[1]);
  if (!first || !last) return NotAnInteger();
  span.first = *first;
  span.last = *last;
  span.nothing = IsReversed(*first, *last);
  if (words.size() == 2) return span;
  const auto unit = ParseUnit(words[2]);
  if (!unit) return std::unexpected(unit.error());
  span.in_bits = *unit;
  return span;
}

// [start [end [BYTE | BIT]]] of BITPOS, which reads the unit before the end.
Result<BitSpan> ParsePositionSpan(std::span<const std::string_view> words) {
  BitSpan span;
  if (words.empty()) return span;
  if (words.size() > 3) return SyntaxError();
  const auto first = ParseInteger(words[0]);
  if (!first) return NotAnInteger();
  span.first = *first;
  if (words.size() == 3) {
    const auto unit = ParseUnit(words[2]);
    if (!unit) return std::unexpected(unit.error());
    span.in_bits = *unit;
  }
  if (words.size() == 1) return span;
  const auto last = ParseInteger(words[1]);
  if (!last) return NotAnInteger();
  span.last = *last;
  span.last_given = true;
  return span;
}

// In bits.
IndexRange RangeOf(const BitSpan& span, uint64_t length) {
  if (span.nothing) return {};
  if (span.in_bits) return CutRange(span.first, span.last, length * 8);
  const IndexRange range = CutRange(span.first, span.last, length);
  return {range.begin * 8, range.end * 8};
}

// Some bytes of a string, and the wanted bits among them.
struct BitPiece {
  uint64_t bits_before;
  std::string_view bytes;
  IndexRange bits;
};

// Calls visit(piece) for a range of bits, until it returns false or the work meter refuses.
template <typename Visit>
void VisitBits(Execution& x, const Execution::String& string, const IndexRange& range,
               Visit visit) {
  // The pieces grow, because BITPOS often ends early.
  constexpr uint64_t kMostBits = 1 << 21;
  uint64_t count = 1 << 12;
  std::string room;
  for (uint64_t begin = range.begin; begin < range.end && x.Affords(0);) {
    const uint64_t end = std::min(range.end, begin + count);
    const uint64_t before = begin / 8 * 8;
    const std::string_view bytes = string.Read({begin / 8, (end + 7) / 8}, &room);
    if (!visit(BitPiece{before, bytes, {begin - before, end - before}})) return;
    x.meter()->Spend(bytes.size());
    begin = end;
    count = std::min(2 * count, kMostBits);
  }
}

// 0 past the end.
char ByteOf(const std::optional<Execution::String>& string, uint64_t index) {
  std::string room;
  const std::string_view byte = string ? string->Read({index, index + 1}, &room) : "";
  return byte.empty() ? '\0' : byte.front();
}

// A missing key gives 0 even if the span is invalid.
void BitCount(Execution& x) {
  const auto span = ParseCountSpan(x.words().subspan(2));
  if (!span) return x.Error(span.error().message);
  const auto string = x.GetString(x.Key(1));
  if (!string) return x.reply().Integer(0);
  const IndexRange range = RangeOf(*span, string->size);
  if (!x.Affords(range.size() / 8)) return;
  uint64_t count = 0;
  VisitBits(x, *string, range, [&](const BitPiece& piece) {
    count += CountBits(piece.bytes, piece.bits.begin, piece.bits.end);
    return true;
  });
  x.reply().Integer(static_cast<int64_t>(count));
}

void BitPos(Execution& x) {
  const auto bit = ParseInteger(x.word(2));
  if (!bit) return x.Error(kNotAnInteger);
  if (*bit != 0 && *bit != 1) return x.Error("ERR The bit argument must be 1 or 0.");
  const auto span = ParsePositionSpan(x.words().subspan(3));
  if (!span) return x.Error(span.error().message);
  const auto string = x.GetString(x.Key(1));
  if (!string) return x.reply().Integer(*bit == 1 ? -1 : 0);
  const IndexRange range = RangeOf(*span, string->size);
  if (range.empty()) return x.reply().Integer(-1);
  std::optional<uint64_t> found;
  VisitBits(x, *string, range, [&](const BitPiece& piece) {
    found = FindBit(piece.bytes, *bit == 1, piece.bits.begin, piece.bits.end);
    if (found) *found += piece.bits_before;
    return !found;
  });
  if (found) return x.reply().Integer(static_cast<int64_t>(*found));
  // Bits past the value count as zero, unless the client gave an end.
  const bool behind = *bit == 0 && !span->last_given;
  x.reply().Integer(behind ? static_cast<int64_t>(range.end) : -1);
}

void GetBit(Execution& x) {
  const auto offset = ParseBitOffset(x.word(2), x.settings().max_value_bytes);
  if (!offset) return x.Error(kBadBitOffset);
  const char byte = ByteOf(x.GetString(x.Key(1)), *offset / 8);
  x.reply().Integer(BitAt({&byte, 1}, *offset % 8) ? 1 : 0);
}

void SetBit(Execution& x) {
  const auto offset = ParseBitOffset(x.word(2), x.settings().max_value_bytes);
  if (!offset) return x.Error(kBadBitOffset);
  if (x.word(3) != "0" && x.word(3) != "1") {
    return x.Error("ERR bit is not an integer or out of range");
  }
  const bool bit = x.word(3) == "1";
  const auto old = x.GetString(x.Key(1));
  const uint64_t index = *offset / 8;
  std::string byte(1, ByteOf(old, index));
  const bool was = BitAt(byte, *offset % 8);
  x.reply().Integer(was ? 1 : 0);
  if (bit == was && old && old->size > index) return;
  PutBit(&byte, *offset % 8, bit);
  const StringEdit edit{index, byte};
  if (x.Edit(x.Key(1), {&edit, 1}, index + 1)) x.Note(kNotifyString, "setbit", x.Key(1));
}

std::optional<Bitwise> ParseBitwise(std::string_view word) {
  constexpr std::pair<std::string_view, Bitwise> kNames[] = {{"AND", Bitwise::kAnd},
                                                             {"OR", Bitwise::kOr},
                                                             {"XOR", Bitwise::kXor},
                                                             {"NOT", Bitwise::kNot},
                                                             {"DIFF", Bitwise::kOnlyFirst},
                                                             {"DIFF1", Bitwise::kOnlyOthers},
                                                             {"ANDOR", Bitwise::kFirstAndOther},
                                                             {"ONE", Bitwise::kExactlyOne}};
  for (const auto& [name, operation] : kNames) {
    if (EqualsIgnoreCase(word, name)) return operation;
  }
  return std::nullopt;
}

void BitOp(Execution& x) {
  const auto operation = ParseBitwise(x.word(1));
  if (!operation) return x.Error("ERR syntax error");
  if (*operation == Bitwise::kNot && x.word_count() != 4) {
    return x.Error("ERR BITOP NOT must be called with a single source key.");
  }
  const bool needs_others = *operation >= Bitwise::kOnlyFirst && *operation != Bitwise::kExactlyOne;
  if (needs_others && x.word_count() == 4) {
    return x.Error("ERR BITOP " + UpperCase(x.word(1)) +
                   " must be called with at least two source keys.");
  }
  std::vector<std::string_view> sources;
  uint64_t bytes = 0;
  for (size_t index = 3; index < x.word_count(); ++index) {
    const auto value = x.Get(x.Key(index));
    sources.push_back(value ? value->bytes : std::string_view());
    bytes += sources.back().size();
  }
  if (!x.Affords(bytes)) return;
  std::string result = Combine(*operation, sources, x.meter());
  const KeyName destination = x.Key(2);
  x.reply().Integer(static_cast<int64_t>(result.size()));
  const bool builds_on_it = std::ranges::count(x.words().subspan(3), destination.bytes) > 0;
  if (!result.empty()) {
    builds_on_it ? x.ReplaceShown(destination, SiblingCopy{0, std::move(result)})
                 : x.Put(destination, std::move(result));
    return x.Note(kNotifyString, "set", destination);
  }
  if (!x.Exists(destination)) return;
  builds_on_it ? x.ReplaceShown(destination, std::nullopt) : x.Remove(destination);
  x.Note(kNotifyGeneric, "del", destination);
}

constexpr CommandRow kBitPrograms[] = {
    {"bitcount", -2, kReadonly, OneKey(kReadsKey), BitCount, "2.6.0",
     "Counts the bits of a value that are set.", "key range:[start end unit:[BYTE | BIT]]"},
    {"bitop", -4, kValueWrite,
     KeyRanges(KeyRange{2, 2, 1, kKeyOverwrite | kKeyUpdate}, KeyRange{3, -1, 1, kReadsKey}), BitOp,
     "2.6.0", "Combines the bits of values into another key.",
     "operation:(AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE) destkey:key#0 key:key#1 ..."},
    {"bitpos", -3, kReadonly, OneKey(kReadsKey), BitPos, "2.8.7",
     "Finds the first bit of a value that is set, or is not.",
     "key bit range:[start end-unit-block:[end unit:[BYTE | BIT]]]"},
    {"getbit", 3, kFastRead, OneKey(kReadsKey), GetBit, "2.2.0", "Reads a bit of a value.",
     "key offset"},
    {"setbit", 4, kValueWrite, OneKey(kChangesKey), SetBit, "2.2.0", "Writes a bit of a value.",
     "key offset value:integer", kConcurrentUpdates},
};

}  // namespace

CommandFamily BitPrograms() { return {"bitmap", kBitPrograms}; }

}  // namespace cartwheel
