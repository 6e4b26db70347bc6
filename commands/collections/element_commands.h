// Element commands: what hashes, sets and sorted sets have alike. They show a page of a collection
// or elements by chance, and they remove elements.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "commands/execution.h"

namespace cartwheel {

// Writes what stands beside the name of an element: the value of a field, the score of a member.
using ReplyValue = void (*)(ReplyWriter reply, Collection::Cursor& at);

// HSCAN, SSCAN and ZSCAN: key cursor [MATCH pattern] [COUNT count]. Without `reply_value` only the
// names are shown. A cursor holds on every node: it is a place in the order of the names' hashes.
void ReplyPage(Execution& x, ElementKind kind, ReplyValue reply_value = nullptr);

// HRANDFIELD, SRANDMEMBER and ZRANDMEMBER: key [count [WITHVALUES]]. `with_values` is that word;
// empty: there is none. A negative count may show an element several times.
void ReplyByChance(Execution& x, ElementKind kind, std::string_view with_values = {},
                   ReplyValue reply_value = nullptr);

// HDEL, SREM and ZREM: key element ...
void RemoveElements(Execution& x, ElementKind kind, uint32_t event_class);

// `count` different numbers below `size`, in their order. All choices are equally likely.
std::vector<size_t> ChooseRanks(size_t count, size_t size, Random* random);

// Calls visit(at) for `count` different elements by chance, or for all if there are not so many.
template <typename Visit>
void VisitByChance(Collection& elements, size_t count, Random* random, Visit visit) {
  auto at = elements.First();
  if (count >= elements.Count()) {
    for (; !at.AtEnd(); at.Next()) visit(at);
    return;
  }
  size_t rank = 0;
  for (const size_t chosen : ChooseRanks(count, elements.Count(), random)) {
    at.Skip(chosen - rank);
    rank = chosen;
    visit(at);
  }
}

}  // namespace cartwheel
