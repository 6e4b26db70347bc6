#include "values/rdb/dump_writer.h"

#include <bit>
#include <limits>

#include "base/coding.h"
#include "base/decimal.h"
#include "values/rdb/crc64.h"
#include "values/rdb/lzf.h"

namespace cartwheel {
namespace {

// The longest text that may be written in the integer form.
constexpr size_t kMostDigits = 11;
// Redis compresses no shorter string. A longer one would hold up the node.
constexpr size_t kLeastCompressed = 21;
constexpr size_t kMostCompressed = 1 << 20;
constexpr uint64_t kCompressWork = 10;  // for each byte

template <typename Integer>
bool Fits(int64_t number) {
  return number >= std::numeric_limits<Integer>::min() &&
         number <= std::numeric_limits<Integer>::max();
}

void PutLowBytes(uint64_t value, size_t bytes, std::string* out) {
  for (; bytes > 0; --bytes, value >>= 8) out->push_back(static_cast<char>(value));
}

}  // namespace

void DumpWriter::Count(uint64_t count) {
  if (count < 1 << 6) {
    out_.push_back(static_cast<char>(count));
  } else if (count < 1 << 14) {
    out_.push_back(static_cast<char>(0x40 | count >> 8));
    out_.push_back(static_cast<char>(count));
  } else if (count <= UINT32_MAX) {
    out_.push_back(static_cast<char>(0x80));
    PutFixed32(&out_, __builtin_bswap32(static_cast<uint32_t>(count)));
  } else {
    out_.push_back(static_cast<char>(0x81));
    PutFixed64(&out_, __builtin_bswap64(count));
  }
}

void DumpWriter::String(std::string_view text) {
  const auto number = text.size() <= kMostDigits ? ParseInteger(text) : std::nullopt;
  if (!number || !Fits<int32_t>(*number)) {
    if (TryCompressed(text)) return;
    Count(text.size());
    AppendMetered(meter_, text, &out_);
    return;
  }
  const int width = Fits<int8_t>(*number) ? 0 : Fits<int16_t>(*number) ? 1 : 2;
  out_.push_back(static_cast<char>(0xc0 | width));
  PutLowBytes(static_cast<uint64_t>(*number), size_t{1} << width, &out_);
}

// Returns false, and writes nothing, if compression would not save room.
bool DumpWriter::TryCompressed(std::string_view text) {
  if (text.size() < kLeastCompressed || text.size() > kMostCompressed) return false;
  const std::string packed = Pack(text);
  Spend(meter_, kCompressWork * text.size());
  if (packed.size() + kMostCountBytes >= text.size()) return false;
  out_.push_back(static_cast<char>(0xc3));
  Count(packed.size());
  Count(text.size());
  out_.append(packed);
  return true;
}

void DumpWriter::Score(double score) { PutFixed64(&out_, std::bit_cast<uint64_t>(score)); }

void DumpWriter::Fixed64(uint64_t value) { PutFixed64(&out_, value); }

std::string DumpWriter::Finish(uint16_t version) {
  PutLowBytes(version, kDumpVersionBytes, &out_);
  PutFixed64(&out_, Crc64(out_, meter_));
  return std::move(out_);
}

}  // namespace cartwheel
