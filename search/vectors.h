// Distances between vectors, which are the bytes of 32-bit floats. All processors give the same
// bits, because they add in the same order. Any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "search/definition.h"

namespace cartwheel {

// Clients send vectors with numbers of their field's type, the low byte first.
size_t NumberBytes(VectorType type);
// Rounds to the nearest number of that type, which may be infinite.
void AppendVectorNumber(VectorType type, double number, std::string* out);
// Replaces `floats`. Only FLOAT64 loses digits.
void ConvertVector(VectorType type, std::string_view numbers, std::string* floats);

// For COSINE, scales a vector to length 1. Returns false if a number is not finite.
bool PrepareVector(VectorMetric metric, std::span<char> vector);

// For prepared vectors of one size. L2 gives the squared distance, and the others 1 minus the
// product. It is never NaN. Meanwhile it loads as many bytes at `next` into the cache.
float VectorDistance(VectorMetric metric, std::string_view a, const char* b, const char* next);
// The same without AVX2.
float BaselineVectorDistance(VectorMetric metric, std::string_view a, const char* b,
                             const char* next);

}  // namespace cartwheel
