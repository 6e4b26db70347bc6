#include "values/hyperloglog.h"

#include <bit>
#include <cmath>
#include <limits>

#include "values/murmur.h"

namespace cartwheel {
namespace {

constexpr int kIndexBits = 14;
constexpr int kRankBits = 6;
constexpr double kCount = kHllRegisters;
// 1 / (2 ln 2): the bias of many registers.
constexpr double kAlpha = 0.721347520444481703680;
// Redis's seed, so that its HyperLogLogs and ours are the same.
constexpr uint64_t kElementSeed = 0xadc83b19;

// Ertl's sigma: the term for the empty registers. `x` is their share.
double Sigma(double x) {
  if (x == 1) return std::numeric_limits<double>::infinity();
  double weight = 1;
  double sum = x;
  double before;
  do {
    before = sum;
    x *= x;
    sum += x * weight;
    weight += weight;
  } while (sum != before);
  return sum;
}

// Ertl's tau: the term for the full registers. `x` is the share of the others.
double Tau(double x) {
  if (x == 0 || x == 1) return 0;
  double weight = 1;
  double sum = 1 - x;
  double before;
  do {
    before = sum;
    x = std::sqrt(x);
    weight *= 0.5;
    sum -= (1 - x) * (1 - x) * weight;
  } while (sum != before);
  return sum / 3;
}

}  // namespace

HllMark MarkOf(std::string_view element) {
  const uint64_t hash = Murmur64(element, kElementSeed);
  // Set a bit above the remaining 50. A hash of zeros then gets the greatest rank.
  const uint64_t rest = hash >> kIndexBits | 1ULL << (64 - kIndexBits);
  return {static_cast<uint16_t>(hash % kHllRegisters),
          static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

uint64_t EstimateCount(const HllRegisters& registers) {
  // Corrupted registers may hold ranks up to 63, which no element has. The sum ignores those.
  std::array<uint32_t, 1 << kRankBits> with_rank{};
  for (const uint8_t rank : registers) ++with_rank[rank];
  double sum = kCount * Tau((kCount - with_rank[kHllMaxRank]) / kCount);
  for (size_t rank = kHllMaxRank - 1; rank >= 1; --rank) sum = 0.5 * (sum + with_rank[rank]);
  sum += kCount * Sigma(with_rank[0] / kCount);
  return static_cast<uint64_t>(std::llround(kAlpha * kCount * kCount / sum));
}

}  // namespace cartwheel
