// Element commands: the code that hashes, sets and sorted sets share. It shows a page of a
// collection or random elements, and removes elements.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "commands/collections/listed_order.h"
#include "commands/execution.h"

namespace cartwheel {

// Writes the value of a field, or the score of a member, after its name.
using ReplyValue = void (*)(ReplyWriter reply, Collection::Cursor& at);

// HSCAN, SSCAN and ZSCAN: key cursor [MATCH pattern] [COUNT count]. Without `reply_value` only the
// names are shown. A cursor is valid on every node: it is a position in the order of the names'
// hashes.
void ReplyPage(Execution& x, ElementKind kind, ReplyValue reply_value = nullptr);

// HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: key [count [WITHVALUES]]. `with_values` is the name of
// that option, or empty if there is none. A negative count may show an element several times.
void ReplyByChance(Execution& x, ElementKind kind, std::string_view with_values = {},
                   ReplyValue reply_value = nullptr);

// HDEL, SREM and ZREM: key element ...
void RemoveElements(Execution& x, ElementKind kind, uint32_t event_class);

// `count` different numbers below `size`, in their order. All choices are equally likely.
std::vector<size_t> ChooseRanks(size_t count, size_t size, Random* random);

// Calls visit(at) for `count` distinct random elements, or for all if there are fewer.
template <typename Visit>
void VisitByChance(const Execution& x, Collection& elements, size_t count, Visit visit) {
  if (count >= elements.Count()) return VisitListed(x, elements, visit);
  auto at = elements.First();
  size_t rank = 0;
  for (const size_t chosen : ChooseRanks(count, elements.Count(), x.chance())) {
    at.Skip(chosen - rank);
    rank = chosen;
    visit(at);
  }
}

}  // namespace cartwheel
