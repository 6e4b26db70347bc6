#include "storage/shown.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "base/sort.h"
#include "storage/late_sets.h"
#include "storage/orphans.h"

namespace cartwheel {
namespace {

// Gives a sibling other parts, and a number the value that goes with them.
void SetParts(Counter&& counter, Sibling* number) {
  const CounterParts own = number->counter ? number->counter->parts : CounterParts();
  // An emptied number has no value. Its parts count again if a live sibling turns up.
  if (const auto value = ParseAmount(number->bytes)) {
    const Amount counted = Counted(*value, own, counter.parts);
    if (counted != *value) number->bytes = FormatAmount(counted);
  }
  counter.base = number->base();
  counter.has_cuts = counter.has_cuts || number->origin;
  number->counter = {};
  if (!counter.has_cuts || !counter.parts.empty()) number->counter = std::move(counter);
}

// Adds to a number the additions and cuts that only another counter has.
void Join(const Boxed<Counter>& other, Sibling* number) {
  if (!other && !number->counter) return;
  Counter joined = number->counter ? *number->counter : Counter();
  if (other) joined.Join(other->parts);
  joined.has_cuts = joined.has_cuts || (other && other->has_cuts);
  SetParts(std::move(joined), number);
}

// `version` is the newer one.
void Unite(const Sibling& other, Sibling* version) {
  NoteReplacing(other, &version->replaces);
  version->stands_apart = version->stands_apart && other.stands_apart;
  // A node may have emptied the newer sibling before it heard of the other's later expiry.
  const auto merit = [](const Sibling& one) {
    return std::pair(one.kind == Kind::kValue, one.OwnOrigin().Rank());
  };
  if (merit(other) <= merit(*version)) return Join(other.counter, version);
  if (version->origin || other.origin) version->origin = other.OwnOrigin();
  const Boxed<Counter> own = std::exchange(version->counter, other.counter);
  if (!version->origin && !version->counter) version->counter = Counter{.base = other.base()};
  version->kind = other.kind;
  version->bytes = other.bytes;
  Join(own, version);
}

void UniteBases(Object* object, const View& view) {
  auto& siblings = object->siblings;
  for (size_t i = 0; i + 1 < siblings.size(); ++i) {
    Sibling& version = siblings[i];
    if (version.time < view.flushed_before) continue;
    version.expires_at_ms = object->ExpiryOf(version);
    const auto unites = [&](const Sibling& other) {
      const bool same = other.time >= view.flushed_before && AreOneVersion(version, other);
      if (same) Unite(other, &version);
      return same;
    };
    const auto next = siblings.begin() + static_cast<ptrdiff_t>(i) + 1;
    siblings.erase(std::remove_if(next, siblings.end(), unites), siblings.end());
  }
}

// The version that shows the key's increments, or nullptr.
Sibling* TakerOf(const Counter& shared, Object* object, const View& view) {
  const auto merit = [](const Sibling& one) {
    const int64_t end_ms = one.expires_at_ms == 0 ? INT64_MAX : one.expires_at_ms;
    return std::pair(one.is_orphan() ? end_ms - INT64_MAX - 1 : 0, one.OwnOrigin().Rank());
  };
  Sibling* taker = nullptr;
  for (Sibling& version : object->siblings) {
    if (!version.LiveAt(view) || !ParseAmount(version.bytes)) continue;
    if (version.is_orphan() ? !shared.Counts() : version.stands_apart) continue;
    if (taker == nullptr || merit(version) > merit(*taker)) taker = &version;
  }
  return taker;
}

// Each version has one sibling. Gives the key's parts to one of them. Drops the versions that have
// nothing else: orphans, and numbers from nothing.
void ShareParts(Object* object, const View& view) {
  auto& siblings = object->siblings;
  Boxed<Counter> shared = SharedPartsOf(*object, view);
  Sibling* const taker = TakerOf(*shared, object, view);
  // A client that writes with a context merges the siblings itself, so it must see whole numbers.
  // That does not hold if a plain write may have replaced the origin.
  const auto is_own = [](const Sibling& version) { return !version.is_orphan(); };
  const auto is_plain = [&](const Sibling& one) { return is_own(one) && !one.stands_apart; };
  const bool shows_orphans = std::ranges::any_of(siblings, &Sibling::stands_apart) &&
                             std::ranges::none_of(siblings, is_plain);
  Sibling* const first = std::ranges::find_if(siblings, is_own);
  Sibling* const keeper = taker != nullptr          ? taker
                          : first != siblings.end() ? first
                                                    : siblings.data();
  absl::InlinedVector<Dot, 2> spent;
  for (Sibling& version : siblings) {
    if (version.is_orphan() && !(&version == taker && shows_orphans)) {
      version.origin->from_nothing = true;
      version.counter = {};
      version.kind = &version == taker ? Kind::kValue : Kind::kTombstone;
      version.bytes = &version == taker ? "0" : "";
    }
    if (&version == keeper) continue;
    if (version.has_cuts() && !version.stands_apart) SetParts({.has_cuts = true}, &version);
    if (!version.origin || !version.origin->from_nothing) continue;
    if (!version.is_orphan() && taker == nullptr) continue;
    NoteReplacing(version, &keeper->replaces);
    spent.push_back(version.dot);
  }
  if (!shared->parts.empty()) Join(shared, keeper);
  const auto is_spent = [&spent](const Sibling& one) {
    return std::ranges::count(spent, one.dot) > 0;
  };
  siblings.erase(std::remove_if(siblings.begin(), siblings.end(), is_spent), siblings.end());
}

}  // namespace

bool IsShown(const Object& object, const Sibling& sibling, const View& view) {
  if (!sibling.LiveAt(view)) return false;
  return sibling.operation == 0 || object.Find(sibling.operation) == &sibling;
}

absl::InlinedVector<const Sibling*, 1> InShownOrder(const Object& object) {
  absl::InlinedVector<const Sibling*, 1> order;
  for (const Sibling& sibling : object.siblings) order.push_back(&sibling);
  if (order.size() > 1) {
    StableSort(&order, std::greater<>(),
               [](const Sibling* one) { return one->OwnOrigin().Rank(); });
  }
  return order;
}

void UniteSiblings(Object* object, const View& view) {
  if (IsUnited(*object)) return;
  UniteBases(object, view);
  SettleLateSets(object, view);
  const auto shares = [](const Sibling& one) { return one.has_cuts() || one.is_orphan(); };
  if (std::ranges::any_of(object->siblings, shares)) ShareParts(object, view);
}

bool MayUnite(const Object& object) {
  return std::ranges::any_of(object.siblings,
                             [](const Sibling& one) { return one.origin || one.counter; });
}

size_t CountVersions(const Object& object) {
  if (object.siblings.size() < 2 || !HasCopies(object))
    return static_cast<size_t>(std::ranges::count(object.siblings, Kind::kValue, &Sibling::kind));
  std::vector<uint64_t> bases;
  for (const Sibling& sibling : object.siblings) {
    if (sibling.kind == Kind::kValue && !sibling.is_orphan()) bases.push_back(sibling.base());
  }
  Sort(&bases);
  return static_cast<size_t>(std::unique(bases.begin(), bases.end()) - bases.begin());
}

Boxed<Counter> CounterOf(const Sibling& number) {
  if (number.counter || !ParseAmount(number.bytes)) return number.counter;
  return Counter{.base = number.base()};
}

Counter NewCounter(const Object& object, const View& view) {
  int64_t ended_ms = 0;
  for (const Sibling& sibling : object.siblings) {
    if (sibling.time < view.flushed_before) continue;
    // The copies of the deleted number may have any of the other bases.
    if (sibling.has_cuts() && sibling.expires_at_ms == 0) return {.base = sibling.operation};
    ended_ms = std::max(ended_ms, sibling.expires_at_ms);
  }
  return {.base = ended_ms != 0 ? static_cast<uint64_t>(ended_ms) : view.flushed_before};
}

}  // namespace cartwheel
