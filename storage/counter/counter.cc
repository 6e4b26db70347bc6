#include "storage/counter/counter.h"

#include <algorithm>
#include <functional>

namespace cartwheel {
namespace {

// Two of these can be added. Only a hundred parts at the ends of their range reach it.
constexpr Amount kLimit = (Amount{1} << 126) - 1;

Amount Sum(Amount a, Amount b) { return std::clamp(a + b, -kLimit, kLimit); }

// Resets let a part's sum grow without end. So it wraps around, and only its distance from the cut
// has a meaning.
Amount Wrapped(Amount amount) {
  constexpr Amount kSpan = kMostAmount - kLeastAmount + 1;
  if (InRange(amount)) return amount;
  return amount > 0 ? amount - kSpan : amount + kSpan;
}

Amount UncutOf(const CounterPart& part) { return Wrapped(part.sum - part.cut); }

Amount SumOf(const CounterParts& parts) {
  Amount sum = 0;
  for (const CounterPart& part : parts) sum = Sum(sum, UncutOf(part));
  return sum;
}

CounterParts::iterator PlaceOf(const Dot& name, CounterParts* parts) {
  return std::lower_bound(parts->begin(), parts->end(), name,
                          [](const CounterPart& part, const Dot& dot) { return part.first < dot; });
}

bool IsLater(const CounterPart& a, const CounterPart& b) {
  return a.Rank() != b.Rank() ? a.Rank() > b.Rank() : a.sum > b.sum;
}

// The part that the actor adds to. It has several if numbers that began apart have met.
CounterPart* LatestOf(const Actor& actor, CounterParts* parts) {
  CounterPart* latest = nullptr;
  for (CounterPart& part : *parts) {
    if (part.first.actor != actor || part.latest == 0 || part.is_total) continue;
    if (latest == nullptr || part.latest > latest->latest) latest = &part;
  }
  return latest;
}

}  // namespace

void Counter::Add(const Dot& dot, Amount amount) {
  CounterPart* own = LatestOf(dot.actor, &parts);
  if (own != nullptr && InRange((own->cut_at == 0 ? own->sum : UncutOf(*own)) + amount)) {
    own->latest = dot.counter;
    own->sum = own->cut_at == 0 ? own->sum + amount : Wrapped(own->sum + amount);
  } else {
    parts.insert(PlaceOf(dot, &parts), {dot, dot.counter, amount});
  }
}

void Counter::Join(const CounterParts& others) {
  for (const CounterPart& other : others) {
    const auto mine = PlaceOf(other.first, &parts);
    if (mine == parts.end() || mine->first != other.first) {
      parts.insert(mine, other);
      continue;
    }
    const CounterPart cutter = other.cut_at > mine->cut_at ? other : *mine;
    if (IsLater(other, *mine)) *mine = other;
    mine->cut_at = cutter.cut_at;
    mine->cut = mine->IsCut() ? mine->sum : cutter.cut;
  }
}

void Counter::TakeAsCut(const CounterParts& others) {
  for (const CounterPart& other : others) {
    const auto mine = PlaceOf(other.first, &parts);
    if (mine == parts.end() || mine->first != other.first) {
      parts.insert(mine, other)->CutWhole();
    } else if (mine->IsCut() && IsLater(other, *mine)) {
      *mine = other;
      mine->CutWhole();
    }
  }
}

bool Counter::Counts() const { return !std::ranges::all_of(parts, &CounterPart::IsCut); }

void Counter::AddUp() {
  const auto named = std::ranges::find_if(parts, [](const CounterPart& part) {
    return part.latest != 0 && !part.is_total && !part.IsCut();
  });
  const Amount sum = SumOf(parts);
  if (parts.size() < 2 || !InRange(sum)) return;
  if (named == parts.end()) {
    parts.erase(std::remove_if(parts.begin(), parts.end(), std::mem_fn(&CounterPart::IsCut)),
                parts.end());
  } else if (has_cuts) {
    // If a reset cuts the total and the old parts turn up, that cut takes off their sum.
    parts = {
        {named->first, named->latest, Wrapped(named->cut + sum), named->cut, named->cut_at, true}};
  } else {
    parts = {{named->first, 0, sum}};
  }
}

Amount Counted(Amount value, const CounterParts& own, const CounterParts& joined) {
  const Amount counted = Sum(Sum(value, -SumOf(own)), SumOf(joined));
  return std::clamp(counted, kLeastAmount, kMostAmount);
}

}  // namespace cartwheel
