#include "storage/shown.h"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace cartwheel {
namespace {

// Adds to a number the additions that only another counter of its base has.
void Join(const Boxed<Counter>& other, Sibling* number) {
  if (!other) return;
  // An emptied number has no value. Its parts count again if a live sibling turns up.
  const auto value = ParseAmount(number->bytes);
  Counter joined = number->counter ? *number->counter : Counter{.base = number->base()};
  const CounterParts own = joined.parts;
  joined.Join(other->parts);
  if (value && joined.parts != own)
    number->bytes = FormatAmount(Counted(*value, own, joined.parts));
  number->counter = std::move(joined);
}

// `number` is the newer one.
void Unite(const Sibling& other, Sibling* number) {
  NoteReplacing(other, &number->replaces);
  if (number->kind == Kind::kValue || other.kind != Kind::kValue)
    return Join(other.counter, number);
  // A node emptied the newer sibling before it heard of the other's later expiry.
  const Boxed<Counter> emptied = std::exchange(number->counter, Counter{.base = other.base()});
  if (other.counter) number->counter = other.counter;
  number->kind = other.kind;
  number->bytes = other.bytes;
  Join(emptied, number);
}

}  // namespace

bool IsShown(const Object& object, const Sibling& sibling, const View& view) {
  if (!sibling.LiveAt(view)) return false;
  return sibling.operation == 0 || object.Find(sibling.operation) == &sibling;
}

void UniteCounters(Object* object, const View& view) {
  auto& siblings = object->siblings;
  for (size_t i = 0; i + 1 < siblings.size(); ++i) {
    Sibling& number = siblings[i];
    if (number.time < view.flushed_before) continue;
    number.expires_at_ms = object->ExpiryOf(number);
    const auto next = siblings.begin() + static_cast<ptrdiff_t>(i) + 1;
    siblings.erase(std::remove_if(next, siblings.end(),
                                  [&](const Sibling& other) {
                                    const bool same = other.time >= view.flushed_before &&
                                                      AreOneNumber(number, other);
                                    if (same) Unite(other, &number);
                                    return same;
                                  }),
                   siblings.end());
  }
}

Boxed<Counter> CounterOf(const Sibling& number) {
  if (number.counter || !ParseAmount(number.bytes)) return number.counter;
  return Counter{.base = number.operation};
}

Counter NewCounter(const Object& object, const View& view) {
  int64_t ended_ms = 0;
  for (const Sibling& sibling : object.siblings) {
    if (sibling.time >= view.flushed_before) ended_ms = std::max(ended_ms, sibling.expires_at_ms);
  }
  return {.base = ended_ms != 0 ? static_cast<uint64_t>(ended_ms) : view.flushed_before};
}

}  // namespace cartwheel
