#include "storage/counter/counter.h"

#include <algorithm>

namespace cartwheel {
namespace {

// Two of these can be added. Only a hundred parts at the ends of their range reach it.
constexpr Amount kLimit = (Amount{1} << 126) - 1;

Amount Sum(Amount a, Amount b) { return std::clamp(a + b, -kLimit, kLimit); }

Amount SumOf(const CounterParts& parts) {
  Amount sum = 0;
  for (const CounterPart& part : parts) sum = Sum(sum, part.sum);
  return sum;
}

CounterParts::iterator PlaceOf(const Dot& name, CounterParts* parts) {
  return std::lower_bound(parts->begin(), parts->end(), name,
                          [](const CounterPart& part, const Dot& dot) { return part.first < dot; });
}

bool IsLater(const CounterPart& a, const CounterPart& b) {
  return a.latest != b.latest ? a.latest > b.latest : a.sum > b.sum;
}

// The part that the actor adds to. It has several if numbers that began apart have met.
CounterPart* LatestOf(const Actor& actor, CounterParts* parts) {
  CounterPart* latest = nullptr;
  for (CounterPart& part : *parts) {
    if (part.first.actor != actor || part.latest == 0) continue;
    if (latest == nullptr || part.latest > latest->latest) latest = &part;
  }
  return latest;
}

}  // namespace

void Counter::Add(const Dot& dot, Amount amount) {
  CounterPart* own = LatestOf(dot.actor, &parts);
  if (own != nullptr && InRange(own->sum + amount)) {
    own->latest = dot.counter;
    own->sum += amount;
  } else {
    parts.insert(PlaceOf(dot, &parts), {dot, dot.counter, amount});
  }
}

void Counter::Join(const CounterParts& others) {
  for (const CounterPart& other : others) {
    const auto mine = PlaceOf(other.first, &parts);
    if (mine == parts.end() || mine->first != other.first) {
      parts.insert(mine, other);
    } else if (IsLater(other, *mine)) {
      *mine = other;
    }
  }
}

void Counter::AddUp() {
  const auto named = std::find_if(parts.begin(), parts.end(),
                                  [](const CounterPart& part) { return part.latest != 0; });
  const Amount sum = SumOf(parts);
  if (parts.size() < 2 || named == parts.end() || !InRange(sum)) return;
  parts = {{named->first, 0, sum}};
}

Amount Counted(Amount value, const CounterParts& own, const CounterParts& joined) {
  const Amount counted = Sum(Sum(value, -SumOf(own)), SumOf(joined));
  return std::clamp(counted, kLeastAmount, kMostAmount);
}

}  // namespace cartwheel
