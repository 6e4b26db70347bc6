#include "storage/collection/list_place.h"

#include <algorithm>
#include <array>

#include "base/coding.h"
#include "base/hash.h"

namespace cartwheel {
namespace {

// The first element of a list gets a place near this.
constexpr uint64_t kMiddle = uint64_t{1} << 63;

void AppendNumber(std::string* out, uint64_t order) { PutFixed64(out, __builtin_bswap64(order)); }

uint64_t OrderAt(std::string_view place) { return __builtin_bswap64(GetFixed64(place.data())); }

// If a node inserts several elements at one time, `number` tells them apart.
std::string MakePlace(uint64_t order, const Actor& who, uint64_t number) {
  const uint64_t folded =
      Hash64(std::string_view(reinterpret_cast<const char*>(&who), sizeof(who)));
  const std::array<uint64_t, 2> place{__builtin_bswap64(order),
                                      __builtin_bswap64(folded << 32 | (number & UINT32_MAX))};
  return {reinterpret_cast<const char*>(place.data()), sizeof(place)};
}

// The 8 bytes from `begin` on, padded with zeros.
uint64_t DigitAt(std::string_view place, size_t begin) {
  char digit[sizeof(uint64_t)] = {};
  if (begin < place.size()) place.copy(digit, sizeof(digit), begin);
  return OrderAt({digit, sizeof(digit)});
}

}  // namespace

std::string PlaceBehind(std::string_view last, uint64_t time, const Dot& dot) {
  std::string place = MakePlace(kMiddle + time, dot.actor, dot.counter);
  if (last.empty() || place > last) return place;
  return MakePlace(OrderAt(last) + 1, dot.actor, dot.counter);
}

std::string PlaceBefore(std::string_view first, uint64_t time, const Dot& dot) {
  std::string place = MakePlace(kMiddle - 1 - time, dot.actor, ~dot.counter);
  if (first.empty() || place < first) return place;
  return MakePlace(OrderAt(first) - 1, dot.actor, ~dot.counter);
}

std::string PlaceBetween(std::string_view before, std::string_view behind, const Dot& dot) {
  std::string place;
  // Once a digit is less than that of `behind`, only `before` bounds the rest.
  bool is_before = false;
  for (size_t i = 0;; i += sizeof(uint64_t)) {
    const bool has_low = i < before.size();
    const bool has_high = !is_before && i < behind.size();
    const uint64_t low = DigitAt(before, i);
    const uint64_t high = has_high ? DigitAt(behind, i) : UINT64_MAX;
    if (high - low > 1) {
      // Towards an open end a small step leaves room for a long run of insertions.
      constexpr uint64_t kStep = uint64_t{1} << 32;
      const uint64_t half = (high - low) / 2;
      const uint64_t step = has_low == has_high ? half : std::min(half, kStep);
      AppendNumber(&place, has_low ? low + step : high - step);
      break;
    }
    AppendNumber(&place, low);
    is_before = is_before || low < high;
  }
  return place + MakePlace(0, dot.actor, dot.counter).substr(sizeof(uint64_t));
}

}  // namespace cartwheel
