// CRC64: the checksum at the end of Redis's dumps. Its polynomial is that of David Jones, its bits
// are reflected, and it begins and ends without an XOR.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/work_meter.h"

namespace cartwheel {

uint64_t Crc64(std::string_view bytes, WorkMeter* meter = nullptr);
// The sum of some bytes, whose sum is `sum`, followed by `bytes`.
uint64_t ExtendCrc64(uint64_t sum, std::string_view bytes);
// The same for `count` bytes of zeros, in a time that hardly depends on the count.
uint64_t ExtendCrc64ByZeros(uint64_t sum, uint64_t count);

}  // namespace cartwheel
