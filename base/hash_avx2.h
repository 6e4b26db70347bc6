// Hash64 for an x86 processor that has AVX2. It halves the time for a long input. The result is the
// same.
#pragma once

#include <cstddef>
#include <cstdint>

namespace cartwheel {

// Its file may use AVX2 anywhere. So it shares no inline function with the others.
uint64_t Hash64WithAvx2(const char* bytes, size_t size, uint64_t seed);

}  // namespace cartwheel
