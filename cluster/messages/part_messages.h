// The messages that carry the parts of a large collection (storage/collection/parts.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/transit.h"

namespace cartwheel {

struct PartsRequest {
  static constexpr uint8_t kType = 123;
  uint64_t request = 0;
  uint64_t epoch = 0;
  // Its version hash. With 0, the question is `db:varint key`, and the answer is the key's object,
  // or an offer of it.
  uint64_t offer = 0;
  std::string_view question;
};
struct PartsResponse {
  static constexpr uint8_t kType = 124;
  uint64_t request = 0;
  // Unless its run is 0, the offer counts as sent now: nobody can have forgotten a tombstone over
  // it.
  Stamp stamp = {};
  std::string_view answer;  // empty: the offer has ended
};

}  // namespace cartwheel
