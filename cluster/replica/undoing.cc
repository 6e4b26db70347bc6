#include "cluster/replica/undoing.h"

#include <algorithm>

#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

uint32_t ShortHashOf(uint64_t number) {
  return static_cast<uint32_t>(number * 0x9e3779b97f4a7c15 >> 32);
}
uint32_t ShortHashOf(const Actor& actor) { return ShortHashOf(actor.node ^ actor.birth); }

bool IsOneString(const Object& object) {
  return !HasCollection(object) && object.siblings.size() == 1;
}

uint32_t ShortBaseOf(const Object& object) {
  if (!HasCollection(object) && !HoldsValue(object)) return 0;
  return (IsOneString(object) ? ShortHashOf(object.siblings[0].base()) : 0) | 1;
}

// Twins are one value, and so are two counts of one number. All numbers that began on a missing key
// have the same base, so two counts must also share an increment.
bool AreOneValue(const Object& a, const Object& b) {
  if (!IsOneString(a) || !IsOneString(b) || !HoldsValue(a) || !HoldsValue(b)) return false;
  const Sibling& one = a.siblings[0];
  const Sibling& other = b.siblings[0];
  if (one.base() != other.base()) return false;
  if (!one.counter || !other.counter || one.counter->parts.empty() || other.counter->parts.empty())
    return true;
  return std::ranges::any_of(one.counter->parts, [&](const CounterPart& part) {
    return std::ranges::count(other.counter->parts, part.first, &CounterPart::first) != 0;
  });
}

bool HasSeenDotOf(const CausalContext& seen, const Trace& trace) {
  const auto reaches = [&trace](const Actor& actor, uint64_t counter) {
    return ShortHashOf(actor) == trace.actor &&
           static_cast<int32_t>(static_cast<uint32_t>(counter) - trace.counter) >= 0;
  };
  return std::ranges::any_of(seen.vector(),
                             [&](const auto& one) { return reaches(one.actor, one.counter); }) ||
         std::ranges::any_of(seen.cloud(),
                             [&](const DotRun& run) { return reaches(run.actor, run.last); });
}

// A collection does not say which of its dots is the latest. With one actor, this finds it.
Dot LateDotOf(const Object& version) {
  const CausalContext& context = version.context;
  if (IsOneString(version)) return version.siblings[0].dot;
  if (!context.cloud().empty()) return {context.cloud().back().actor, context.cloud().back().last};
  if (context.empty()) return {};
  return {context.vector().back().actor, context.vector().back().counter};
}

}  // namespace

Trace TraceOf(const Object& version) {
  const Dot dot = LateDotOf(version);
  return {.time = version.LatestTime(),
          .base = ShortBaseOf(version),
          .actor = ShortHashOf(dot.actor),
          .counter = static_cast<uint32_t>(dot.counter)};
}

bool MayUndo(const Object& later, uint64_t earlier_time) {
  if (IsTimeOfPlainWrite(later.LatestTime())) return false;
  if (HasCollection(later)) {
    const bool is_delta = !LacksNothing(later, later);
    return is_delta || (HoldsValue(later) && later.elements->earliest() <= earlier_time);
  }
  // A program that has found no key leaves its first dot, and no other.
  const CausalContext& context = later.context;
  const bool is_first =
      context.size() == 1 && context.cloud().empty() && context.vector()[0].counter == 1;
  return HoldsValue(later) && !is_first;
}

bool MayUndo(const Trace& later, const Object& earlier) {
  return !IsTimeOfPlainWrite(later.time) && later.base != 0 &&
         !(IsOneString(earlier) && ShortBaseOf(earlier) == later.base);
}

bool Undoes(const Object& later, const Object& earlier) {
  const auto has_seen = [&earlier](const CausalContext& seen) {
    return IsOneString(earlier) ? seen.Contains(earlier.siblings[0].dot)
                                : seen.Covers(earlier.context);
  };
  return !has_seen(later.context) && MayUndo(later, earlier.LatestTime()) &&
         !has_seen(SeenIn(later)) && !AreOneValue(later, earlier);
}

bool Undoes(const Object& later, const Trace& earlier) {
  return MayUndo(later, earlier.time) && !HasSeenDotOf(SeenIn(later), earlier) &&
         !(IsOneString(later) && ShortBaseOf(later) == earlier.base);
}

}  // namespace cartwheel
