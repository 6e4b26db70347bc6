#include "values/rdb/cbor.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <utility>

#include "base/coding.h"
#include "values/float_text.h"
#include "values/json_printing.h"

namespace cartwheel {
namespace {

double DoubleOfDecimal(std::string_view decimal) { return ParseDouble(decimal).value_or(0); }

double ShortestOfFloat(float number) {
  return std::isfinite(number) ? DoubleOfDecimal(fmt::to_string(number)) : number;
}

struct HalfFormat {
  int fraction_bits;
  int least_exponent;  // of a normal number
};
constexpr HalfFormat kHalfFloat{10, -14};
constexpr HalfFormat kBrainFloat{7, -126};

// The first rounding to 1, 2, ... digits that gives `number` again in this format. As in Redis,
// a whole number keeps all its digits.
double ShortestOfHalf(double number, const HalfFormat& format) {
  constexpr int kMostDigits = 5;
  if (!std::isfinite(number) || number == std::trunc(number)) return number;
  const auto magnitude = static_cast<int>(std::floor(std::log10(std::abs(number))));
  for (int places = -magnitude; places < kMostDigits - magnitude; ++places) {
    const int64_t digits = std::llround(number * std::pow(10.0, places));
    const double rounded = DoubleOfDecimal(fmt::format("{}e{}", digits, -places));
    const int unit = std::max(std::ilogb(rounded), format.least_exponent) - format.fraction_bits;
    if (std::ldexp(std::nearbyint(std::ldexp(rounded, -unit)), unit) == number) return rounded;
  }
  return number;
}

class CborReader {
 public:
  CborReader(std::string_view cbor, uint64_t most_bytes, WorkMeter* meter)
      : in_(cbor), most_bytes_(most_bytes), meter_(meter) {}

  Result<std::string> Read() {
    Value(0);
    if (out_.size() > most_bytes_) return Error(ErrorCode::kTooMany, "the document is too large");
    if (!in_.done()) return Error(ErrorCode::kInvalid, "the CBOR is damaged, or nests too deeply");
    return std::move(out_);
  }

 private:
  enum class Major : uint8_t { kUnsigned, kNegative, kBytes, kText, kArray, kMap, kTag, kSimple };
  struct Head {
    Major major;
    uint64_t number;
    size_t width = 0;  // of the number, if it follows the first byte
  };
  static constexpr int kMostDepth = 128;
  static constexpr uint64_t kBrainFloatTag = 65536;

  Head ReadHead() {
    const uint8_t first = in_.Byte();
    Head head{static_cast<Major>(first >> 5), first & 31U};
    if (head.number < 24) return head;
    if (head.number > 27) in_.Fail();
    head.width = size_t{1} << (std::exchange(head.number, 0) - 24);
    for (const char byte : in_.Raw(head.width)) {
      head.number = head.number << 8 | static_cast<uint8_t>(byte);
    }
    return head;
  }

  std::string_view String(Major major) {
    const Head head = ReadHead();
    if (head.major != major) in_.Fail();
    return in_.Raw(head.number);
  }

  // Escapes make a text up to six times as long, so it goes in pieces.
  void Text(std::string_view text) {
    out_ += '"';
    ForEachPiece(meter_, text.size(), [&](size_t begin, size_t count) {
      if (out_.size() > most_bytes_) return;
      std::string quoted;
      AppendJsonString(text.substr(begin, count), &quoted);
      out_.append(quoted, 1, quoted.size() - 2);
    });
    out_ += '"';
  }

  // Begins an item of a container. Returns false if the reader must stop.
  bool Begins(uint64_t index) {
    Spend(meter_, kReadElementWork);
    if (index > 0) out_ += ',';
    return in_.ok() && out_.size() <= most_bytes_;
  }

  void Value(int depth) {
    const Head head = ReadHead();
    if (!in_.ok()) return;
    switch (head.major) {
      case Major::kUnsigned: out_ += std::to_string(head.number); return;
      case Major::kNegative:
        if (head.number > INT64_MAX) return in_.Fail();
        out_ += std::to_string(-1 - static_cast<int64_t>(head.number));
        return;
      case Major::kBytes: return in_.Fail();
      case Major::kText: return Text(in_.Raw(head.number));
      case Major::kSimple: return Simple(head);
      default:
        if (depth == kMostDepth) return in_.Fail();
        return head.major == Major::kTag ? PackedArray(head.number) : Container(head, depth);
    }
  }

  void Container(const Head& head, int depth) {
    const bool is_map = head.major == Major::kMap;
    out_ += is_map ? '{' : '[';
    for (uint64_t index = 0; index < head.number && Begins(index); ++index) {
      if (is_map) {
        Text(String(Major::kText));
        out_ += ':';
      }
      Value(depth + 1);
    }
    out_ += is_map ? '}' : ']';
  }

  void Simple(const Head& head) {
    constexpr std::string_view kWords[] = {"false", "true", "null"};
    if (head.width > 1) return AppendJsonDouble(FloatOf(head.number, head.width), &out_);
    if (head.number < 20 || head.number > 22) return in_.Fail();
    out_ += kWords[head.number - 20];
  }

  static double FloatOf(uint64_t bits, size_t width) {
    if (width == sizeof(double)) return std::bit_cast<double>(bits);
    if (width == sizeof(float)) return std::bit_cast<float>(static_cast<uint32_t>(bits));
    const auto exponent = static_cast<int>(bits >> 10 & 31);
    if (exponent == 31) return std::numeric_limits<double>::quiet_NaN();
    const auto digits = static_cast<double>((bits & 1023) | (exponent > 0 ? 1024 : 0));
    return std::ldexp(bits >> 15 != 0 ? -digits : digits, std::max(exponent, 1) - 25);
  }

  // Redis shows a packed float with the fewest digits that its own width needs.
  double PackedFloat(uint64_t tag, uint64_t bits, size_t width) {
    if (width == sizeof(double)) return FloatOf(bits, width);
    Spend(meter_, kCommandWork);
    if (width == sizeof(float)) return ShortestOfFloat(static_cast<float>(FloatOf(bits, width)));
    // A brain float is the high half of a float.
    return tag == kBrainFloatTag ? ShortestOfHalf(FloatOf(bits << 16, sizeof(float)), kBrainFloat)
                                 : ShortestOfHalf(FloatOf(bits, width), kHalfFloat);
  }

  // The bits of a tag are 010, float, signed, little-endian, and two for the width.
  void PackedArray(uint64_t tag) {
    const bool is_float = tag == kBrainFloatTag || (tag >= 84 && tag <= 86);
    const bool is_integer = tag >> 4 == 4 && ((tag & 7) == 0 || (tag & 7) > 4);
    const size_t width = size_t{is_float ? 2U : 1U} << (tag & 3);
    const std::string_view bytes = String(Major::kBytes);
    if ((!is_float && !is_integer) || bytes.size() % width != 0) return in_.Fail();
    out_ += '[';
    for (size_t at = 0; at < bytes.size() && Begins(at); at += width) {
      uint64_t bits = 0;
      std::memcpy(&bits, bytes.data() + at, width);
      if (is_float) {
        AppendJsonDouble(PackedFloat(tag, bits, width), &out_);
      } else if ((tag & 8) != 0) {
        const size_t unused = 64 - 8 * width;
        out_ += std::to_string(static_cast<int64_t>(bits << unused) >> unused);
      } else {
        out_ += std::to_string(bits);
      }
    }
    out_ += ']';
  }

  Reader in_;
  const uint64_t most_bytes_;
  WorkMeter* const meter_;
  std::string out_;
};

}  // namespace

Result<std::string> JsonOfCbor(std::string_view cbor, uint64_t most_bytes, WorkMeter* meter) {
  return CborReader(cbor, most_bytes, meter).Read();
}

}  // namespace cartwheel
