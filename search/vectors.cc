#include "search/vectors.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>

#include "base/coding.h"
#include "base/prefetch.h"

namespace cartwheel {
namespace {

using FourFloats = float __attribute__((vector_size(16)));
// Number i goes into sum i % kLanes, whatever the width of a register.
constexpr size_t kLanes = 32;

float FloatAt(const char* bytes) { return std::bit_cast<float>(GetFixed32(bytes)); }

// The two types of 16 bits differ only in how many of them the fraction has.
uint16_t ShortFloatOf(double number, int fraction_bits) {
  const int bias = (1 << (14 - fraction_bits)) - 1;
  const int exponent = std::clamp(std::ilogb(number), 1 - bias, bias + 1);
  // The significand's leading bit, and a carry of the rounding, both add to the exponent.
  const double bits = ((exponent + bias - 1) << fraction_bits) +
                      std::nearbyint(std::ldexp(std::abs(number), fraction_bits - exponent));
  const double infinity = (2 * bias + 1) << fraction_bits;
  return static_cast<uint16_t>(std::min(infinity, bits) + (std::signbit(number) ? 0x8000 : 0));
}

float VectorNumberAt(VectorType type, const char* bytes) {
  if (type == VectorType::kFloat64)
    return static_cast<float>(std::bit_cast<double>(GetFixed64(bytes)));
  const uint32_t bits = static_cast<uint8_t>(bytes[0]) | static_cast<uint8_t>(bytes[1]) << 8;
  if (type == VectorType::kBFloat16) return std::bit_cast<float>(bits << 16);
  if ((bits & 0x7c00) == 0x7c00) return INFINITY;
  // The factor makes up for the bias of the exponent.
  return std::bit_cast<float>((bits & 0x8000) << 16 | (bits & 0x7fff) << 13) * 0x1p112F;
}

template <bool kIsL2, typename Floats>
[[gnu::always_inline]] inline void AddProduct(const char* a, const char* b, Floats* sum) {
  Floats x;
  Floats y;
  std::memcpy(&x, a, sizeof(x));
  std::memcpy(&y, b, sizeof(y));
  if constexpr (kIsL2) x = y = x - y;
  *sum += x * y;
}

template <bool kIsL2, typename Floats>
[[gnu::always_inline]] inline float SumProducts(std::string_view a, const char* b,
                                                const char* next) {
  constexpr size_t kStep = kLanes * sizeof(float);
  constexpr size_t kRegisters = kStep / sizeof(Floats);
  Floats sums[kRegisters] = {};
  size_t at = 0;
  for (; at + kStep <= a.size(); at += kStep) {
    __builtin_prefetch(next + at, 0, 2);
    __builtin_prefetch(next + at + kCacheLineBytes, 0, 2);
#pragma GCC unroll 8
    for (size_t i = 0; i < kRegisters; ++i)
      AddProduct<kIsL2>(a.data() + at + i * sizeof(Floats), b + at + i * sizeof(Floats), &sums[i]);
  }
  FourFloats part[kLanes / 4];
  std::memcpy(part, sums, kStep);
  const FourFloats four =
      ((part[0] + part[1]) + (part[2] + part[3])) + ((part[4] + part[5]) + (part[6] + part[7]));
  float sum = (four[0] + four[1]) + (four[2] + four[3]);
  for (; at < a.size(); at += sizeof(float)) AddProduct<kIsL2>(a.data() + at, b + at, &sum);
  return sum;
}

template <typename Floats>
[[gnu::always_inline]] inline float DistanceBy(VectorMetric metric, std::string_view a,
                                               const char* b, const char* next) {
  const float distance = metric == VectorMetric::kL2 ? SumProducts<true, Floats>(a, b, next)
                                                     : 1 - SumProducts<false, Floats>(a, b, next);
  return std::isnan(distance) ? INFINITY : distance;
}

#if defined(__x86_64__)
[[gnu::target("avx2")]] float DistanceWithAvx2(VectorMetric metric, std::string_view a,
                                               const char* b, const char* next) {
  using EightFloats = float __attribute__((vector_size(32)));
  const float distance = DistanceBy<EightFloats>(metric, a, b, next);
  // With our flags g++ leaves this out, and each switch between AVX and SSE then stalls.
  __builtin_ia32_vzeroupper();
  return distance;
}
#endif

}  // namespace

size_t NumberBytes(VectorType type) {
  return type == VectorType::kFloat32 ? 4 : type == VectorType::kFloat64 ? 8 : 2;
}

void AppendVectorNumber(VectorType type, double number, std::string* out) {
  if (type == VectorType::kFloat64) return PutFixed64(out, std::bit_cast<uint64_t>(number));
  if (type == VectorType::kFloat32)
    return PutFixed32(out, std::bit_cast<uint32_t>(static_cast<float>(number)));
  const uint16_t bits = ShortFloatOf(number, type == VectorType::kFloat16 ? 10 : 7);
  out->push_back(static_cast<char>(bits));
  out->push_back(static_cast<char>(bits >> 8));
}

void ConvertVector(VectorType type, std::string_view numbers, std::string* floats) {
  if (type == VectorType::kFloat32) {
    floats->assign(numbers);
    return;
  }
  const size_t width = NumberBytes(type);
  floats->resize(numbers.size() / width * sizeof(float));
  for (size_t i = 0; i < numbers.size() / width; ++i) {
    const float number = VectorNumberAt(type, &numbers[i * width]);
    std::memcpy(floats->data() + i * sizeof(number), &number, sizeof(number));
  }
}

bool PrepareVector(VectorMetric metric, std::span<char> vector) {
  double squares = 0;
  for (size_t at = 0; at < vector.size(); at += sizeof(float)) {
    const double number = FloatAt(&vector[at]);
    squares += number * number;
  }
  if (!std::isfinite(squares)) return false;
  if (metric != VectorMetric::kCosine || squares == 0) return true;
  const double scale = 1 / std::sqrt(squares);
  for (size_t at = 0; at < vector.size(); at += sizeof(float)) {
    const auto number = static_cast<float>(FloatAt(&vector[at]) * scale);
    std::memcpy(&vector[at], &number, sizeof(number));
  }
  return true;
}

float BaselineVectorDistance(VectorMetric metric, std::string_view a, const char* b,
                             const char* next) {
  return DistanceBy<FourFloats>(metric, a, b, next);
}

float VectorDistance(VectorMetric metric, std::string_view a, const char* b, const char* next) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return DistanceWithAvx2(metric, a, b, next);
#endif
  return BaselineVectorDistance(metric, a, b, next);
}

}  // namespace cartwheel
