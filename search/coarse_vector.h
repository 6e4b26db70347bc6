// A coarse copy of a vector has one byte for each number, and knows its own error. It gives a lower
// bound of a distance, so a search reads few whole vectors. It changes no answer. Any thread.
//
//   copy := step:double error:double length:double { code:int8 }
//
// The copy is `step` times the codes. `error` is its distance from the vector.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "search/definition.h"

namespace cartwheel {

struct CoarseHead {
  double step = 0;
  double error = 0;
  double length = 0;  // of the exact vector
};

// The bytes of a copy. A short vector takes few cache lines, so it has none.
constexpr size_t CoarseBytes(size_t dimensions) {
  return dimensions < 64 ? 0 : sizeof(CoarseHead) + dimensions;
}

// Appends the copy of a prepared vector.
void AppendCoarseCopy(std::string_view vector, std::string* out);
// Has the form of cells, with copies in place of vectors, and no other values. It is empty if there
// is no copy. The allocator packs these short strings, so a scan reads memory nearly in order.
std::string CoarseCellsOf(const IndexDefinition& definition, std::string_view cells);

class CoarseQuery {
 public:
  // For a prepared vector that is long enough for a copy.
  CoarseQuery(VectorMetric metric, std::string_view vector);

  // VectorDistance gives at least this for the vector of a copy. Meanwhile it loads the copy at
  // `next` into the cache.
  double LeastDistance(const char* copy, const char* next) const;

 private:
  VectorMetric metric_;
  std::vector<int16_t> codes_;
  CoarseHead head_;
};

}  // namespace cartwheel
