// ValueStart: which value of a key an expiry belongs to. It is the value of each
// entry in the key's expiry. So an EXPIRE does not end a collection that another side has deleted
// and written anew (docs/internals/removals.md).
//
//   start := [began:fixed64 [previous_end:fixed64]]      a missing time is 0
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "storage/collection/element.h"

namespace cartwheel {

struct ValueStart {
  uint64_t began = 0;         // the hybrid time of the value's first write
  uint64_t previous_end = 0;  // when the key's value before it was removed; not after `began`

  static ValueStart Of(std::string_view bytes) {
    constexpr size_t kTime = sizeof(uint64_t);
    return {bytes.size() >= kTime ? GetFixed64(bytes.data()) : 0,
            bytes.size() >= 2 * kTime ? GetFixed64(bytes.data() + kTime) : 0};
  }
  // The latest times of concurrent entries.
  static ValueStart Of(const Element& expiry) {
    ValueStart latest;
    for (const Entry& entry : expiry.entries) {
      const ValueStart one = Of(entry.value);
      latest = {std::max(latest.began, one.began), std::max(latest.previous_end, one.previous_end)};
    }
    return latest;
  }
  static bool IsSound(std::string_view bytes) {
    return bytes.size() % sizeof(uint64_t) == 0 && bytes.size() <= 2 * sizeof(uint64_t) &&
           Of(bytes).previous_end <= Of(bytes).began;
  }

  std::string Encode() const {
    std::string bytes;
    PutFixed64(&bytes, began);
    if (previous_end != 0) PutFixed64(&bytes, previous_end);
    return bytes;
  }
};

}  // namespace cartwheel
