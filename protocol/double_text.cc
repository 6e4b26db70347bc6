// The digits are those of Grisu2, as in Redis: Florian Loitsch, "Printing Floating-Point Numbers
// Quickly and Accurately with Integers" (2010). std::to_chars finds shorter ones now and then. But
// a script may make a name of such a text, and the name may have come from Redis.
#include "protocol/double_text.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstdlib>

namespace cartwheel {
namespace {

using Wide = __uint128_t;

// 10^decimal, as bits x 2^binary. The highest bit is set.
struct PowerOfTen {
  uint64_t bits;
  int binary;
  int decimal;
};

constexpr uint64_t RoundedHighHalf(Wide wide) {
  return static_cast<uint64_t>((wide + (Wide{1} << 63)) >> 64);
}

// Works with 124 bits, so that the errors of all steps stay far below the result's last bit.
constexpr PowerOfTen MakePowerOfTen(int decimal) {
  constexpr Wide kLeast = Wide{1} << 123;
  Wide bits = kLeast;
  int binary = -123;
  for (int step = 0; step < std::max(decimal, -decimal); ++step) {
    bits = decimal > 0 ? bits * 10 : bits * 16 / 10;
    if (decimal < 0) binary -= 4;
    for (; bits >= 2 * kLeast; ++binary) bits /= 2;
  }
  return {RoundedHighHalf(bits << 4), binary + 60, decimal};
}

constexpr auto kPowersOfTen = [] {
  std::array<PowerOfTen, 80> powers{};
  int decimal = -308;
  for (PowerOfTen& power : powers) {
    power = MakePowerOfTen(decimal);
    decimal += 8;
  }
  return powers;
}();

// digits x 10^exponent
struct DecimalDigits {
  uint64_t digits;
  int exponent;
};

// The numbers that parse back to one double. Each is in units of 2^-point x 10^exponent.
struct RoundingInterval {
  uint64_t top;
  uint64_t width;
  uint64_t top_to_value;
  int point;  // 32 to 60
  int exponent;
};

// The value is finite and above 0.
RoundingInterval IntervalAround(double value) {
  constexpr uint64_t kHiddenBit = uint64_t{1} << 52;
  const auto raw = std::bit_cast<uint64_t>(value);
  const auto biased = static_cast<int>(raw >> 52);
  const uint64_t significand = raw % kHiddenBit + (biased != 0 ? kHiddenBit : 0);
  const int shift = std::countl_zero(significand);
  const int binary = std::max(biased, 1) - 1075 - shift;
  const uint64_t middle = significand << shift;
  const uint64_t above = uint64_t{1} << (shift - 1);
  // The doubles below a power of two lie twice as close together.
  const uint64_t below = significand == kHiddenBit ? above / 2 : above;

  const auto point_with = [binary](const PowerOfTen& power) { return -binary - power.binary - 64; };
  const PowerOfTen& power = *std::ranges::partition_point(
      kPowersOfTen, [&](const PowerOfTen& tried) { return point_with(tried) > 60; });
  const auto scaled = [&power](uint64_t bits) { return RoundedHighHalf(Wide{bits} * power.bits); };
  // A product may be one unit off, so both ends move inwards.
  const uint64_t top = scaled(middle + above) - 1;
  const uint64_t bottom = scaled(middle - below) + 1;
  return {top, top - bottom, top - scaled(middle), point_with(power), -power.decimal};
}

// Cuts the top to the fewest digits that stay inside. Then moves the last one towards the value.
DecimalDigits DigitsWithin(RoundingInterval interval) {
  const uint64_t one = uint64_t{1} << interval.point;
  DecimalDigits found{interval.top >> interval.point, interval.exponent};
  uint64_t rest = interval.top & (one - 1);  // from the digits up to the top
  uint64_t unit = one;                       // of the last digit
  if (rest <= interval.width) {
    for (; rest + found.digits % 10 * unit <= interval.width; ++found.exponent) {
      rest += found.digits % 10 * unit;
      found.digits /= 10;
      unit *= 10;
    }
  } else {
    for (; rest >= interval.width; --found.exponent) {
      found.digits = found.digits * 10 + (rest * 10 >> interval.point);
      rest = rest * 10 & (one - 1);
      interval.width *= 10;
      interval.top_to_value *= 10;
    }
  }
  const uint64_t wanted = interval.top_to_value;
  while (rest < wanted && interval.width - rest >= unit &&
         (rest + unit < wanted || wanted - rest > rest + unit - wanted)) {
    --found.digits;
    rest += unit;
  }
  return found;
}

// Redis chooses between 1500, 0.0015 and 1.5e-7 by the places of the first and the last digit.
std::string LayOutDigits(DecimalDigits number) {
  std::string text = std::to_string(number.digits);
  const int last = number.exponent;
  const int first = last + static_cast<int>(text.size()) - 1;
  if (last >= 0 && last < 8) return text.append(static_cast<size_t>(last), '0');
  if (last < 0 && (last > -7 || std::abs(first) < 4)) {
    if (first < 0) text.insert(0, static_cast<size_t>(-first), '0');
    return text.insert(text.size() - static_cast<size_t>(-last), 1, '.');
  }
  if (text.size() > 1) text.insert(1, 1, '.');
  return text.append(first < 0 ? "e" : "e+").append(std::to_string(first));
}

}  // namespace

std::string FormatDouble(double value) {
  constexpr double kMostWhole = 0x1p62;  // that Redis prints with all its digits
  if (value == 0) return std::signbit(value) ? "-0" : "0";
  if (std::abs(value) <= kMostWhole) {
    const auto whole = static_cast<int64_t>(value);
    if (static_cast<double>(whole) == value) return std::to_string(whole);
  }
  if (std::isnan(value)) return "nan";
  std::string text =
      std::isinf(value) ? "inf" : LayOutDigits(DigitsWithin(IntervalAround(std::abs(value))));
  if (value < 0) text.insert(0, 1, '-');
  return text;
}

}  // namespace cartwheel
