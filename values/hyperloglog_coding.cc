#include "values/hyperloglog_coding.h"

#include <algorithm>
#include <cstring>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr std::string_view kMagic = "HYLL";
constexpr size_t kEncodingAt = 4;
constexpr size_t kCountAt = 8;
constexpr char kDense = 0;
constexpr char kSparse = 1;
constexpr size_t kDenseBytes = kHllHeaderBytes + kHllRegisters * 6 / 8;
constexpr uint64_t kStale = 1ULL << 63;

constexpr size_t kLongestShortZeros = 64;
constexpr size_t kLongestSame = 4;
constexpr uint8_t kMaxSparseRank = 32;
// The size of an empty HyperLogLog, which is sparse whatever the option says.
constexpr uint64_t kEmptySparseBytes = kHllHeaderBytes + 2;

struct Run {
  uint8_t rank = 0;
  size_t length = 0;
  bool wide = false;  // zeros in two bytes
};

// Takes the next run; its length is 0 when the bytes end within it.
Run TakeRun(std::string_view* bytes) {
  const auto first = static_cast<uint8_t>(bytes->front());
  bytes->remove_prefix(1);
  if ((first & 0x80) != 0) {
    return {static_cast<uint8_t>(((first >> 2) & 31) + 1), (first & 3) + size_t{1}, false};
  }
  const size_t length = first & 0x3f;
  if ((first & 0x40) == 0) return {0, length + 1, false};
  if (bytes->empty()) return {};
  const auto second = static_cast<uint8_t>(bytes->front());
  bytes->remove_prefix(1);
  return {0, (length << 8 | second) + 1, true};
}

bool MergeSparse(std::string_view runs, HllRegisters* registers) {
  size_t index = 0;
  while (!runs.empty()) {
    const Run run = TakeRun(&runs);
    if (run.length == 0 || run.length > kHllRegisters - index) return false;
    const size_t end = index + run.length;
    if (run.rank == 0) {
      index = end;
      continue;
    }
    for (; index < end; ++index) (*registers)[index] = std::max((*registers)[index], run.rank);
  }
  return index == kHllRegisters;
}

// Three bytes hold four registers.
void MergeDense(std::string_view packed, HllRegisters* registers) {
  for (size_t index = 0; index < kHllRegisters; index += 4, packed.remove_prefix(3)) {
    const uint32_t four = static_cast<uint8_t>(packed[0]) |
                          uint32_t{static_cast<uint8_t>(packed[1])} << 8 |
                          uint32_t{static_cast<uint8_t>(packed[2])} << 16;
    for (size_t i = 0; i < 4; ++i) {
      uint8_t& rank = (*registers)[index + i];
      rank = std::max(rank, static_cast<uint8_t>((four >> (6 * i)) & 63));
    }
  }
}

void AppendDense(const HllRegisters& registers, std::string* out) {
  for (size_t index = 0; index < kHllRegisters; index += 4) {
    uint32_t four = 0;
    for (size_t i = 0; i < 4; ++i) four |= uint32_t{registers[index + i]} << (6 * i);
    for (int shift = 0; shift < 24; shift += 8) out->push_back(static_cast<char>(four >> shift));
  }
}

// Where the run that begins at `begin` ends.
size_t EndOfRun(const HllRegisters& registers, size_t begin) {
  const uint8_t rank = registers[begin];
  const uint64_t eight = rank * 0x0101010101010101ULL;
  size_t end = begin + 1;
  while (end + 8 <= kHllRegisters && std::memcmp(&registers[end], &eight, 8) == 0) end += 8;
  while (end < kHllRegisters && registers[end] == rank) ++end;
  return end;
}

void AppendRun(uint8_t rank, size_t left, std::string* out) {
  if (rank == 0 && left > kLongestShortZeros) {
    out->push_back(static_cast<char>(0x40 | (left - 1) >> 8));
    out->push_back(static_cast<char>(left - 1));
  } else if (rank == 0 && left > 0) {
    out->push_back(static_cast<char>(left - 1));
  } else {
    for (; left > 0; left -= std::min(left, kLongestSame)) {
      const size_t length = std::min(left, kLongestSame);
      out->push_back(static_cast<char>(0x80 | (rank - 1) << 2 | (length - 1)));
    }
  }
}

// Returns false if a register is too large or the output too long. A part is then written.
bool AppendSparse(const HllRegisters& registers, uint64_t max_bytes, std::string* out) {
  for (size_t begin = 0; begin < kHllRegisters;) {
    const uint8_t rank = registers[begin];
    const size_t end = EndOfRun(registers, begin);
    if (rank > kMaxSparseRank) return false;
    AppendRun(rank, end - begin, out);
    begin = end;
    if (out->size() > max_bytes) return false;
  }
  return true;
}

// `value` is a view of `raised`, unless that is empty.
void RaiseDense(std::string_view value, const HllMark& mark, std::string* raised) {
  const size_t at = kHllHeaderBytes + mark.index / 4 * size_t{3};
  const int shift = mark.index % 4 * 6;
  uint32_t four = 0;
  std::memcpy(&four, value.data() + at, 3);
  if (((four >> shift) & 63) >= mark.rank) return;
  four = (four & ~(63U << shift)) | uint32_t{mark.rank} << shift;
  if (raised->empty()) *raised = value;
  std::memcpy(raised->data() + at, &four, 3);
}

// The run that has a register, in the bytes of a sparse value.
struct RunPlace {
  size_t previous = 0;  // where the run before it begins; `begin` if there is none
  size_t begin = 0;
  size_t offset = 0;  // of the register in the run
};

// Returns nothing if any part of the value is damaged.
[[gnu::flatten]] std::optional<RunPlace> FindRun(std::string_view value, size_t index) {
  std::string_view runs = value.substr(kHllHeaderBytes);
  RunPlace place{kHllHeaderBytes, kHllHeaderBytes};
  size_t passed = 0;
  while (passed <= index && !runs.empty()) {
    place = {place.begin, value.size() - runs.size(), index - passed};
    const size_t length = TakeRun(&runs).length;
    if (length == 0) return std::nullopt;
    passed += length;
  }
  while (!runs.empty()) {
    const size_t length = TakeRun(&runs).length;
    if (length == 0) return std::nullopt;
    passed += length;
  }
  return passed == kHllRegisters ? std::optional(place) : std::nullopt;
}

// As RaiseDense. Divides the mark's run, and joins the parts with their neighbours.
bool RaiseSparse(std::string_view value, const HllMark& mark, std::string* raised) {
  const auto place = FindRun(value, mark.index);
  if (!place) return false;
  std::string_view rest = value.substr(place->previous);
  const Run previous = place->previous != place->begin ? TakeRun(&rest) : Run();
  const Run own = TakeRun(&rest);
  if (own.rank >= mark.rank) return true;
  if (mark.rank > kMaxSparseRank) return false;
  const Run next = rest.empty() ? Run() : TakeRun(&rest);
  std::string bytes;
  Run joined = previous;
  for (const Run& run : {Run{own.rank, place->offset}, Run{mark.rank, 1},
                         Run{own.rank, own.length - place->offset - 1}, next}) {
    if (run.length == 0) continue;
    if (run.rank != joined.rank) {
      AppendRun(joined.rank, joined.length, &bytes);
      joined = {run.rank, 0};
    }
    joined.length += run.length;
  }
  AppendRun(joined.rank, joined.length, &bytes);
  std::string whole;
  whole.reserve(place->previous + bytes.size() + rest.size());
  *raised = std::move(whole.append(value.substr(0, place->previous)).append(bytes).append(rest));
  return true;
}

std::string Header(char encoding, uint64_t raw_count) {
  std::string header(kMagic);
  header.push_back(encoding);
  header.append(kCountAt - header.size(), '\0');
  PutFixed64(&header, raw_count);
  return header;
}

}  // namespace

bool IsHyperLogLog(std::string_view value) {
  if (value.size() < kHllHeaderBytes || !value.starts_with(kMagic)) return false;
  if (value[kEncodingAt] == kDense) return value.size() == kDenseBytes;
  return value[kEncodingAt] == kSparse;
}

bool IsDense(std::string_view value) { return value[kEncodingAt] == kDense; }

bool MergeRegisters(std::string_view value, HllRegisters* registers) {
  const std::string_view body = value.substr(kHllHeaderBytes);
  if (!IsDense(value)) return MergeSparse(body, registers);
  MergeDense(body, registers);
  return true;
}

bool AddToPacked(std::string_view value, std::span<const std::string_view> elements,
                 uint64_t sparse_max_bytes, std::string* raised) {
  constexpr size_t kMostForSparse = 8;  // each reads all runs
  const bool is_dense = IsDense(value);
  if (!is_dense && (elements.empty() || elements.size() > kMostForSparse)) return false;
  for (const std::string_view element : elements) {
    if (is_dense) {
      RaiseDense(value, MarkOf(element), raised);
    } else if (!RaiseSparse(value, MarkOf(element), raised)) {
      return false;
    }
    if (!raised->empty()) value = *raised;
  }
  if (raised->empty()) return true;
  WriteFixed(StaleCount(RawCount(value)), raised->data() + kCountAt);
  return is_dense || raised->size() <= sparse_max_bytes;
}

uint64_t RawCount(std::string_view value) { return GetFixed64(value.data() + kCountAt); }

uint64_t StaleCount(uint64_t raw) { return raw | kStale; }

std::optional<uint64_t> KeptCount(std::string_view value) {
  const uint64_t raw = RawCount(value);
  return (raw & kStale) == 0 ? std::optional(raw) : std::nullopt;
}

void KeepCount(std::string* value, uint64_t count) {
  std::string bytes;
  PutFixed64(&bytes, count & ~kStale);
  value->replace(kCountAt, bytes.size(), bytes);
}

std::string DescribeRuns(std::string_view value) {
  std::string text;
  std::string_view runs = value.substr(kHllHeaderBytes);
  while (!runs.empty()) {
    const Run run = TakeRun(&runs);
    if (!text.empty()) text.push_back(' ');
    if (run.rank != 0) {
      text.append("v:").append(std::to_string(run.rank)).append(",");
    } else {
      text.append(run.wide ? "Z:" : "z:");
    }
    text.append(std::to_string(run.length));
  }
  return text;
}

std::string EncodeHyperLogLog(const HllRegisters& registers, bool dense, uint64_t sparse_max_bytes,
                              uint64_t raw_count) {
  if (!dense) {
    std::string value = Header(kSparse, raw_count);
    const uint64_t most = std::max(sparse_max_bytes, kEmptySparseBytes);
    if (AppendSparse(registers, most, &value)) return value;
  }
  std::string value = Header(kDense, raw_count);
  value.reserve(kDenseBytes);
  AppendDense(registers, &value);
  return value;
}

}  // namespace cartwheel
