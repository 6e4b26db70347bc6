#include "storage/successor.h"

#include <algorithm>

namespace cartwheel {

bool HasLevel2Form(const Object& object) {
  return std::ranges::any_of(object.siblings, [](const Sibling& sibling) {
    return sibling.origin || sibling.has_cuts() || sibling.stands_apart;
  });
}

Boxed<Counter> CutsOf(const Object& object, const CausalContext& given) {
  Boxed<Counter> cuts;
  for (const Sibling& sibling : object.siblings) {
    if (!sibling.counter) continue;
    const bool is_replaced = given.Contains(sibling.dot);
    for (CounterPart part : sibling.counter->parts) {
      if (!is_replaced && !given.Contains({part.first.actor, part.latest})) continue;
      if (!cuts) cuts = Counter{.has_cuts = true};
      part.CutWhole();
      cuts->Join({part});
    }
  }
  return cuts;
}

void KeepCuts(const Boxed<Counter>& cuts, Sibling* version) {
  if (!cuts) return;
  if (!version->counter) version->counter = Counter{.base = version->base(), .has_cuts = true};
  version->counter->Join(cuts->parts);
}

void KeepOneNumber(std::span<SiblingCopy> versions) {
  const auto number = std::ranges::find_if(versions, [](const SiblingCopy& version) {
    return version.counter && version.counter->Counts();
  });
  if (number == versions.end()) return;
  for (auto version = versions.begin(); version != versions.end(); ++version) {
    if (version != number) version->counter = {};
    if (version < number && ParseAmount(version->bytes)) version->stands_apart = true;
  }
}

void Complete(const Succession& write, const Counter* replaced, SiblingCopy* version) {
  Origin& origin = version->origin;
  Boxed<Counter>& counter = version->counter;
  if (!write.has_origins) {
    origin = {};
    if (counter && version->added != 0) counter->Add(write.dot, version->added);
    return;
  }
  if (origin.dot.counter == 0 && origin.time != 0) {
    origin.dot = write.dot;
  } else if (origin.dot.counter == 0 && version->counts) {
    uint64_t base = write.operation;
    if (counter) base = counter->base;
    origin = {base, write.dot, write.time, origin.from_nothing};
  }
  origin.time = std::min(origin.time, write.time);
  if (!counter && !version->counts && replaced == nullptr) return;
  if (!counter) counter = Counter();
  counter->base = origin.dot.counter != 0 ? origin.operation : write.operation;
  counter->has_cuts = true;
  if (replaced != nullptr) counter->TakeAsCut(replaced->parts);
  if (version->counts) counter->Add(write.dot, version->added);
  if (counter->parts.empty()) counter = {};
}

[[gnu::noinline]] Boxed<Counter> CompleteOver(const Cell& cell, Succession write,
                                              SiblingCopy* version) {
  write.has_origins = write.has_origins || cell.has_level2_form();
  SiblingCopy tombstone;
  if (version == nullptr) version = &tombstone;
  // A version that continues the cell's number has all its parts.
  const bool resets = cell.has_counter() && write.has_origins &&
                      (!version->counter || version->counter->parts.empty());
  const Boxed<Counter> replaced = resets ? cell.DecodeCounter() : Boxed<Counter>();
  Complete(write, replaced ? &*replaced : nullptr, version);
  return std::move(tombstone.counter);
}

}  // namespace cartwheel
