#include "commands/collections/keys_to_pop.h"

#include "base/decimal.h"
#include "base/text.h"

namespace cartwheel {

std::optional<KeysToPop> ReadKeysToPop(Execution& x, size_t index,
                                       bool (*is_end)(std::string_view word)) {
  const auto fail = [&x](std::string_view line) {
    x.Error(line);
    return std::nullopt;
  };
  const auto keys = ParseInteger(x.word(index));
  if (!keys || *keys < 1) return fail("ERR numkeys should be greater than 0");
  if (static_cast<uint64_t>(*keys) >= x.word_count() - index - 1) return fail("ERR syntax error");
  KeysToPop pops{.first = index + 1, .end = index + 1 + static_cast<size_t>(*keys), .where = {}};
  pops.where = x.word(pops.end);
  if (!is_end(pops.where)) return fail("ERR syntax error");
  size_t next = pops.end + 1;
  if (next + 1 < x.word_count() && EqualsIgnoreCase(x.word(next), "COUNT")) {
    const int64_t count = ParseInteger(x.word(next + 1)).value_or(0);
    if (count < 1) return fail("ERR count should be greater than 0");
    pops.count = static_cast<uint64_t>(count);
    next += 2;
  }
  if (next != x.word_count()) return fail("ERR syntax error");
  return pops;
}

}  // namespace cartwheel
