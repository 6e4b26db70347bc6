#include "search/coarse_vector.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>
#include <span>

#include "base/coding.h"
#include "base/prefetch.h"
#include "search/cells.h"

namespace cartwheel {
namespace {

constexpr int32_t kMostStoredCode = 127;

template <typename Code>
CoarseHead Quantize(std::string_view vector, int32_t most_code, std::span<Code> codes) {
  const auto number = [vector](size_t i) -> double {
    return std::bit_cast<float>(GetFixed32(&vector[i * sizeof(float)]));
  };
  double greatest = 0;
  for (size_t i = 0; i < codes.size(); ++i) greatest = std::max(greatest, std::abs(number(i)));
  CoarseHead head{greatest / most_code};
  const double scale = greatest == 0 ? 0 : most_code / greatest;
  for (size_t i = 0; i < codes.size(); ++i) {
    const double exact = number(i);
    const auto code = static_cast<int32_t>(exact * scale + std::copysign(0.5, exact));
    const double lost = exact - code * head.step;
    codes[i] = static_cast<Code>(code);
    head.error += lost * lost;
    head.length += exact * exact;
  }
  head.error = std::sqrt(head.error);
  head.length = std::sqrt(head.length);
  return head;
}

// At -O2, g++ vectorizes only a loop that leaves no rest.
[[gnu::always_inline]] inline int32_t SumCodeProducts(std::span<const int16_t> query,
                                                      const int8_t* codes) {
  const size_t whole = query.size() & ~size_t{31};
  int32_t sum = 0;
  for (size_t i = 0; i < whole; ++i) sum += query[i] * codes[i];
  for (size_t i = whole; i < query.size(); ++i) sum += query[i] * codes[i];
  return sum;
}

#if defined(__x86_64__)
[[gnu::target("avx2")]] int32_t CodeProductWithAvx2(std::span<const int16_t> query,
                                                    const int8_t* codes) {
  const int32_t sum = SumCodeProducts(query, codes);
  __builtin_ia32_vzeroupper();  // as in search/vectors.cc
  return sum;
}
#endif

int32_t CodeProduct(std::span<const int16_t> query, const int8_t* codes) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("avx2")) return CodeProductWithAvx2(query, codes);
#endif
  return SumCodeProducts(query, codes);
}

}  // namespace

void AppendCoarseCopy(std::string_view vector, std::string* out) {
  const size_t dimensions = vector.size() / sizeof(float);
  const size_t begin = out->size();
  out->resize(begin + sizeof(CoarseHead) + dimensions);
  auto* const codes = reinterpret_cast<int8_t*>(out->data() + begin + sizeof(CoarseHead));
  const CoarseHead head = Quantize(vector, kMostStoredCode, std::span(codes, dimensions));
  std::memcpy(out->data() + begin, &head, sizeof(head));
}

std::string CoarseCellsOf(const IndexDefinition& definition, std::string_view cells) {
  const auto has_copies = [](const IndexField& field) {
    return CoarseBytes(field.dimensions) != 0;
  };
  if (cells.empty() || std::ranges::none_of(definition.fields, has_copies)) return {};
  std::string coarse(sizeof(uint32_t) * definition.fields.size(), '\0');
  for (size_t i = 0; i < definition.fields.size(); ++i) {
    if (has_copies(definition.fields[i])) {
      const size_t bytes = definition.fields[i].dimensions * sizeof(float);
      const std::string_view values = CellOf(definition, cells, i).values;
      for (size_t at = 0; at < values.size(); at += bytes)
        AppendCoarseCopy(values.substr(at, bytes), &coarse);
    }
    const auto end = static_cast<uint32_t>(coarse.size());
    std::memcpy(coarse.data() + sizeof(end) * i, &end, sizeof(end));
  }
  coarse.shrink_to_fit();
  return coarse;
}

CoarseQuery::CoarseQuery(VectorMetric metric, std::string_view vector)
    : metric_(metric), codes_(vector.size() / sizeof(float)) {
  // The sum of products must fit 32 bits.
  const size_t most_code = std::min<size_t>(INT16_MAX, INT32_MAX / kMostStoredCode / codes_.size());
  head_ = Quantize(vector, static_cast<int32_t>(most_code), std::span(codes_));
}

// With the copies q' and x', q·x = q'·x' + (q - q')·x' + q·(x - x'). The Cauchy-Schwarz inequality
// bounds the last two terms.
double CoarseQuery::LeastDistance(const char* copy, const char* next) const {
  CoarseHead row;
  std::memcpy(&row, copy, sizeof(row));
  const char* const last = next + CoarseBytes(codes_.size()) - 1;
  PrefetchRange(next, last);
  PrefetchLine(last);
  const int32_t codes = CodeProduct(codes_, reinterpret_cast<const int8_t*>(copy + sizeof(row)));
  const double most_product = codes * head_.step * row.step +
                              head_.error * (row.length + row.error) + head_.length * row.error;
  // VectorDistance rounds each step to a float. Its numbers may also underflow, or overflow.
  using Float = std::numeric_limits<float>;
  const double rounding = static_cast<double>(codes_.size()) * Float::epsilon();
  if (metric_ == VectorMetric::kL2) {
    const double squares = head_.length * head_.length + row.length * row.length;
    return squares - 2 * most_product - 2 * rounding * squares - Float::min();
  }
  const double lengths = head_.length * row.length;
  if (lengths > Float::max() / 2) return -std::numeric_limits<double>::infinity();
  return 1 - most_product - rounding * lengths - Float::epsilon();
}

}  // namespace cartwheel
