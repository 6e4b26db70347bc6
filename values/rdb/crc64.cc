#include "values/rdb/crc64.h"

#include <array>
#include <utility>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr uint64_t kPolynomial = 0x95ac9329ac4bc9b5;  // 0xad93d23594c935a9 with its bits reversed
constexpr size_t kSummedBytes = 16;                   // at a time

// A byte's effect on the sum, by the number of bytes that follow it.
using ByteSums = std::array<std::array<uint64_t, 256>, kSummedBytes>;

constexpr ByteSums MakeByteSums() {
  ByteSums sums{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    uint64_t sum = byte;
    for (int bit = 0; bit < 8; ++bit) sum = (sum >> 1) ^ ((sum & 1) != 0 ? kPolynomial : 0);
    sums[0][byte] = sum;
  }
  for (size_t behind = 1; behind < kSummedBytes; ++behind) {
    for (size_t byte = 0; byte < 256; ++byte) {
      const uint64_t sum = sums[behind - 1][byte];
      sums[behind][byte] = sums[0][sum & 0xff] ^ (sum >> 8);
    }
  }
  return sums;
}

constexpr ByteSums kByteSums = MakeByteSums();

constexpr uint8_t ByteOf(const uint64_t (&words)[2], size_t at) {
  return static_cast<uint8_t>(words[at / 8] >> (8 * (at % 8)));
}

template <size_t... kAt>
uint64_t SumOf(const uint64_t (&words)[2], std::index_sequence<kAt...>) {
  return (kByteSums[kSummedBytes - 1 - kAt][ByteOf(words, kAt)] ^ ...);
}

// A sum is a polynomial, whose highest bit is the coefficient of x^0. This is the product of two,
// modulo kPolynomial.
uint64_t ProductOfSums(uint64_t a, uint64_t b) {
  uint64_t product = 0;
  for (; a != 0; a <<= 1) {
    if ((a >> 63) != 0) product ^= b;
    b = (b >> 1) ^ ((b & 1) != 0 ? kPolynomial : 0);
  }
  return product;
}

}  // namespace

// Each byte of zeros multiplies the sum by x^8.
uint64_t ExtendCrc64ByZeros(uint64_t sum, uint64_t count) {
  for (uint64_t power = uint64_t{1} << (63 - 8); count != 0; count >>= 1) {
    if ((count & 1) != 0) sum = ProductOfSums(sum, power);
    power = ProductOfSums(power, power);
  }
  return sum;
}

uint64_t ExtendCrc64(uint64_t sum, std::string_view bytes) {
  for (; bytes.size() >= kSummedBytes; bytes.remove_prefix(kSummedBytes)) {
    const uint64_t words[] = {sum ^ GetFixed64(bytes.data()), GetFixed64(bytes.data() + 8)};
    sum = SumOf(words, std::make_index_sequence<kSummedBytes>());
  }
  for (const char byte : bytes) {
    sum = kByteSums[0][(sum ^ static_cast<uint8_t>(byte)) & 0xff] ^ (sum >> 8);
  }
  return sum;
}

uint64_t Crc64(std::string_view bytes, WorkMeter* meter) {
  uint64_t sum = 0;
  ForEachPiece(meter, bytes.size(), [&](size_t begin, size_t count) {
    sum = ExtendCrc64(sum, bytes.substr(begin, count));
  });
  return sum;
}

}  // namespace cartwheel
